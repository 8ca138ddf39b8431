package endpoint

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus/hooks/test"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// closeCounted takes itself off a count of open connections, once.
type closeCounted struct {
	net.Conn
	open *atomic.Int32
}

func (c closeCounted) Close() error {
	err := c.Conn.Close()
	if err == nil {
		c.open.Add(-1)
	}
	return err
}

// runUntimed runs a subtest in which the relay's short timeouts cannot expire: the virtual
// clock stands still while a goroutine waits on a socket.
func runUntimed(t *testing.T, name string, f func(*testing.T)) {
	t.Run(name, func(t *testing.T) { synctest.Test(t, f) })
}

// Two brokers know versions up to 3; the first requests that reach them get no answer.
func TestRelay(t *testing.T) {
	for name, c := range map[string]struct {
		relayedRequest
		hangups, arrive int32
		want            error
	}{
		"a question goes to the next broker":   {relayedRequest{req: &kmsg.MetadataRequest{Version: 3}}, 1, 2, nil},
		"a change is sent once":                {relayedRequest{req: &kmsg.CreateACLsRequest{}, once: true}, 1, 1, errOutcomeUnknown},
		"no broker serves it":                  {relayedRequest{req: &kmsg.DescribeClientQuotasRequest{}}, 0, 0, errNotServed},
		"an older version says the same":       {relayedRequest{req: &kmsg.DescribeConfigsRequest{Version: 4}}, 0, 1, nil},
		"an older version would say less":      {relayedRequest{req: &kmsg.MetadataRequest{Version: 8, IncludeClusterAuthorizedOperations: true}}, 0, 0, errNotServed},
		"an older version would create topics": {relayedRequest{req: &kmsg.MetadataRequest{Version: 8}}, 0, 0, errNotServed},
		"topics are to be created anyway":      {relayedRequest{req: &kmsg.MetadataRequest{Version: 8, AllowAutoTopicCreation: true}}, 0, 1, nil},
		"coordinators are found one at a time": {relayedRequest{req: &kmsg.FindCoordinatorRequest{Version: 4, CoordinatorKeys: []string{"a", "b", "c"}}}, 0, 3, nil},
	} {
		runUntimed(t, name, func(t *testing.T) {
			ln, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			var o wire.ServerOptions
			for _, key := range []kmsg.Key{kmsg.ApiVersions, kmsg.Metadata, kmsg.CreateACLs, kmsg.DescribeConfigs, kmsg.FindCoordinator} {
				o.Table = append(o.Table, wire.APIVersion{Key: int16(key), VersionRange: kafka.VersionRange{Max: 3}})
			}
			var arrived, open atomic.Int32
			defer wire.Serve(ln, wire.HandlerFunc(func(_ context.Context, r *wire.Request) {
				if arrived.Add(1) <= c.hangups {
					r.Hangup()
					return
				}
				r.Reply(r.Kafka.ResponseKind())
			}), o).Close()
			log, _ := test.NewNullLogger()
			r := newRelay(Relay{Dialer: func(_ context.Context, network, _ string) (net.Conn, error) {
				nc, err := net.Dial(network, ln.Addr().String())
				open.Add(1)
				return closeCounted{nc, &open}, err
			}}, 900, "PLAINTEXT", log)
			at := []kafka.Endpoint{{Listener: "PLAINTEXT", Protocol: kafka.Plaintext}}
			_, err = r.ask(t.Context(), []kafka.Broker{{ID: 1, Endpoints: at}, {ID: 2, Endpoints: at}}, c.relayedRequest)
			if !errors.Is(err, c.want) || arrived.Load() != c.arrive || open.Load() != 0 {
				t.Errorf("%v; %d requests arrived, %d connections are open", err, arrived.Load(), open.Load())
			}
		})
	}
}

func TestOptionalRequestsShareAConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var hangUp atomic.Bool
		o := wire.ServerOptions{Table: []wire.APIVersion{{Key: int16(kmsg.ApiVersions), VersionRange: kafka.VersionRange{Max: 3}},
			{Key: int16(kmsg.DescribeConfigs), VersionRange: kafka.VersionRange{Max: 3}}}}
		ln := make(pipeListener)
		defer wire.Serve(ln, wire.HandlerFunc(func(_ context.Context, r *wire.Request) {
			if hangUp.Swap(false) {
				r.Hangup()
				return
			}
			r.Reply(r.Kafka.ResponseKind())
		}), o).Close()
		dials := 0
		log, _ := test.NewNullLogger()
		r := newRelay(Relay{Dialer: func(context.Context, string, string) (net.Conn, error) {
			dials++
			ours, theirs := net.Pipe()
			ln <- theirs
			return ours, nil
		}}, 900, "PLAINTEXT", log)
		broker := kafka.Broker{ID: 1, Endpoints: []kafka.Endpoint{{Listener: "PLAINTEXT", Protocol: kafka.Plaintext}}}
		for _, step := range []struct {
			name   string
			before func()
			dials  int
		}{
			{"the first", func() {}, 1},
			{"the next", func() {}, 1},
			{"the broker hangs up", func() { hangUp.Store(true) }, 2},
			{"the broker has restarted", func() { broker.Epoch++ }, 3},
			{"within the lifetime", func() { time.Sleep(spareLifetime / 2) }, 3},
			{"after the lifetime", func() { time.Sleep(spareLifetime) }, 4},
			{"after close", r.close, 5},
		} {
			step.before()
			resp, err := r.ask(t.Context(), []kafka.Broker{broker}, relayedRequest{req: &kmsg.DescribeConfigsRequest{Version: 1}, optional: true})
			if err != nil || resp == nil || dials != step.dials {
				t.Errorf("%s: response %v, %v, after %d connections; want %d", step.name, resp, err, dials, step.dials)
			}
		}
	})
}

// pipeListener accepts the connections that are sent to it.
type pipeListener chan net.Conn

func (l pipeListener) Accept() (net.Conn, error) {
	if c, ok := <-l; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (l pipeListener) Close() error   { close(l); return nil }
func (l pipeListener) Addr() net.Addr { return &net.TCPAddr{} }
