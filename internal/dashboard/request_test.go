package dashboard_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
)

func TestBadRequestsSayWhatIsWrong(t *testing.T) {
	s := saved(t, treetest.Healthy().Tree, timeline.NewRing())
	for status, cases := range map[int]map[string]string{
		http.StatusBadRequest: {
			"/?limit=0": "limit:", "/topics?skip=-1": "skip:", "/partitions?limit=1001": "limit:", "/partitions?order=x": "order:", "/partitions?after=pay": "after:",
			"/partitions?after=x/pay-0": "after:", "/partitions?broker=-1": "broker:", "/partitions?broker=4294967307": "broker:",
			"/partition/pay": "orders-0", "/partition/pay-00": "orders-0", "/partition/pay-0?from=0": "from:",
			"/timeline?kind=x": "kind:", "/timeline?topic=orders&partition=x": "partition:", "/timeline?from=x": "from:", "/timeline?until=x": "until:",
			"/timeline?until=2026-01-05T03:12&zone=9999": "zone:", "/timeline/1?skip=-1": "skip:", "/znodes/a%00b": "",
			"/znodes/" + strings.Repeat("a/", 100) + "a": "levels",
			"/api/v1/partitions?limit=x":                 "limit:", "/api/v1/partitions?after=-": "after:", "/api/v1/partitions/pay": "orders-0",
			"/api/v1/events?after=-1": "after:", "/api/v1/events?limit=0": "limit:", "/api/v1/stream?after=x": "after:",
		},
		http.StatusNotFound: {
			"/partition/pay-2": "2 partitions", "/partition/none-0": "no topic none", "/timeline/7": "no such event", "/timeline/x": "no such event",
			"/dense/4": "it has 4", "/dense/2?topic=pay": "it has 2", "/dense/-1": "it has 4", "/znodes/none": "/none", "/static/any/none.js": "", "/none": "",
			"/api/v1/partitions/pay-2": "2 partitions", "/api/v1/znodes/none": "/none",
		},
		http.StatusForbidden: {"/actions": "read-only", "/actions/kill?broker=11": "read-only", "/stories": "read-only"},
	} {
		for address, phrase := range cases {
			r := s.want(status, phrase, "GET "+address, "")
			var failure struct{ Error string }
			if r.header.Get("Content-Type") == "application/json" && (json.Unmarshal([]byte(r.body), &failure) != nil || failure.Error == "") {
				t.Errorf("%s has no field error: %s", address, r.body)
			}
		}
	}
	s.want(http.StatusBadRequest, "Last-Event-ID", "GET /api/v1/stream", "", "Last-Event-ID: x")
	s.want(http.StatusMethodNotAllowed, "", "POST /api/v1/cluster", "")
}

func TestBadActionsSayWhatIsWrong(t *testing.T) {
	d := startDev(t)
	token, own := "token="+d.token(), "Origin: "+d.url
	for form, phrase := range map[string]string{"kill?broker=9": "9", "kill?broker=x": "broker", "create-topic?topic=a/b": "name",
		"create-topic?topic=orders": "exists", "move?partition=orders-7&replicas=1": "orders", "write-znode?path=x": "path"} {
		action, values, _ := strings.Cut(form, "?")
		r := d.want(http.StatusUnprocessableEntity, "", "POST /actions/"+action, values+"&confirm=yes&"+token, own)
		if said := parse(t, r.body).one("#failure").text(); !strings.Contains(strings.ToLower(said), phrase) {
			t.Errorf("%s: %q lacks %q", form, said, phrase)
		}
	}
	d.want(http.StatusNotFound, "no action", "POST /actions/none", token, own)
	d.want(http.StatusNotFound, "begin", "POST /stories/none", token, own)
	d.want(http.StatusBadRequest, "from:", "POST /stories/next", token, own)
	d.wantUntouched()
}

// The filter applies at each key.
func TestHalfTypedPartitionIsNoMistake(t *testing.T) {
	s := saved(t, treetest.Healthy().Tree, timeline.NewRing())
	const name = "orders-0"
	for end := range len(name) + 1 {
		s.get("/timeline?topic=orders&partition=" + name[:end])
	}
}
