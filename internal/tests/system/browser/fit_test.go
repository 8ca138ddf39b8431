package browser

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp/kb"
)

// The window of a laptop without the browser's own bars, and half of a large screen.
const laptopWidth, laptopHeight, halfWidth = 1440, 790, 960

// showsWholeDrawing checks that every box, watcher and state is in the window without scrolling.
func (p *tab) showsWholeDrawing() {
	p.t.Helper()
	p.inWindow("#says, #method, #drawing :is(.box, #watchers li, figure svg, .timer)")
}

// inWindow checks that all matching elements are in the window without scrolling.
func (p *tab) inWindow(selector string) {
	p.t.Helper()
	if missing := eval[[]string](p, `(scrollTo(0, 0), [...document.querySelectorAll(%s)])
		.filter((e) => !e.checkVisibility() || e.getBoundingClientRect().bottom > innerHeight)
		.map((e) => innerWidth + " px: " + e.textContent.trim().slice(0, 30) + " ends at " + e.getBoundingClientRect().bottom)`, selector); len(missing) > 0 {
		p.t.Errorf("folded or below the window's edge: %q", missing)
	}
}

// cutsNothingOff checks that the sentence, its method and the brokers' boxes have room for their text.
func (p *tab) cutsNothingOff() {
	p.t.Helper()
	if cut := eval[[]string](p, `[...document.querySelectorAll("#says, #method, .drawn-brokers :is(h3, .view, .watermark, .timer, .batch, .batch > p, .buttons)")]
		.filter((e) => e.scrollWidth > e.clientWidth + 1 || e.scrollHeight > e.clientHeight + 1 ||
			e.getBoundingClientRect().bottom > e.closest(".box, .told").getBoundingClientRect().bottom + 1)
		.map((e) => innerWidth + " px: " + e.textContent)`); len(cut) > 0 {
		p.t.Errorf("cut off: %q", cut)
	}
}

func TestWholeDrawingFitsOrdinaryScreens(t *testing.T) {
	t.Parallel()
	_, p := openReassignment(t)
	p.stepTo("will announce") // the leader has both clocks
	const scrollbar = 17      // which this browser does not draw
	for _, width := range []int64{halfWidth - scrollbar, halfWidth, 1200, laptopWidth} {
		p.resize(width, laptopHeight)
		p.fits()
		p.showsWholeDrawing()
		p.cutsNothingOff()
		p.screenshot(fmt.Sprint(width))
	}
	p.resize(halfWidth, laptopHeight)
	for !p.step(kb.ArrowRight).Last {
		p.cutsNothingOff()
	}
}

func TestPastWarningsLeaveTheDrawingInPlace(t *testing.T) {
	t.Parallel()
	dev := startDev(t)
	dev.createTopic("orders", "2")
	dev.fault("kill", 2)
	dev.fault("start", 2)
	for _, typo := range []string{"order", "odrers", "oders"} {
		dev.write("/admin/delete_topics/"+typo, "")
	}
	p := open(t, dev.host, "/")
	p.resize(laptopWidth, laptopHeight)
	p.untilText("#refused", "oders")
	p.untilText("#losses", "has a leader again")
	p.untilText("#health", "in sync")
	p.showsWholeDrawing()
}

// A follower falls behind only while a producer runs, so that is when the whole drawing matters.
func TestProducerLeavesTheDrawingInPlace(t *testing.T) {
	t.Parallel()
	dev := startDev(t, "--topic", "orders:1:3")
	p := newTab(t, dev.host)
	p.startLoad("orders")
	p.untilText("#present", "A producer writes")
	for _, width := range []int64{halfWidth, laptopWidth} {
		p.resize(width, laptopHeight)
		p.showsWholeDrawing()
	}
}

func TestReplayMovesWheneverItsButtonSaysStop(t *testing.T) {
	t.Parallel()
	dev := startDev(t, "--topic", "orders:1:3")
	p := newTab(t, dev.host)
	p.prefers("light", "no-preference")
	p.resize(laptopWidth, 190) // the drawing begins near the lower edge
	p.visit("/")
	p.click("#pause")
	p.click("#replay-start")
	p.untilText("#replay-play", "Stop")
	p.until(`document.getElementById("replay-number")?.textContent > 1`)
}
