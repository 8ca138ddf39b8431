package feed

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
)

func ringOf(events int) *timeline.Ring {
	ring := timeline.NewRing()
	for i := range events {
		ring.ISRChanged(eventlog.ISRChange{Topic: "orders", Partition: int32(i)})
	}
	return ring
}

func TestClientPagesAndResumes(t *testing.T) {
	var ring atomic.Pointer[timeline.Ring]
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { Handler(ring.Load())(w, r) }))
	defer server.Close()
	c := Client{Address: server.Listener.Addr().String()}
	read := func(events, warnings int) {
		t.Helper()
		var s timeline.Selection
		err := c.Read(t.Context(), &s)
		if n := len(s.Take()); err != nil || n != events || len(s.Warnings) != warnings {
			t.Fatalf("%d of %d events, warnings %q, error %v", n, events, s.Warnings, err)
		}
	}
	ring.Store(ringOf(pageEvents + 5))
	read(pageEvents+5, 0)
	read(0, 0)
	ring.Load().ISRChanged(eventlog.ISRChange{})
	read(1, 0)
	ring.Store(ringOf(3)) // a restart
	read(3, 1)
}

func TestClientAtAnotherServer(t *testing.T) {
	for want, h := range map[string]http.HandlerFunc{"404": http.NotFound, "not a list": func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "{}") }} {
		server := httptest.NewServer(h)
		c := Client{Address: server.Listener.Addr().String()}
		if err := c.Read(t.Context(), &timeline.Inventory{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("want %q, got %v", want, err)
		}
		server.Close()
	}
}

func TestHandler(t *testing.T) {
	h := Handler(ringOf(100_001))
	for target, want := range map[string]string{
		"localhost/?limit=1":                       `^200 .*"last":100001,"dropped":[1-9]`,
		"own.test:1/?after=100000":                 `^200 .*"partition":100000.*"next":100001,"last":100001,"dropped":0`,
		"[::1]:1/?after=100000&partition=orders-1": `^200 .*"changes":\[\]`,
		"127.0.0.1/?after=999999":                  `^200 {"events":\[\]`,
		"localhost/?after=-1":                      `^400 after`,
		"localhost/?limit=0":                       `^400 limit`,
		"localhost/?partition=orders":              `^400 partition`,
	} {
		w := httptest.NewRecorder()
		h(w, httptest.NewRequest(http.MethodGet, "http://"+target, nil))
		if got := fmt.Sprint(w.Code, " ", w.Body); !regexp.MustCompile("(?s)" + want).MatchString(got) {
			t.Errorf("%s: want %s, got %.500s", target, want, got)
		}
	}
}
