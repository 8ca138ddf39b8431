package adminport

import (
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"

	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
)

func TestOpenPortOfASecuredClusterServesRecordsOnlyToALocalTest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startShown(t, nil, cluster.Topic{Name: "orders", Partitions: 1, Replication: 1}, (*cluster.BrokerOptions).KeepRecords)
		cluster.Narrate(c.shown.Cluster, cluster.NewNarrator(struct{ cluster.Audience }{})) // the routes need one, and nothing happens that it would hear of
		want := func(secured bool, publishedAs string, status int) {
			t.Helper()
			shown, routes := c.shown, map[string]http.HandlerFunc{}
			shown.SecuredNode, shown.PublishedAs = secured, publishedAs
			addFixtureRoutes(routes, shown)
			w, r := httptest.NewRecorder(), requestFor("/fixture/records/orders")
			r.SetPathValue("topic", "orders")
			if routes["GET /fixture/records/{topic}"](w, r); w.Code != status {
				t.Errorf("status %d, want %d: %s", w.Code, status, w.Body)
			}
		}
		want(false, "kafka", http.StatusOK)
		want(true, "", http.StatusConflict)
		cluster.AllowReset(c.shown.Cluster)
		want(true, "", http.StatusOK)
		want(true, "kafka", http.StatusConflict)
	})
}
