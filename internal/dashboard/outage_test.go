package dashboard_test

import (
	"context"
	"errors"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zktest"
)

func TestZooKeeperGoesAway(t *testing.T) {
	for name, lasts := range map[string]time.Duration{"refuses": 3 * time.Second, "refuses until the session ends": 5 * time.Minute, "hangs": time.Minute} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { testOutage(t, name == "hangs", lasts) })
		})
	}
}

func testOutage(t *testing.T, hangs bool, lasts time.Duration) {
	z, away := zktest.StartZooKeeper(t, zktest.InMemory()), new(atomic.Bool)
	lead := func(id kafka.BrokerID) {
		w := newWriter(t, inMemory(z))
		w.Set(zkpaths.TopicPath("orders"), []byte(`{"version":2,"partitions":{"0":[1,2]}}`))
		w.Set(zkpaths.PartitionStatePath(kafka.TopicPartition{Topic: "orders"}),
			zkpaths.EncodePartitionState(kafka.Leadership{LeaderAndISR: kafka.LeaderAndISR{Leader: id, ISR: []kafka.BrokerID{id}}}))
		must(t, w.Close(t.Context()))
	}
	lead(1)
	zk := inMemory(z)
	zk.Dialer = func(ctx context.Context, network, address string) (net.Conn, error) {
		if away.Load() {
			return nil, errors.New("connection refused")
		}
		return z.Dial(ctx, network, address)
	}
	s := watch(t, zk)
	s.wantOutageSince(time.Time{})

	began := time.Now()
	if away.Store(!hangs); hangs {
		z.Pause()
	} else {
		z.DisconnectAll()
		lead(2)
	}
	await(t, "the notice", func() bool { return !s.cluster().Lost.IsZero() })
	lost := s.cluster().Lost
	if lost.Before(began) || lost.After(time.Now()) {
		t.Errorf("ZooKeeper went away at %v, not at %v", began, lost)
	}
	<-time.After(lasts) // of virtual time
	s.wantOutageSince(lost)
	if got := s.mapAt(""); got != "orders-0 1 [1]" {
		t.Errorf("the last known state is %q", got)
	}
	s.want(http.StatusServiceUnavailable, "last known state", "GET /znodes/brokers", "")

	if away.Store(false); hangs {
		z.Resume()
		lead(2)
	}
	s.awaitMap("orders-0 2 [2]")
	await(t, "the end of the notice", func() bool { return s.cluster().Lost.IsZero() })
	s.wantOutageSince(time.Time{})
	s.get("/znodes/brokers")
	if lines := strings.Join(s.page("/timeline").lines(), "\n"); !strings.Contains(lines, "unreachable") {
		t.Errorf("the timeline does not tell of its gap:\n%s", lines)
	}
}

// wantOutageSince checks the header of the views. The zero time means that there is no outage.
func (s site) wantOutageSince(lost time.Time) {
	s.t.Helper()
	for _, address := range []string{"/", "/partitions", "/partition/orders-0", "/timeline"} {
		banners := s.page(address).one("#banners")
		since, _ := time.Parse(time.RFC3339, banners.one("time").attrs["datetime"])
		if !since.Equal(lost.Truncate(time.Millisecond)) || strings.Contains(banners.text(), "last known state") == lost.IsZero() {
			s.t.Errorf("%s says %q, want an outage since %v", address, banners.text(), lost)
		}
	}
}
