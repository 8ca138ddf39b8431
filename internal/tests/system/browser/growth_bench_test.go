package browser

import (
	"bufio"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/heapprofiler"
	"github.com/chromedp/cdproto/memory"
	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/runtime"

	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
)

var openFor = flag.Duration("open-for", time.Minute, "how long BenchmarkOpenPage keeps its page open")

// BenchmarkOpenPage keeps the cluster's page open at 100 events a second. It may grow by 20 MB
// in an hour. A run with fewer events than that hour has is extrapolated.
func BenchmarkOpenPage(b *testing.B) {
	const samples, warmUp = 12, 20 * time.Second
	z := serveTree(b, treetest.Large(3, 10))
	s := startDashboard(b, "--zookeeper", z.address)
	p := open(b, s.host, "/")
	p.untilText("#health", "in sync")
	call(p, network.Disable, cdp.Empty{}) // or the page keeps its responses for the debugger
	f := &flapper{tree: z}
	f.flapFor(warmUp) // until the timeline is full and the scripts are compiled
	first, events, began := weigh(p), lastEvent(b, s), time.Now()
	last := first
	for range samples {
		before := p.text("#lines")
		f.flapFor(*openFor / samples)
		p.until(`document.getElementById("lines").innerText !== %s`, before) // a page that has stopped does not grow either
		last = weigh(p)
		fmt.Printf("after %v: %+v\n", time.Since(began).Round(time.Second), last) // b.Log shows nothing before the end
	}
	events = lastEvent(b, s) - events
	growth := (last.bytes() - first.bytes()) / 1e6 / min(float64(events)/(100*3600), 1)
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(events)/openFor.Seconds(), "events/s")
	b.ReportMetric(growth, "MB/hour")
	b.ReportMetric(float64(last.nodes-first.nodes), "more-nodes")
	if growth >= 20 {
		b.Errorf("the page grows by %.1f MB an hour, from %+v to %+v; the bound is 20", growth, first, last)
	}
}

// flapper takes a follower out of the ISRs of ten partitions and puts it back, one partition at a time.
type flapper struct {
	*tree
	writes int
}

// flapFor writes a little over 100 times a second, since some writes are seen together as one event.
func (f *flapper) flapFor(d time.Duration) {
	const interval = 9 * time.Millisecond
	began := time.Now()
	for i := range int(d / interval) {
		time.Sleep(time.Until(began.Add(time.Duration(i) * interval)))
		n := int32(f.writes % 10)
		f.setISR("t000000", n, replicasOf(n, 3)[:2+f.writes/10%2]...)
		f.writes++
	}
}

// weight is what a page holds after a garbage collection.
type weight struct {
	scriptBytes, documentBytes float64
	nodes                      int64
}

func (w weight) String() string {
	return fmt.Sprintf("scripts %.0f kB, document %.0f kB, %d nodes", w.scriptBytes/1e3, w.documentBytes/1e3, w.nodes)
}

func (w weight) bytes() float64 { return w.scriptBytes + w.documentBytes }

// weigh returns the least of several weights: for a moment, a page also holds its next rendering.
func weigh(p *tab) (least weight) {
	for i := range 10 {
		call(p, heapprofiler.CollectGarbage, cdp.Empty{})
		heap := call(p, runtime.GetHeapUsage, cdp.Empty{})
		w := weight{heap.UsedSize + heap.BackingStorageSize, heap.EmbedderHeapUsedSize, call(p, memory.GetDOMCounters, cdp.Empty{}).Nodes}
		if i == 0 || w.bytes() < least.bytes() {
			least = w
		}
	}
	return least
}

// lastEvent returns the number of the newest event, with which the stream begins.
func lastEvent(b *testing.B, s *server) int {
	response, err := http.Get("http://" + s.host + "/api/v1/stream?events=false")
	if err != nil {
		b.Fatal(err)
	}
	defer response.Body.Close()
	for lines := bufio.NewScanner(response.Body); lines.Scan(); {
		var state struct{ Last int }
		if data, ok := strings.CutPrefix(lines.Text(), "data: "); ok && json.Unmarshal([]byte(data), &state) == nil {
			return state.Last
		}
	}
	b.Fatal("the stream ended without a state")
	return 0
}
