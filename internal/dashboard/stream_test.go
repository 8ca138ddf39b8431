package dashboard_test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
)

// reader reads server-sent events, and notes the events that it has, in their order.
type reader struct {
	site
	body   io.Closer
	in     *bufio.Reader
	lastID string
	has    []uint64
	missed int // notices
}

func (s site) stream(query string) *reader {
	r := &reader{site: s}
	r.connect(query)
	return r
}

// connect sends Last-Event-ID as a browser does.
func (r *reader) connect(query string) {
	resp := r.open("GET /api/v1/stream"+query, "", "Last-Event-ID: "+r.lastID)
	r.t.Cleanup(func() { resp.Body.Close() })
	if kind := resp.Header.Get("Content-Type"); kind != "text/event-stream" {
		r.t.Fatalf("the stream is %s, %s", resp.Status, kind)
	}
	r.body, r.in = resp.Body, bufio.NewReader(resp.Body)
}

// next reads one message, and returns its kind.
func (r *reader) next() string {
	fields := map[string]string{}
	for {
		line, err := r.in.ReadString('\n')
		must(r.t, err)
		if line == "\n" {
			break
		}
		name, value, _ := strings.Cut(strings.TrimSpace(line), ": ")
		fields[name] = value
	}
	if fields["event"] != "timeline" && fields["event"] != "missed" {
		return fields["event"]
	}
	var data struct {
		Seq         uint64 `json:"ring_seq"`
		After, Last uint64
	}
	must(r.t, json.Unmarshal([]byte(fields["data"]), &data))
	if r.lastID = fields["id"]; r.lastID != fmt.Sprint(data.Seq+data.Last) {
		r.t.Fatalf("the id does not match the message: %v", fields)
	}
	if fields["event"] == "missed" {
		r.missed++
		r.catchUp(data.After, data.Last)
	} else {
		r.has = append(r.has, data.Seq)
	}
	return fields["event"]
}

func (r *reader) catchUp(after, last uint64) {
	for after < last {
		page := fetch[struct {
			Events []struct {
				Seq uint64 `json:"ring_seq"`
			}
			Next uint64
		}](r.site, fmt.Sprintf("/api/v1/events?after=%d&limit=%d", after, min(last-after, 1000)))
		if len(page.Events) == 0 {
			r.t.Fatalf("there are no events after %d", after)
		}
		for _, e := range page.Events {
			r.has = append(r.has, e.Seq)
		}
		after = page.Next
	}
}

// wantAll reads up to the event last, and checks that the reader has each from first on once and in order.
func (r *reader) wantAll(first, last uint64) {
	r.t.Helper()
	for began := time.Now(); len(r.has) == 0 || r.has[len(r.has)-1] < last; r.next() {
		if time.Since(began) > patience {
			r.t.Fatalf("event %d does not come; the last id is %s", last, r.lastID)
		}
	}
	for i, seq := range r.has {
		if seq != first+uint64(i) {
			r.t.Fatalf("want event %d, got %v", first+uint64(i), r.has[max(i-3, 0):i+1])
		}
	}
}

func addEvents(ring *timeline.Ring, n int) (last uint64) {
	for range n {
		last = ring.Add(timeline.Event{Source: timeline.FromAdmin, Name: "TopicChange", Time: time.Now()})
	}
	return last
}

// The reader rests for ten seconds. BenchmarkStalledReader in package adminport has the full minute and a real controller.
func TestReaderThatStopsReading(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ring := timeline.NewRing()
		s := saved(t, treetest.Healthy().Tree, ring)
		stalled, last := s.stream(""), uint64(0)
		tick := time.Tick(100 * time.Millisecond)
		for range 100 { // if adding waited for the reader, the bubble would deadlock
			last = addEvents(ring, 100)
			<-tick
		}
		other := s.stream("")
		s.get("/")
		other.wantAll(last+1, addEvents(ring, 1))
		stalled.wantAll(1, last+1)
		stalled.wantAll(1, addEvents(ring, 3))
		if stalled.missed != 1 || other.missed != 0 {
			t.Errorf("notices of missed events: %d to the stalled reader, %d to the other", stalled.missed, other.missed)
		}
	})
}

func TestStreamResumesWithoutGapOrRepeat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ring := timeline.NewRing()
		addEvents(ring, 5)
		r := saved(t, treetest.Healthy().Tree, ring).stream("?after=2")
		r.wantAll(3, 5)
		for _, meanwhile := range []int{0, 1, 7, 990, 2500} {
			sent := addEvents(ring, 6)
			r.wantAll(3, sent-3) // the rest is lost on its way
			r.body.Close()
			addEvents(ring, meanwhile)
			r.connect("?after=2") // a browser repeats the address
			r.wantAll(3, addEvents(ring, 1))
		}
		if r.missed != 1 {
			t.Errorf("%d notices of missed events, want one for the longest break", r.missed)
		}
	})
}

// The process has been restarted, so its events have lower numbers than the reader's.
func TestStreamBeginsAnewForAnIDOfAnEarlierRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ring := timeline.NewRing()
		last := addEvents(ring, 3)
		r := &reader{site: saved(t, treetest.Healthy().Tree, ring), lastID: "500"}
		r.connect("")
		r.wantAll(1, last)
	})
}

// A stream resumes, with the events of a real controller.
func TestStreamOfDevResumes(t *testing.T) {
	d := startDev(t)
	r := d.stream("?after=0")
	r.wantAll(1, 2)
	r.body.Close()
	d.fault("kill", 2)
	d.awaitMap("orders-0 1 [1]; orders-1 3 [3]")
	r.connect("")
	r.wantAll(1, fetch[struct{ Last uint64 }](d.site, "/api/v1/events").Last)
}

func TestStreamOfAPageTellsOnlyThatSomethingChanged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ring := timeline.NewRing()
		r := saved(t, treetest.Healthy().Tree, ring).stream("?events=false")
		kinds := []string{r.next(), r.next()}
		for range 3 {
			began := time.Now()
			addEvents(ring, 2000)
			if kinds = append(kinds, r.next()); time.Since(began) > 200*time.Millisecond { // of virtual time
				t.Errorf("the page was told after %v", time.Since(began))
			}
		}
		if !slices.Equal(kinds, []string{"", "state", "state", "state", "state"}) {
			t.Errorf("the messages are %q", kinds)
		}
	})
}
