package browser

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/cdproto/page"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
)

func TestPageGoesOnAfterABrokenStream(t *testing.T) {
	t.Parallel()
	dev := startDev(t, "--topic", "orders:12:3")
	proxy := testenv.NewProxy(t, dev.host)
	p := open(t, proxy.Addr(), "/")
	p.watch.excuse("net::ERR_")
	p.seesWell(12)
	p.fill("#filter", "-0")
	before := p.seesWell(1)
	opened := script("#lines > [data-key=%s]", before.Lines[0].Key)
	p.click(opened + " summary")
	documents := p.watch.documents()

	proxy.Cut()
	p.untilText("#connection", "last known state")
	p.untilText("button#pause", "Out of date")
	p.screenshot("broken")
	topics := []string{"first", "second", "third"}
	for _, topic := range topics {
		dev.createTopic(topic, "1:2")
	}
	p.seesWell(1)
	proxy.Restore()

	p.untilText("button#pause", "Live")
	p.seesWell(4)
	after := p.sees("the last of the missed lines", func(s screen) bool { return s.says("third-0") })
	if len(after.Lines) != len(topics)+len(before.Lines) || !slices.Equal(after.Lines[len(topics):], before.Lines) {
		t.Fatalf("want a line for each topic above the old lines:\n%+v\n%+v", before.Lines, after.Lines)
	}
	for i, topic := range topics {
		if l := after.Lines[len(topics)-1-i]; !strings.Contains(l.Says, topic+"-0") {
			t.Errorf("the line for %s says %s", topic, l.Says)
		}
	}
	if p.text("#connection") != "" || p.watch.documents() != documents {
		t.Error("the banner stays, or the page was reloaded")
	}
	if p.count("details[open]") != 1 || p.count(opened+" details[open]") != 1 || eval[string](p, `document.getElementById("filter").value`) != "-0" {
		t.Error("the opened line or the typed filter is lost")
	}
}

// heldTimers keeps the page's timers of over half a minute from running until the test calls elapse.
const heldTimers = `{
	const [set, clear] = [setTimeout, clearTimeout];
	window.held = new Map();
	window.lastHeld = 0;
	window.setTimeout = (f, ms) => (ms > 30000 ? (held.set(--lastHeld, f), lastHeld) : set(f, ms));
	window.clearTimeout = (id) => held.delete(id) || clear(id);
	window.elapse = () => [...held].map(([id, f]) => (held.delete(id), f())).length;
}`

// A suspended server keeps its connections open, and sends nothing.
func TestPageOfASilentServerSaysSo(t *testing.T) {
	t.Parallel()
	dev := startDev(t, "--topic", "orders:3:2")
	proxy := testenv.NewProxy(t, dev.host)
	p := newTab(t, proxy.Addr())
	p.watch.excuse("net::ERR_")
	call(p, page.AddScriptToEvaluateOnNewDocument, page.AddScriptToEvaluateOnNewDocumentParams{Source: heldTimers})
	p.visit("/")
	p.seesWell(3)
	first := eval[int](p, "lastHeld")
	dev.createTopic("later", "1:3")
	before := p.seesWell(4)
	if !eval[bool](p, "held.size === 1 && lastHeld < %s", first) {
		t.Fatal("a message of the server must replace the one timer")
	}

	proxy.Hold(testenv.Down)
	dev.fault("kill", 2)
	if label := eval[string](p, `elapse(), document.getElementById("pause").textContent`); label != "Out of date" {
		t.Fatalf("the button says %s", label)
	}
	p.untilText("#connection", "zkcontroller does not answer")
	p.screenshot("silent")
	p.until("held.size === 1") // the next attempt is limited too

	proxy.Release()
	p.untilText("button#pause", "Live")
	p.sees("the missed change", func(s screen) bool { return len(s.Dead) == 1 && len(s.Rows) == len(before.Rows) })
	p.click("button#pause")
	if eval[int](p, "elapse()") > 0 || p.text("#connection") != "" {
		t.Error("a paused page expects heartbeats, or the banner stays")
	}
}

// The stream keeps working here, so only the answer to the refresh shows that something is wrong.
func TestPageThatCannotRefreshSaysSo(t *testing.T) {
	t.Parallel()
	dev := startDev(t, "--topic", "orders:3:2")
	var failing atomic.Bool
	var failures atomic.Int32
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: dev.host})
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if failing.Load() && r.URL.Path == "/" {
			failures.Add(1)
			http.Error(w, "a template failed", http.StatusInternalServerError)
			return
		}
		forward.ServeHTTP(w, r)
	}))
	t.Cleanup(proxy.Close)
	p := open(t, proxy.Listener.Addr().String(), "/")
	p.watch.excuse("500")
	before := p.seesWell(3)

	failing.Store(true)
	dev.fault("kill", 2)
	p.untilText("button#pause", "Out of date")
	p.untilText("#connection", "HTTP 500")
	p.screenshot("failed")
	banner, seen := p.text("#connection"), failures.Load()
	if !eventually(func() bool { return failures.Load() > seen+2 }) {
		t.Fatal("the page does not try again")
	}
	if now := p.text("#connection"); now != banner {
		t.Errorf("a failed attempt changed the banner from %q to %q", banner, now)
	}

	failing.Store(false)
	p.untilText("button#pause", "Live")
	seesBroker2Dead(p, before)
	if banner := p.text("#connection"); banner != "" {
		t.Errorf("the banner stays: %s", banner)
	}
}

func TestPageOutlivesZooKeeper(t *testing.T) {
	t.Parallel()
	z := serveTree(t, treetest.Large(3, 3))
	proxy := testenv.NewProxy(t, z.address)
	p := open(t, startDashboard(t, "--zookeeper", proxy.Addr()).host, "/")
	p.seesRoles("t000000-0", "leader isr isr")
	cut := time.Now().Truncate(time.Millisecond)
	proxy.Cut()
	p.untilText("#banners", "last known state")
	if since := eval[time.Time](p, `document.querySelector("#banners time").dateTime`); since.Before(cut) || since.After(time.Now()) {
		t.Errorf("unreachable since %v, but it was cut at %v", since, cut)
	}
	z.setISR("t000000", 0, 2, 3)
	p.seesRoles("t000000-0", "leader isr isr")
	p.screenshot("lost")
	proxy.Restore()
	p.seesRoles("t000000-0", "out leader isr")
	p.until(`!document.querySelector("#banners .banner")`)
}

func TestPausedPageStandsStill(t *testing.T) {
	t.Parallel()
	dev := startDev(t, "--topic", "orders:3:2")
	p, witness := open(t, dev.host, "/"), open(t, dev.host, "/")
	before := p.seesWell(3)
	p.click("button#pause")
	p.untilText("button#pause[aria-pressed=true]", "Paused")
	dev.fault("kill", 2)
	seesBroker2Dead(witness, before)
	dev.createTopic("later", "1:3")
	witness.seesRoles("later-0", "leader - isr")
	if s := p.sees("anything", func(screen) bool { return true }); len(s.Dead) > 0 || len(s.Rows) != 3 || s.says("moved") {
		t.Errorf("the paused page has changed: %+v", s)
	}
	p.click("button#pause")
	p.sees("what happened meanwhile", func(s screen) bool { return len(s.Dead) == 1 && len(s.Rows) == 4 && s.says("moved") })
}

func TestTimesAreInTheReadersZone(t *testing.T) {
	t.Parallel()
	dev := startDev(t)
	p := newTab(t, dev.host)
	call(p, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: "Asia/Kathmandu"})
	zone := time.FixedZone("", (5*60+45)*60)
	p.visit("/timeline")
	dev.createTopic("orders", "1:2") // its line comes by the script, the others came with the page
	p.sees("both kinds of line", func(s screen) bool { return s.says("orders-0") && len(s.Lines) > 1 })
	times := eval[[]struct {
		At          time.Time
		Text, Title string
	}](p, `[...document.querySelectorAll("#lines time")].map((e) => ({ At: e.dateTime, Text: e.textContent, Title: e.title }))`)
	if len(times) < 2 {
		t.Fatalf("the lines have the times %v", times)
	}
	for _, shown := range times {
		if !strings.HasSuffix(shown.Text, shown.At.In(zone).Format(time.TimeOnly)) ||
			!strings.Contains(shown.Title, shown.At.UTC().Format(time.DateTime)) || !strings.Contains(shown.Title, "UTC") {
			t.Errorf("%v is shown as %q with the title %q", shown.At, shown.Text, shown.Title)
		}
	}
}
