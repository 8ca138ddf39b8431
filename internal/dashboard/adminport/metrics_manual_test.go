package adminport

import (
	"net"
	"net/http"
	"os"
	"regexp"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"
	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/admin/authorizer"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
)

func TestManualListsEveryMetric(t *testing.T) {
	page, err := os.ReadFile("../../../docs/metrics.md")
	must(t, err)
	// The fake clock keeps a scrape from timing out, and omitting metrics, on a busy machine.
	synctest.Test(t, func(t *testing.T) {
		var routes map[string]http.HandlerFunc
		startWithAdminPort(t, func(_ string, sources cluster.AdminSources, _ logrus.FieldLogger) (_ net.Addr, _ func(), err error) {
			sources.Logins, sources.Authorizer = map[string]*wire.AuthCounters{"SSL": {}}, new(authorizer.Authorizer)
			routes, err = newRoutes(sources)
			return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}, nil, err
		}, cluster.Topic{Name: "orders", Partitions: 1, Replication: 2})

		exported := metricNames(`# TYPE `, ask(routes["GET /metrics"], requestFor("/metrics")).Body.String())
		if diff := cmp.Diff(metricNames(`\b`, string(page)), exported); diff != "" || len(exported) == 0 {
			t.Errorf("metrics (-in docs/metrics.md, +exported):\n%s", diff)
		}
	})
}

// metricNames returns the sorted names that follow prefix in text, except those of Prometheus's own collectors.
func metricNames(prefix, text string) (names []string) {
	for _, match := range regexp.MustCompile(prefix+`((?:kafka|zkc)_\w+)`).FindAllStringSubmatch(text, -1) {
		names = append(names, match[1])
	}
	slices.Sort(names)
	return names
}
