package wire

import (
	"context"
	"errors"
	"math"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
)

var (
	longestString = strings.Repeat("x", math.MaxInt16)
	tooLongString = longestString + "x"

	createTopicsVersions = []int16{2, 6} // the second is flexible
)

func createTopic(version int16, name string) *kmsg.CreateTopicsRequest {
	return &kmsg.CreateTopicsRequest{Version: version, Topics: []kmsg.CreateTopicsRequestTopic{{Topic: name}}}
}

// wrappedResponse has another type than kmsg's, as a response that is built late does.
type wrappedResponse struct{ kmsg.Response }

func TestTooLongAnAnswerClosesTheConnection(t *testing.T) {
	for _, way := range []string{"plain", "amended", "enveloped"} {
		for _, version := range createTopicsVersions {
			s, hook := serve(t, ServerOptions{OpenEnvelopes: true, Table: []APIVersion{offer(19, 0, 6)}}, func(_ context.Context, r *Request) {
				if way == "amended" {
					r.Amend(func(kmsg.Response) {})
				}
				r.Reply(wrappedResponse{&kmsg.CreateTopicsResponse{Topics: []kmsg.CreateTopicsResponseTopic{{ErrorMessage: &tooLongString}}}})
			})
			var req kmsg.Request = createTopic(version, "t")
			if way == "enveloped" {
				req = Envelope(req, "", nil)
			}
			if _, err := dial(t, s).Request(t.Context(), req); err == nil {
				t.Errorf("%s, v%d: the request was answered", way, version)
			}
			if e := hook.LastEntry(); e == nil || e.Message != "connection closed: the answer cannot be sent" || e.Data["error"] != errLongString {
				t.Errorf("%s, v%d: logged %+v", way, version, e)
			}
		}
	}
}

func TestTooLongARequestIsNotSent(t *testing.T) {
	s, _ := serve(t, ServerOptions{OpenEnvelopes: true, Table: []APIVersion{offer(19, 0, 6)}}, func(_ context.Context, r *Request) {
		r.Reply(r.Kafka.ResponseKind())
	})
	c := dial(t, s)
	for _, version := range createTopicsVersions {
		req := createTopic(version, tooLongString)
		if _, err := c.Request(t.Context(), req); !errors.Is(err, errLongString) {
			t.Errorf("v%d: got %v", version, err)
		}
		resp, err := c.Request(t.Context(), Envelope(req, "", nil))
		if err == nil {
			_, err = OpenEnvelope(resp.(*kmsg.EnvelopeResponse), req)
		}
		if !errors.Is(err, kafka.InvalidRequest) {
			t.Errorf("v%d in an Envelope: got %v", version, err)
		}
		if _, err := c.Request(t.Context(), createTopic(version, longestString)); err != nil {
			t.Errorf("v%d with the longest string, on the same connection: %v", version, err)
		}
	}
}

// kmsg appends nothing to nil for a message without fields, which looks like its refusal.
func TestEmptyAnswerIsNotTooLong(t *testing.T) {
	r := &Request{Kafka: &kmsg.MetadataRequest{}}
	if a := r.plain(answer{kafka: Encoded{Response: r.Kafka.ResponseKind()}}); a.tooLong {
		t.Error("an empty body counts as too long")
	}
}
