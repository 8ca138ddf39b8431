package dispatch

import (
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/sirupsen/logrus/hooks/test"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
)

// countingDialer counts its open connections. The read or write with the number
// failAt, counted over all of them, ends with what fail returns.
type countingDialer struct {
	open, steps atomic.Int32
	failAt      int32
	fail        func(closed <-chan struct{}) error
	dialed      func()
}

type countedConn struct {
	net.Conn
	d      *countingDialer
	once   sync.Once
	closed chan struct{}
}

func (d *countingDialer) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	nc, err := (&net.Dialer{}).DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	d.open.Add(1)
	if d.dialed != nil {
		d.dialed()
	}
	return &countedConn{Conn: nc, d: d, closed: make(chan struct{})}, nil
}

func (c *countedConn) step(do func([]byte) (int, error), b []byte) (int, error) {
	if c.d.steps.Add(1) == c.d.failAt {
		return 0, c.d.fail(c.closed)
	}
	return do(b)
}

func (c *countedConn) Read(b []byte) (int, error)  { return c.step(c.Conn.Read, b) }
func (c *countedConn) Write(b []byte) (int, error) { return c.step(c.Conn.Write, b) }

func (c *countedConn) Close() error {
	c.once.Do(func() { c.d.open.Add(-1); close(c.closed) })
	return c.Conn.Close()
}

// eachStep runs f for each read and write from ApiVersions to the answer to a
// second request, against a current broker and one older than the protocol version.
func eachStep(t *testing.T, f func(t *testing.T, s *sink, step int32)) {
	old := table(2, 5, 1)
	old[3].Max = 2 // ApiVersions has to be asked twice
	for name, tab := range map[string][]wire.APIVersion{"3.9": table(7, 8, 4), "2.2": old} {
		for step := int32(1); step <= 7; step++ {
			t.Run(fmt.Sprintf("%s/step %d", name, step), func(t *testing.T) { f(t, newSink(t, 1, tab, nil), step) })
		}
	}
}

func sendTwo(t *testing.T, s *sink, o Options) (*Dispatcher, eventQueue) {
	d, q := newDispatcher(t, o)
	d.Add(s.broker)
	d.Send(1, lisr(s.broker, state("a", 0, 1, 1)))
	d.Send(1, numbered(s.broker, 0))
	return d, q
}

func TestConnectionBreaksAtEachStep(t *testing.T) {
	for _, broken := range []error{io.EOF, io.ErrNoProgress} {
		eachStep(t, func(t *testing.T, s *sink, step int32) {
			dialer := &countingDialer{failAt: step, fail: func(<-chan struct{}) error { return broken }}
			d, q := sendTwo(t, s, Options{Dialer: dialer.dial})
			for _, want := range []string{"LeaderAndIsrResponseReceived", "UpdateMetadataResponseReceived"} {
				if got := q.take(t).Name(); got != want {
					t.Errorf("event %s, want %s", got, want)
				}
			}
			if open, steps := dialer.open.Load(), dialer.steps.Load(); open != 1 || steps <= step {
				t.Errorf("%d connections are open after %d steps", open, steps)
			}
			mustClose(t, d)
			if open := dialer.open.Load(); open != 0 {
				t.Errorf("%d connections are open after Close", open)
			}
		})
	}
}

func TestConnectionIsAbandonedAtEachStep(t *testing.T) {
	eachStep(t, func(t *testing.T, s *sink, step int32) {
		hangs := make(chan struct{})
		dialer := &countingDialer{failAt: step, fail: func(closed <-chan struct{}) error {
			close(hangs)
			<-closed
			return net.ErrClosed
		}}
		d, _ := sendTwo(t, s, Options{Dialer: dialer.dial})
		receive(t, "the step that hangs", hangs)
		mustClose(t, d)
		if open := dialer.open.Load(); open != 0 {
			t.Errorf("%d connections are open after Close", open)
		}
	})
}

// A set-up that fails again and again is explained, and leaves no connection open.
func TestRefusingPorts(t *testing.T) {
	tooNew := table(7, 8, 4)[1:]
	for name, c := range map[string]struct {
		table     []wire.APIVersion
		want      string
		connected bool
	}{
		"closes at ApiVersions, as with TLS":     {nil, "may expect TLS or SASL", false},
		"closes after ApiVersions, as with SASL": {table(7, 8, 4), "may expect TLS or SASL", true},
		"lacks a control request":                {tooNew, "does not offer", false},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSink(t, 1, c.table, func(r *wire.Request) bool { r.Hangup(); return true })
			log, hook := test.NewNullLogger()
			dials, often := 0, make(chan struct{})
			dialer := &countingDialer{dialed: func() {
				if dials++; dials == 6 {
					close(often)
				}
			}}
			d, _ := sendTwo(t, s, Options{Dialer: dialer.dial, Log: log})
			receive(t, "the sixth connection", often)
			mustClose(t, d)
			var said string
			for _, e := range hook.AllEntries() {
				said += fmt.Sprintln(e.Message, e.Data["error"])
			}
			if strings.Count(said, c.want) != 1 || strings.Contains(said, "connected to broker") != c.connected {
				t.Errorf("want %q once in:\n%s", c.want, said)
			}
			if open := dialer.open.Load(); open != 0 {
				t.Errorf("%d connections are open after Close", open)
			}
		})
	}
}
