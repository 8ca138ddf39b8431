package dispatch

import (
	"context"
	"encoding/binary"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/sirupsen/logrus/hooks/test"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
)

// openings notes the first request of each connection.
type openings struct {
	mu    sync.Mutex
	names []string
}

type openedConn struct {
	net.Conn
	to   *openings
	once sync.Once
}

func (o *openings) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := (&net.Dialer{}).DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	return &openedConn{Conn: conn, to: o}, nil
}

func (c *openedConn) Write(frame []byte) (int, error) {
	c.once.Do(func() {
		c.to.mu.Lock()
		defer c.to.mu.Unlock()
		c.to.names = append(c.to.names, kmsg.NameForKey(int16(binary.BigEndian.Uint16(frame[4:]))))
	})
	return c.Conn.Write(frame)
}

// want compares the connections since its last call.
func (o *openings) want(t *testing.T, names ...string) {
	t.Helper()
	o.mu.Lock()
	defer o.mu.Unlock()
	if !slices.Equal(o.names, names) {
		t.Errorf("the connections began with %v, want %v", o.names, names)
	}
	o.names = nil
}

// register does for a broker what the controller does, and waits for the answers.
func register(t *testing.T, d *Dispatcher, q eventQueue, s *sink, epoch int64) {
	t.Helper()
	s.broker.Epoch = epoch
	d.Add(s.broker)
	d.Send(s.broker.ID, numbered(s.broker, 1))
	d.Send(s.broker.ID, lisr(s.broker, state("a", 0, 1, 1)))
	q.take(t)
	q.take(t)
}

func TestRestartedBrokerGetsItsMetadataFirst(t *testing.T) {
	const asks, sends = "ApiVersions", "UpdateMetadata"
	current, older := table(7, 8, 4), table(5, 7, 3)
	type life struct {
		offered  []wire.APIVersion
		openings []string
	}
	for name, lives := range map[string][]life{
		"the same release":     {{current, []string{asks}}, {current, []string{sends}}, {current, []string{sends}}},
		"older LeaderAndIsr":   {{current, []string{asks}}, {table(5, 8, 4), []string{sends, asks}}, {current, []string{asks}}},
		"older UpdateMetadata": {{current, []string{asks}}, {older, []string{sends, asks}}, {older, []string{asks}}},
		"an upgrade":           {{older, []string{asks}}, {current, []string{asks}}, {current, []string{sends}}},
	} {
		t.Run(name, func(t *testing.T) {
			var opened openings
			log, hook := test.NewNullLogger()
			d, q := newDispatcher(t, Options{Log: log, Dialer: opened.dial, RetryPause: time.Hour})
			for epoch, l := range lives {
				hook.Reset()
				register(t, d, q, newSink(t, 1, l.offered, nil), int64(epoch))
				opened.want(t, l.openings...)
				if !d.Stats().Brokers[1].Connected {
					t.Error("the broker is not connected")
				}
				if lines := hook.AllEntries(); len(lines) != 1 || lines[0].Message != "connected to broker" {
					t.Errorf("%d lines were logged, and the last is %v", len(lines), hook.LastEntry())
				}
				d.Remove(1)
			}
		})
	}
}

func TestOtherConnectionsAskFirst(t *testing.T) {
	var opened openings
	d, q := newDispatcher(t, Options{Dialer: opened.dial})
	s := newSink(t, 1, table(7, 8, 4), nil)
	register(t, d, q, s, 1)
	register(t, d, q, s, 2)
	opened.want(t, "ApiVersions", "UpdateMetadata")

	d.Clear() // the controller is elected again, and finds the same registration
	register(t, d, q, s, 2)
	opened.want(t, "ApiVersions")

	register(t, d, q, newSink(t, 2, table(7, 8, 4), nil), 3)
	opened.want(t, "ApiVersions")

	register(t, d, q, s, 4)
	s.server.Close()
	s.start(s.addr)
	d.Send(1, numbered(s.broker, 2))
	q.take(t)
	opened.want(t, "UpdateMetadata", "ApiVersions")
}

// The port of a starting broker takes connections long before the broker serves them.
func TestRestartedBrokerIsConnectedOnlyOnceItAnswers(t *testing.T) {
	d, q := newDispatcher(t, Options{})
	register(t, d, q, newSink(t, 1, table(7, 8, 4), nil), 1)
	serves := make(chan struct{})
	starting := newSink(t, 1, table(7, 8, 4), func(*wire.Request) bool { <-serves; return false })
	d.Add(starting.broker)
	d.Send(1, numbered(starting.broker, 1))
	starting.wait(1)
	early := d.Stats().Brokers[1].Connected
	close(serves)
	q.take(t)
	if late := d.Stats().Brokers[1].Connected; early || !late {
		t.Errorf("connected: %t before the answer, and %t after it", early, late)
	}
}
