package adminport

import (
	"fmt"
	"net/http"
	"os"
	"testing"
	"testing/synctest"

	"github.com/zkcontroller/zkcontroller/internal/node/brokernode"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
)

func TestNamesOfThePort(t *testing.T) {
	machine, err := os.Hostname()
	must(t, err)
	synctest.Test(t, func(t *testing.T) {
		c := startWithAdminPort(t, nil, cluster.Topic{Name: "orders", Partitions: 1, Replication: 1}, func(p *brokernode.BrokerOptions) {
			p.AddListener("SECOND", fmt.Sprintf("kafka%d.example.com", p.Broker.ID), 9092)
		})
		want := func(sources cluster.AdminSources, host string, status int) {
			t.Helper()
			pages, stop := NewDashboard("127.0.0.1:0", sources, nil)
			defer stop()
			r := requestFor("/api/v1/events")
			r.Host = host
			if w := ask(pages, r); w.Code != status {
				t.Errorf("%s: status %d, want %d: %s", host, w.Code, status, w.Body)
			}
		}
		for _, host := range []string{"127.0.0.1:9097", "[::1]:9097", "localhost", "localhost.:9097", "kafka:9097", "app.localhost", "laptop.local",
			"host.docker.INTERNAL:9097", "kafka.test.svc", "kafka.test.svc.cluster.local", "Kafka2.example.com:9097", "kafka2.example.com.", machine} {
			want(c.sources, host, http.StatusOK)
		}
		published, withCertificates := c.sources, c.sources
		published.PublishedAs, withCertificates.Security = "ci.example.com", &wire.ServerSecurity{}
		want(published, "ci.example.com:9097", http.StatusOK)
		for _, host := range []string{"example.org", "example.org.:9097", "localhost.example.org", "127.0.0.1.example.org", "example.notlocal",
			"kafka.svc.example.org", "a.kafka2.example.com"} {
			want(c.sources, host, http.StatusForbidden)
			want(published, host, http.StatusForbidden)
			want(withCertificates, host, http.StatusOK)
		}
	})
}
