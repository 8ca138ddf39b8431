package browser

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/chromedp/cdproto/network"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp/kb"

	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
)

// reportTimes sorts some times, reports the median and the longest, and returns the median.
func reportTimes(b *testing.B, times []time.Duration) time.Duration {
	slices.Sort(times)
	median := times[len(times)/2]
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(median.Seconds()*1e3, "median-ms")
	b.ReportMetric(times[len(times)-1].Seconds()*1e3, "max-ms")
	return median
}

// judge reports some times, and fails if their median is above the bound.
func judge(b *testing.B, times []time.Duration, bound time.Duration) {
	b.Helper()
	if median := reportTimes(b, times); median > bound {
		b.Errorf("the median is %v, the bound %v; all: %v", median, bound, times)
	}
}

// timeToScreen returns how long after the start of a cause the first frame is drawn in which a script is true.
func (p *tab) timeToScreen(condition string, cause func()) time.Duration {
	p.t.Helper()
	if eval[bool](p, "Boolean("+condition+")") {
		p.t.Fatalf("true before its cause: %s", condition)
	}
	eval[any](p, `void (window.drawn = new Promise((done) => new MutationObserver((_, observer) => {
		if (!(`+condition+`)) return;
		observer.disconnect();
		requestAnimationFrame(() => setTimeout(() => done(Date.now()))); // the timer runs when the frame is made
	}).observe(document, { subtree: true, childList: true, attributes: true, characterData: true })))`)
	began := time.Now()
	cause()
	return time.UnixMilli(eval[int64](p, "window.drawn")).Sub(began)
}

// rest lets the page finish what the last round began, so that each round finds it idle.
func rest() { time.Sleep(300 * time.Millisecond) }

// The bounds that need a browser.
func BenchmarkLargeCluster(b *testing.B) {
	const brokers = 20
	for _, partitions := range []int{10_000, 100_000} {
		b.Run(fmt.Sprint(partitions), func(b *testing.B) {
			z := serveTree(b, treetest.Large(brokers, partitions))
			host := startDashboard(b, "--zookeeper", z.address).host
			b.Run("first-paint", func(b *testing.B) { benchmarkFirstPaint(b, open(b, host, "/")) })
			b.Run("znode-to-screen", func(b *testing.B) {
				p := open(b, host, "/")
				p.seesRoles("t000000-0", "leader isr isr")
				var times []time.Duration
				for b.Loop() {
					for _, inSync := range []int{2, 3} {
						rest()
						condition := script(`document.querySelectorAll('tr[data-key="t000000-0"] :is(.leader, .isr)').length === %s`, inSync)
						times = append(times, p.timeToScreen(condition, func() { z.setISR("t000000", 0, replicasOf(0, brokers)[:inSync]...) }))
					}
				}
				judge(b, times, 200*time.Millisecond)
			})
		})
	}
}

// firstPaint loads a page with an empty cache.
func (p *tab) firstPaint(path string) time.Duration {
	call(p, network.SetCacheDisabled, network.SetCacheDisabledParams{CacheDisabled: true})
	rest()
	p.visit(path)
	ms := eval[float64](p, `new Promise((done) => new PerformanceObserver((list) => {
		for (const entry of list.getEntriesByName("first-contentful-paint")) done(entry.startTime);
	}).observe({ type: "paint", buffered: true }))`)
	return time.Duration(ms * float64(time.Millisecond))
}

// benchmarkFirstPaint loads the page once the server has read the cluster. Its bound is
// relative to a file of plain text, which is what this browser on this machine needs for any page.
func benchmarkFirstPaint(b *testing.B, p *tab) {
	const bound = 1.5
	p.untilText("#health", "in sync")
	call(p, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{
		Source: `document.addEventListener("readystatechange", () => (window.cameWithMap ??= document.getElementById("map") !== null))`})
	var plain, whole []time.Duration
	for b.Loop() {
		plain = append(plain, p.firstPaint("/static/any/main.js"))
		whole = append(whole, p.firstPaint("/"))
		if !eval[bool](p, "window.cameWithMap") {
			b.Error("the first paint was a page without the map")
		}
	}
	slices.Sort(plain)
	text, page := plain[len(plain)/2], reportTimes(b, whole)
	ratio := float64(page) / float64(text)
	b.ReportMetric(text.Seconds()*1e3, "plain-text-ms")
	b.ReportMetric(ratio, "times-plain-text")
	if ratio > bound {
		b.Errorf("the page takes %.2f times as long as plain text, the bound is %v; pages: %v; texts: %v", ratio, bound, whole, plain)
	}
}

// From the click that confirms the kill to the dead column, the new leaders and the line.
func BenchmarkKillToScreen(b *testing.B) {
	dev := startDev(b)
	dev.createTopic("orders", "2:3,3:2,2:3") // not on the controller, whose death is another scenario
	p := open(b, dev.host, "/")
	var times []time.Duration
	for b.Loop() {
		victim := p.seesWell(3).Rows[0].with("leader")[0]
		p.click(script("[aria-label=%s]", fmt.Sprint("Kill broker ", victim)))
		p.until(`document.getElementById("confirm")`)
		rest()
		condition := script(`document.querySelector("#map th.down") && document.querySelectorAll("#map .cell.leader").length === 3 &&
			document.querySelector("#lines > li").textContent.includes(%s)`, fmt.Sprintf("leader %d →", victim))
		times = append(times, p.timeToScreen(condition, func() { p.click("#confirm") }))
		dev.fault("restart", victim)
	}
	judge(b, times, time.Second)
}

// From the last key to the one row.
func BenchmarkFilter(b *testing.B) {
	cluster, _ := manyPartitions()
	p := open(b, startDashboard(b, "--zookeeper", serveTree(b, cluster).address).host, "/")
	p.fill("#filter", "0321-")
	var times []time.Duration
	for b.Loop() {
		p.sees("one topic", func(s screen) bool { return len(s.Rows) == 10 })
		rest()
		times = append(times, p.timeToScreen(`document.querySelectorAll("#map tbody tr").length === 1`, func() { p.press("7") }))
		p.press(kb.Backspace)
	}
	judge(b, times, 100*time.Millisecond)
}
