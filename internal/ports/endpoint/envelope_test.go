package endpoint

import (
	"context"
	"errors"
	"net"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// oneBroker is a Loop that describes a cluster with broker 1.
type oneBroker struct{ controller kafka.BrokerID }

func (l oneBroker) Put(ev events.Event) {
	at := []kafka.Endpoint{{Listener: "PLAINTEXT", Protocol: kafka.Plaintext}}
	ev.(events.Describe).Reply(events.Cluster{Controller: l.controller, Brokers: []kafka.Broker{{ID: 1, Endpoints: at}}})
}

func TestForwardedRequests(t *testing.T) {
	for name, c := range map[string]struct {
		controller kafka.BrokerID
		allowed    kmsg.ACLOperation
		want       error
	}{
		"answered here":  {selfID, kmsg.ACLOperationAlter, nil},
		"not authorized": {selfID, kmsg.ACLOperationDescribe, kafka.ClusterAuthorizationFailed},
		"standby":        {3000, kmsg.ACLOperationAlter, kafka.NotController},
	} {
		runUntimed(t, name, func(t *testing.T) {
			listen := func() net.Listener {
				ln, err := net.Listen("tcp", "127.0.0.1:0")
				if err != nil {
					t.Fatal(err)
				}
				return ln
			}
			broker := wire.Serve(listen(), wire.HandlerFunc(func(_ context.Context, r *wire.Request) {
				resp := r.Kafka.ResponseKind()
				if m, ok := resp.(*kmsg.MetadataResponse); ok {
					m.AuthorizedOperations = 1 << c.allowed
				} else {
					t.Error("the request was sent back to the broker")
				}
				r.Reply(resp)
			}), wire.ServerOptions{Table: Mount(Options{}).Table()})
			defer broker.Close()
			e := Serve(listen(), Options{ID: selfID, Listener: "PLAINTEXT", Loop: oneBroker{c.controller},
				Relay: &Relay{Dialer: func(_ context.Context, network, _ string) (net.Conn, error) {
					return net.Dial(network, broker.Addr().String())
				}}})
			defer e.Close()
			conn, err := wire.Dial(t.Context(), e.Addr().String(), wire.DialOptions{})
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			req := &kmsg.CreateACLsRequest{Version: 3}
			resp, err := conn.Request(t.Context(), wire.Envelope(req, "", nil))
			if err == nil {
				_, err = wire.OpenEnvelope(resp.(*kmsg.EnvelopeResponse), req)
			}
			if !errors.Is(err, c.want) {
				t.Errorf("got %v, want %v", err, c.want)
			}
		})
	}
}
