package wire

import (
	"context"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/control"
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
