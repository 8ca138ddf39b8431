package wire

import (
	"context"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/rules/quota"
	"github.com/zkcontroller/zkcontroller/internal/rules/quota/throttling"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// limited is a server without a network, at which every client id has one quota.
type limited struct {
	*Server
	t  testing.TB
	ln *pipes
}

func serveLimited(t testing.TB, release kafka.ProtocolVersion, kind quota.Kind, bound float64, h HandlerFunc) limited {
	meters, table := throttling.New(throttling.Options{Release: release}), &quota.Table{}
	table.Set(kind, quota.Entity{Client: quota.Default()}, bound)
	meters.Enforce(table)
	return serveMetered(t, meters, h)
}

func serveMetered(t testing.TB, meters *throttling.Meters, h HandlerFunc) limited {
	ln := newPipes()
	s := Serve(ln, h, ServerOptions{Table: append(served, offer(0, 0, 9), offer(56, 0, 3)), Quotas: meters})
	t.Cleanup(s.Close)
	return limited{s, t, ln}
}

func (l limited) connect() *Conn {
	c, err := Dial(l.t.Context(), "", DialOptions{ClientID: "c", Dialer: func(context.Context, string, string) (net.Conn, error) { return l.ln.dial(), nil }})
	if err != nil {
		l.t.Fatal(err)
	}
	l.t.Cleanup(func() { c.Close() })
	return c
}

// want checks a response's throttle time and how long it takes to come.
func (l limited) want(c *Conn, req kmsg.Request, throttle, took time.Duration) {
	l.t.Helper()
	begun := time.Now()
	resp, err := c.Request(l.t.Context(), req)
	if err != nil {
		l.t.Fatal(err)
	}
	if throttleOf(resp) != throttle || time.Since(begun) != took {
		l.t.Errorf("%T: throttle time %v after %v, want %v after %v", req, throttleOf(resp), time.Since(begun), throttle, took)
	}
}

// acknowledge answers every request, already encoded, unless it is a Produce with acks=0.
func acknowledge(_ context.Context, r *Request) {
	if req, ok := r.Kafka.(*kmsg.ProduceRequest); ok && req.Acks == 0 {
		r.Done()
		return
	}
	r.Reply(Encoded{r.Kafka.ResponseKind(), r.Kafka.ResponseKind().AppendTo(nil)})
}

// produceOf returns a request that has size bytes with the header of client c.
func produceOf(size int, acks int16) *kmsg.ProduceRequest {
	req := &kmsg.ProduceRequest{Version: 3, Acks: acks, Topics: []kmsg.ProduceRequestTopic{{Partitions: make([]kmsg.ProduceRequestTopicPartition, 1)}}}
	req.Topics[0].Partitions[0].Records = make([]byte, size-11-len(req.AppendTo(nil)))
	return req
}

func withHeader(req kmsg.Request) []byte {
	return kmsg.NewRequestFormatter(kmsg.FormatterClientID("c")).AppendRequest(nil, req, 1)
}

func TestProduceWithoutAcksIsMuted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nc, begun := serveLimited(t, kafka.V3_9IV0, quota.Produce, 100, acknowledge).ln.dial(), time.Now()
		defer nc.Close()
		for range 2 {
			nc.Write(withHeader(produceOf(1700, 0)))
		}
		if took := time.Since(begun); took > 0 { // the server has only looked whether the client is still there
			t.Fatalf("the second request waited %v", took)
		}
		nc.Write(withHeader(produceOf(100, 0)))
		if took := time.Since(begun); took < 7*time.Second {
			t.Errorf("the third request was read after %v, want at least the first one's 7 s", took)
		}
	})
}

func TestOldReleasesDelayTheResponse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := serveLimited(t, kafka.ProtocolVersion{Major: 1, Minor: 1}, quota.Produce, 100, acknowledge)
		c := l.connect()
		l.want(c, produceOf(1700, 1), 7*time.Second, 7*time.Second)
		l.want(c, metadata(8), 0, 0)
	})
}

func TestRequestPercentage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const work, wait = 60 * time.Millisecond, 40 * time.Millisecond
		l := serveLimited(t, kafka.V3_9IV0, quota.Request, 1, func(ctx context.Context, r *Request) {
			time.Sleep(work)
			time.AfterFunc(wait, func() { acknowledge(ctx, r) })
		})
		c := l.connect()
		l.want(c, metadata(8), 0, work+wait) // 1 % of ten seconds is 100 ms, and waiting is free
		for range 3 {
			l.want(c, &kmsg.AlterPartitionRequest{}, 0, work+wait)
		}
		l.want(c, metadata(8), time.Second, work+wait) // 1.6 s are owed, but one period is the most
		l.want(c, &kmsg.ApiVersionsRequest{Version: 2}, time.Second, time.Second)
	})
}

func TestTheDelayOfAnotherNodeMutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := serveLimited(t, kafka.V3_9IV0, quota.Mutation, 1, func(_ context.Context, r *Request) {
			r.Reply(&kmsg.MetadataResponse{ThrottleMillis: 3000})
		})
		c := l.connect()
		l.want(c, metadata(8), 3*time.Second, 0)
		l.want(c, metadata(8), 3*time.Second, 3*time.Second)
	})
}

// A delay of days must not keep a connection for days.
func TestMutedConnectionsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := serveLimited(t, kafka.V3_9IV0, quota.Produce, 1, acknowledge)
		gone := l.connect()
		l.want(gone, produceOf(500_010, 1), 500_000*time.Second, 0)
		gone.Close()
		if synctest.Wait(); l.Connections() != 0 {
			t.Error("the connection of a client that has left is still open")
		}
		nc, begun := l.ln.dial(), time.Now()
		defer nc.Close()
		nc.Write(withHeader(produceOf(100, 1)))
		if io.Copy(io.Discard, nc); time.Since(begun) != maxMute {
			t.Errorf("closed after %v, want %v", time.Since(begun), maxMute)
		}
	})
}

// BenchmarkQuotas compares a server that cannot have quotas with one that has none, and one whose quota is not reached.
func BenchmarkQuotas(b *testing.B) {
	for _, name := range []string{"absent", "unset", "set"} {
		b.Run(name, func(b *testing.B) {
			l := serveMetered(b, map[string]*throttling.Meters{"unset": throttling.New(throttling.Options{})}[name], acknowledge)
			if name == "set" {
				l = serveLimited(b, kafka.V3_9IV0, quota.Produce, 1e15, acknowledge)
			}
			c, req := l.connect(), produceOf(200, 1)
			b.ReportAllocs()
			for b.Loop() {
				if _, err := c.Request(context.Background(), req); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
