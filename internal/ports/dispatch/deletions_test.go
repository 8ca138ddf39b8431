package dispatch

import (
	"context"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func deletion(b kafka.Broker, epoch int32) control.Request {
	return sr(b, control.StopPartition{TopicPartition: tp("a", 0), LeaderEpoch: epoch, Delete: true})
}

// Of what waits at a resignation, only the deletions of removed replicas are sent, and their answers are no events.
func TestClearDeliversDeletions(t *testing.T) {
	release := make(chan struct{})
	s := newSink(t, 1, table(7, 8, 4), func(*wire.Request) bool { <-release; return false })
	d, q := newDispatcher(t, Options{})
	d.Add(s.broker)
	d.Send(1, lisr(s.broker, state("a", 0, 1, 0)))
	s.wait(1)
	d.Send(1, lisr(s.broker, state("a", 0, 1, 1)))
	d.Send(1, deletion(s.broker, kafka.EpochDuringDelete))
	d.Send(1, deletion(s.broker, 3))
	d.Clear()
	close(release)
	<-d.leaving[1].done
	got := s.wait(1)
	if len(got) != 2 || !cmp.Equal(got[1].req, deletion(s.broker, 3)) || len(q) > 0 {
		t.Errorf("the broker got %+v, and %d events were queued", got, len(q))
	}
}

func TestDeletionsAfterClearEnd(t *testing.T) {
	b := kafka.Broker{ID: 1, Epoch: 5, Endpoints: []kafka.Endpoint{{Listener: "PLAINTEXT", Host: "127.0.0.1", Port: 1}}}
	for name, tc := range map[string]struct {
		then func(*Dispatcher)
		want time.Duration
	}{
		"in time":          {func(*Dispatcher) {}, finishWithin},
		"at the next term": {func(d *Dispatcher) { d.Add(b) }, 0},
		"at Close":         {(*Dispatcher).Close, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := New(Options{Version: kafka.V3_9IV0, Dialer: func(ctx context.Context, _, _ string) (net.Conn, error) {
					<-ctx.Done()
					return nil, ctx.Err()
				}})
				defer d.Close()
				d.Add(b)
				d.Send(1, deletion(b, 3))
				d.Clear()
				start, done := time.Now(), d.leaving[1].done
				tc.then(d)
				<-done
				if took := time.Since(start); took != tc.want {
					t.Errorf("the sender ended after %s, want %s", took, tc.want)
				}
			})
		})
	}
}
