package dispatch

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/sirupsen/logrus/hooks/test"
	"pgregory.net/rapid"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
)

var testSizes = sizes{large: 500, max: 2000}

// topicsOf returns the states of topics with the given numbers of partitions.
func topicsOf(counts ...int) (ps []*control.PartitionState) {
	for t, n := range counts {
		for p := range int32(n) {
			ps = append(ps, state(fmt.Sprintf("topic-%03d", t), p, 1, 1))
		}
	}
	return ps
}

// limitedBroker connects a dispatcher with testSizes to broker 1, which takes requests up to maxFrame.
func limitedBroker(t *testing.T, maxFrame int, handle wire.HandlerFunc) (*Dispatcher, kafka.Broker, eventQueue, *test.Hook) {
	ln := listener{make(chan net.Conn), make(chan struct{})}
	t.Cleanup(wire.Serve(ln, handle, wire.ServerOptions{Table: table(7, 8, 4), MaxFrame: maxFrame}).Close)
	log, hook := test.NewNullLogger()
	log.SetLevel(logrus.WarnLevel)
	d, q := newDispatcher(t, Options{Log: log, Dialer: func(context.Context, string, string) (net.Conn, error) {
		a, b := net.Pipe()
		ln.conns <- b
		return a, nil
	}})
	d.sizes = testSizes
	b := kafka.Broker{ID: 1, Endpoints: []kafka.Endpoint{{Listener: "PLAINTEXT"}}}
	d.Add(b)
	return d, b, q, hook
}

func TestDivideKeepsTopicsWhole(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := &control.Metadata{Partitions: topicsOf(rapid.SliceOfN(rapid.IntRange(1, 60), 0, 12).Draw(t, "partitions")...),
			LiveBrokers: []kafka.Broker{{ID: 1}}}
		version := rapid.Int16Range(0, wire.MaxUpdateMetadata).Draw(t, "version")
		pieces := divide(m, version, testSizes.max)
		if headerRoom+len(wire.AppendMetadata(nil, m, version)) <= testSizes.max {
			if len(pieces) != 1 || pieces[0].Metadata != m {
				t.Fatalf("what fits came in %d pieces", len(pieces))
			}
			return
		}
		var all []*control.PartitionState
		for i, p := range pieces {
			first, last := p.Partitions[0], p.Partitions[len(p.Partitions)-1]
			if first.Partition != 0 || len(p.LiveBrokers) != 1 || headerRoom+len(p.encoded) > testSizes.max && first.Topic != last.Topic {
				t.Fatalf("piece %d: %v to %v, %d brokers, %d bytes", i, first.TopicPartition, last.TopicPartition, len(p.LiveBrokers), len(p.encoded))
			}
			all = append(all, p.Partitions...)
		}
		if !slices.Equal(all, m.Partitions) {
			t.Fatalf("the pieces have %d partitions of %d", len(all), len(m.Partitions))
		}
	})
}

// All pieces arrive in order and before the next request, although a connection breaks between them.
func TestLargeMetadataArrivesInPieces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var got []kafka.TopicPartition
		var requests atomic.Int32
		var told int
		d, b, _, _ := limitedBroker(t, testSizes.max, func(_ context.Context, r *wire.Request) {
			if requests.Add(1) == 2 {
				r.Hangup()
				return
			}
			if um, ok := r.Control.(*control.UpdateMetadataRequest); ok {
				for _, p := range um.Partitions {
					got = append(got, p.TopicPartition)
				}
			} else {
				told = len(got)
			}
			r.ReplyControl(success(r.Control))
		})
		ps := topicsOf(slices.Repeat([]int{7}, 30)...)
		d.Send(1, umr(b, &control.Metadata{Partitions: ps}))
		d.Send(1, lisr(b, ps[0]))
		time.Sleep(time.Second)
		synctest.Wait()
		if told != len(ps) || !slices.EqualFunc(got, ps, func(tp kafka.TopicPartition, p *control.PartitionState) bool { return tp == p.TopicPartition }) {
			t.Errorf("of %d partitions %d arrived, %d before the next request", len(ps), len(got), told)
		}
	})
}

// A LeaderAndIsr above the default limit reaches a broker that allows it in one piece.
func TestLargeLeaderAndISRStaysWhole(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var partitions atomic.Int32
		d, b, q, _ := limitedBroker(t, 10*testSizes.max, func(_ context.Context, r *wire.Request) {
			partitions.Store(int32(len(r.Control.(*control.LeaderAndISRRequest).Partitions)))
			r.ReplyControl(success(r.Control))
		})
		d.Send(1, lisr(b, topicsOf(50, 50)...))
		if q.take(t); partitions.Load() != 100 {
			t.Errorf("the first request has %d partitions of 100", partitions.Load())
		}
	})
}

func TestRefusedSizeIsExplainedOnce(t *testing.T) {
	for _, c := range []struct {
		partitions, maxFrame int
		attempts             uint64
		says                 string
	}{
		{100, testSizes.max, 4, "has 4413 bytes, and a broker takes at most 2000 by default: raise its socket.request.max.bytes"},
		{20, testSizes.large, 0, "has 973 bytes; unless the broker is shutting down, check its socket.request.max.bytes"},
	} {
		synctest.Test(t, func(t *testing.T) {
			d, b, _, hook := limitedBroker(t, c.maxFrame, func(context.Context, *wire.Request) { t.Error("the request was taken") })
			d.Send(1, lisr(b, topicsOf(c.partitions)...))
			time.Sleep(time.Duration(c.attempts)*25*time.Second + 10*time.Millisecond)
			if lines := hook.AllEntries(); len(lines) != 1 || !strings.Contains(fmt.Sprint(lines[0].Data["error"]), c.says) {
				t.Errorf("%d lines, the last with %v", len(lines), hook.LastEntry().Data["error"])
			}
			if n := d.channels[1].snapshot().Failures; c.attempts > 0 && n != c.attempts {
				t.Errorf("%d attempts in 100 s, want %d", n, c.attempts)
			}
		})
	}
}

// A broker that needs 100 s for a large request gets them at the third attempt.
func TestLargeRequestGetsMoreTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, b, q, _ := limitedBroker(t, testSizes.max, func(ctx context.Context, r *wire.Request) {
			time.AfterFunc(100*time.Second, func() { r.ReplyControl(success(r.Control)) })
		})
		d.Send(1, umr(b, &control.Metadata{Partitions: topicsOf(20)}))
		time.Sleep((30 + 60 + 100 + 1) * time.Second)
		if len(q) != 1 {
			t.Errorf("%d answers after three attempts", len(q))
		}
	})
}

// Only the first piece has to find out how slow the broker is. The next request does not inherit that.
func TestPiecesKeepTheLongerTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d, b, _, _ := limitedBroker(t, testSizes.max, func(_ context.Context, r *wire.Request) {
			if r.Control.Kind() == control.UpdateMetadataKey {
				time.AfterFunc(100*time.Second, func() { r.ReplyControl(success(r.Control)) })
			}
		})
		ps := topicsOf(30, 30, 30)
		d.Send(1, umr(b, &control.Metadata{Partitions: ps}))
		d.Send(1, lisr(b, ps[0])) // never answered
		time.Sleep((30 + 60 + 3*100 + 1) * time.Second)
		if n := d.channels[1].snapshot(); n.Answers != 3 || n.Failures != 2 {
			t.Errorf("%d pieces answered and %d timeouts, want 3 and 2", n.Answers, n.Failures)
		}
		time.Sleep(30 * time.Second)
		if n := d.channels[1].snapshot(); n.Failures != 3 {
			t.Errorf("%d timeouts, want a third after 30 s for the next request", n.Failures)
		}
	})
}

// A new broker's first request is often large, so its size must not hide that the port wants TLS or SASL.
func TestRefusedSizeKeepsTheHintAtSecurity(t *testing.T) {
	const guess = "its port may expect TLS or SASL"
	for name, c := range map[string]struct {
		partitions int
		protocol   kafka.SecurityProtocol
		hint       string
	}{
		"large":                       {20, kafka.Plaintext, guess},
		"large, another protocol":     {20, kafka.SASLSSL, "uses SASL_SSL, this controller PLAINTEXT"},
		"too large, another protocol": {100, kafka.SASLSSL, "uses SASL_SSL, this controller PLAINTEXT"},
		"too large":                   {100, kafka.Plaintext, ""}, // the size explains it
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				log, hook := test.NewNullLogger()
				d, _ := newDispatcher(t, Options{Log: log, Dialer: func(context.Context, string, string) (net.Conn, error) {
					ours, _ := net.Pipe()
					return resetConn{ours}, nil
				}})
				d.sizes = testSizes
				b := kafka.Broker{ID: 1, Endpoints: []kafka.Endpoint{{Listener: "PLAINTEXT", Protocol: c.protocol}}}
				d.Add(b)
				d.Send(1, lisr(b, topicsOf(c.partitions)...))
				synctest.Wait()
				var said string
				for _, e := range hook.AllEntries() {
					said += fmt.Sprintln(e.Data["error"])
				}
				if !strings.Contains(said, "socket.request.max.bytes") || !strings.Contains(said, c.hint) || c.hint != guess && strings.Contains(said, guess) {
					t.Errorf("want the size and the hint %q, got %s", c.hint, said)
				}
			})
		})
	}
}

// resetConn fails to write as a socket does that the other side has closed.
type resetConn struct{ net.Conn }

func (resetConn) Write([]byte) (int, error) { return 0, syscall.ECONNRESET }
