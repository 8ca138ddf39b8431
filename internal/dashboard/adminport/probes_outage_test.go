package adminport

import (
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
)

// While ZooKeeper is away the process is not ready. It stays live, because a restart would abandon its sessions.
func TestProbesWhileZooKeeperIsAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var routes map[string]http.HandlerFunc
		c := startWithAdminPort(t, func(_ string, sources cluster.AdminSources, _ logrus.FieldLogger) (_ net.Addr, _ func(), err error) {
			routes, err = newRoutes(sources)
			return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}, nil, err
		}, cluster.Topic{Name: "orders", Partitions: 1, Replication: 2})
		want := func(path, text string) {
			t.Helper()
			if got := ask(routes["GET "+path], requestFor(path)).Body.String(); !strings.HasPrefix(got, text) {
				t.Errorf("%s says %q, want %q", path, got, text)
			}
		}
		c.z.Pause()
		go c.CreateTopic(t.Context(), cluster.Topic{Name: "late", Partitions: 1, Replication: 1}) // it blocks the loop
		time.Sleep(time.Minute)
		ask(routes["GET /metrics"], requestFor("/metrics")) // its event waits behind that
		time.Sleep(maxQueueAge + time.Minute)
		if _, age := c.sources.Controller.Waiting(); age <= maxQueueAge {
			t.Errorf("the first event has waited only %v: the test shows nothing", age)
		}
		want("/livez", "ok")
		want("/readyz", "the ZooKeeper session of broker 1 is SUSPENDED")
		c.z.Resume()
		time.Sleep(time.Second)
		want("/readyz", "ok")
	})
}
