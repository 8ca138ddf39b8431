package wire

import (
	"context"
	"errors"
	"fmt"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestEnvelope(t *testing.T) {
	s, _ := serve(t, ServerOptions{OpenEnvelopes: true, Table: []APIVersion{offer(3, 0, 12), offer(19, 0, 6)}}, func(_ context.Context, r *Request) {
		r.Reply(&kmsg.CreateTopicsResponse{Topics: []kmsg.CreateTopicsResponseTopic{{Topic: r.ClientID}}})
	})
	c := dial(t, s)
	for _, tc := range []struct {
		req  kmsg.Request
		cut  int
		want error
	}{
		{&kmsg.CreateTopicsRequest{Version: 2}, 0, nil},
		{&kmsg.CreateTopicsRequest{Version: 6}, 0, nil},
		{&kmsg.CreateTopicsRequest{Version: 6}, 5, kafka.InvalidRequest},
		{&kmsg.CreateTopicsRequest{Version: 7}, 0, kafka.UnsupportedVersion},
		{&kmsg.MetadataRequest{}, 0, kafka.InvalidRequest},
		{&kmsg.EnvelopeRequest{}, 0, kafka.InvalidRequest},
	} {
		e := Envelope(tc.req, "inner", nil)
		e.RequestData = e.RequestData[:len(e.RequestData)-tc.cut]
		resp, err := c.Request(t.Context(), e)
		if err != nil {
			t.Fatal(err)
		}
		resp, err = OpenEnvelope(resp.(*kmsg.EnvelopeResponse), tc.req)
		if !errors.Is(err, tc.want) || err == nil && resp.(*kmsg.CreateTopicsResponse).Topics[0].Topic != "inner" {
			t.Errorf("%T v%d: %+v, %v; want %v", tc.req, tc.req.GetVersion(), resp, err, tc.want)
		}
	}
	e := Envelope(&kmsg.CreateTopicsRequest{}, "inner", nil)
	e.RequestPrincipal = (&kmsg.DefaultPrincipalData{Type: "User", Name: "ann"}).AppendTo(nil)
	if resp, err := c.Request(t.Context(), e); err != nil || resp.(*kmsg.EnvelopeResponse).ErrorCode != int16(kafka.ClusterAuthorizationFailed) {
		t.Errorf("an authenticated client got %+v, %v", resp, err)
	}
}

func TestOnlyType2IsFull(t *testing.T) {
	for kind := range int8(3) {
		r, _, err := DecodeRequest(control.LeaderAndISRKey, 7, (&kmsg.LeaderAndISRRequest{Version: 7, Type: kind}).AppendTo(nil))
		if err != nil || r.(*control.LeaderAndISRRequest).Full != (kind == 2) {
			t.Errorf("LeaderAndIsr of type %d: %+v, %v", kind, r, err)
		}
		um := &kmsg.UpdateMetadataRequest{Version: 8}
		um.UnknownTags.Set(0, []byte{byte(kind)})
		r, _, err = DecodeRequest(control.UpdateMetadataKey, 8, um.AppendTo(nil))
		if err != nil || r.(*control.UpdateMetadataRequest).Full != (kind == 2) {
			t.Errorf("UpdateMetadata of type %d: %+v, %v", kind, r, err)
		}
	}
}

func TestEnvelopeHasBothPrincipals(t *testing.T) {
	seen := make(chan string, 1)
	o := ServerOptions{OpenEnvelopes: true, EnvelopePrincipals: true, Security: withSASL(0), Table: []APIVersion{offer(18, 0, 3), offer(19, 0, 6)}}
	s, _ := serve(t, o, func(_ context.Context, r *Request) {
		seen <- fmt.Sprintf("<%s> %v, via <%s> %v", r.Principal, r.Remote, r.Forwarder, r.ForwarderAddr)
		r.Reply(r.Kafka.ResponseKind())
	})
	c := must(Dial(t.Context(), s.Addr().String(), DialOptions{Security: &ClientSecurity{SASL: token("broker", "600")}}))
	defer c.Close()
	req := &kmsg.CreateTopicsRequest{}
	send := func(e *kmsg.EnvelopeRequest, want kafka.ErrorCode) {
		t.Helper()
		if got := must(c.Request(t.Context(), e)).(*kmsg.EnvelopeResponse).ErrorCode; got != int16(want) {
			t.Fatalf("error %d, want %s", got, want)
		}
	}
	for _, principal := range []string{"", "User:CN=a:b"} {
		send(EnvelopeAs(principal, req, "", &net.TCPAddr{IP: net.IPv6loopback}), kafka.NoError)
		contains(t, <-seen, "<"+principal+"> [::1]:0, via <User:broker> 127.0.0.1:")
	}
	must(c.Request(t.Context(), req))
	contains(t, <-seen, "<User:broker> 127.0.0.1:")
	e := Envelope(req, "", nil)
	e.ClientHostAddress = nil
	send(e, kafka.InvalidRequest)
	e.RequestPrincipal = nil
	send(e, apierror.PrincipalDeserializationFailure)
}
