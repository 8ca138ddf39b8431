package browser

import (
	"testing"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp/kb"
	"github.com/twmb/franz-go/pkg/kgo"
)

// address returns that of the page, without the origin.
func (p *tab) address() string {
	p.t.Helper()
	return eval[string](p, `location.pathname + location.search`)
}

// startLoss returns a cluster in which the death of broker 2 has cost orders-1 a record. orders-0 has got a new
// leader too, and pay-0, which the page drew until then, has no part in it.
func startLoss(t *testing.T) (*server, *tab) {
	t.Helper()
	dev := startDev(t, "--lag-time", "10m")
	dev.createTopic("orders", "2:1,2:3")
	dev.createTopic("pay", "1")
	p := open(t, dev.host, "/")
	p.seesWell(3)
	dev.fault("pause", 3)
	dev.produce(dev.client(kgo.RequiredAcks(kgo.LeaderAck()), kgo.DisableIdempotentWrite()), &kgo.Record{Partition: 1})
	dev.fault("kill", 2)
	p.untilText("#lost", "orders-1")
	return dev, p
}

func TestDrawingGoesToThePartitionThatLostRecords(t *testing.T) {
	t.Parallel()
	_, p := startLoss(t)
	p.visit("/") // an open page may draw the election before the broker has reported the loss
	if got := p.text("#replay .zk h4"); got != "Znodes of orders-1" {
		t.Errorf("the drawing has the %s", got)
	}
}

func TestEscapeKeepsThePartitionThatLostRecords(t *testing.T) {
	t.Parallel()
	dev, p := startLoss(t)
	dev.createTopic("later", "1") // which the first page would draw by itself
	p.draws(".now", "later-0")
	p.click("#lost .since")
	p.draws(".past", "orders-1")
	p.until(`document.readyState === "complete"`)
	p.press(kb.Escape)
	p.until(`document.querySelector("#replay.now")`)
	if got := p.text("#replay .zk h4"); got != "Znodes of orders-1" {
		t.Errorf("after Esc, the drawing has the %s", got)
	}
}

func TestBreadcrumbKeepsTheTimelinesFilters(t *testing.T) {
	t.Parallel()
	_, p := startFailover(t)
	const filters = `[...new FormData(document.getElementById("timeline-filter"))].join(" ")`
	p.visit("/timeline?topic=orders&partition=1&broker=2&kind=all&until=2999-01-05T03:12&zone=60")
	want := eval[string](p, filters)
	p.replayLine("Broker 2 left")
	p.step(kb.ArrowRight)
	p.visit(p.address()) // each step has an address of its own
	p.click(".crumbs a")
	p.untilText("#lines", "Broker 2 left")
	if got := eval[string](p, filters); got != want {
		t.Errorf("the filters are %q, want %q", got, want)
	}
}

func TestUntilIsTheSameMomentInEveryZone(t *testing.T) {
	t.Parallel()
	dev := startDev(t)
	openIn := func(zone, path string) *tab {
		p := newTab(t, dev.host)
		call(p, emulation.SetTimezoneOverride, emulation.SetTimezoneOverrideParams{TimezoneID: zone})
		p.visit(path)
		return p
	}
	wantUntil := func(p *tab, want string) {
		t.Helper()
		if got := eval[string](p, `document.querySelector("[name=until]").value`); got != want {
			t.Errorf("at %s, Until is %s, want %s", p.address(), got, want)
		}
	}
	sender := openIn("Asia/Kathmandu", "/timeline")
	eval[any](sender, `((e) => { e.value = "2026-07-05T03:12"; e.dispatchEvent(new Event("input", { bubbles: true })); })(document.querySelector("[name=until]"))`)
	sender.untilText("#no-lines", "No event matches")
	wantUntil(sender, "2026-07-05T03:12")
	wantUntil(openUnscripted(t, dev.host, sender.address()), "2026-07-04T21:27") // its label says UTC

	receiver := openIn("America/New_York", sender.address())
	wantUntil(receiver, "2026-07-04T17:27")
	receiver.fill("[name=broker]", "1")
	receiver.until(`location.search.includes("broker=1")`)
	wantUntil(receiver, "2026-07-04T17:27")
	sender.visit(receiver.address())
	wantUntil(sender, "2026-07-05T03:12")
}
