package browser

import (
	"fmt"
	"testing"
)

// The window of a small phone, without the browser's own bars.
const phoneWidth, phoneHeight = 390, 664

// playTo begins a story and presses Next until the given step, counted from 1, is over.
func (p *tab) playTo(story string, last int) {
	p.t.Helper()
	p.click(script("#stories button[value=%s]", story))
	for step := 1; ; step++ {
		p.untilText("#guide", fmt.Sprintf("step %d of", step))
		p.until(`document.querySelector("#sight.good")`)
		if step == last {
			return
		}
		p.click("#next")
	}
}

// arrowsAreInSight checks that the window shows all wires or lanes, and the step's title.
func (p *tab) arrowsAreInSight() {
	p.t.Helper()
	if hidden := eval[[]string](p, `[...document.querySelectorAll("#stage-title, .wire, .lanes")].map((e) => [e, e.getBoundingClientRect()])
		.filter(([, box]) => box.top < 0 || box.bottom > innerHeight).map(([e, box]) => e.tagName + " from " + box.top + " to " + box.bottom)`); len(hidden) > 0 {
		p.t.Errorf("%s: outside the window: %q", p.text("#guide h1"), hidden)
	}
}

func TestPhoneShowsTheArrowsAfterNext(t *testing.T) {
	t.Parallel()
	p := open(t, startDev(t).host, "/stories")
	p.resize(phoneWidth, phoneHeight)
	p.playTo("leader-dies", 3)
	p.untilText("#hops", "LeaderAndIsr")
	p.arrowsAreInSight()
}

// The two steps have different leaders, and neither is in the first column, since stories spare the controller, broker 1.
func TestISRWriteStartsAtItsBroker(t *testing.T) {
	t.Parallel()
	dev := startDev(t)
	p := open(t, dev.host, "/stories")
	for _, tc := range []struct {
		story string
		step  int
	}{{"lagging-follower", 3}, {"leader-dies", 4}} {
		p.resize(1200, 800)
		p.playTo(tc.story, tc.step)
		p.untilText(".bypass", "writes")
		writer := eval[string](p, `document.querySelector(".bypass p").innerText.match(/broker (\d+)/)[1]`)
		for _, width := range []int64{1200, phoneWidth} {
			p.resize(width, 800)
			if fault := eval[string](p, `((wire, broker, controller) => {
				const x = (wire.left + wire.right) / 2;
				if (x < broker.left || x > broker.right || Math.abs(wire.bottom - broker.top) > 10) return "starts at another place";
				return x > controller.left && x < controller.right ? "runs through the controller" : "";
			})(...[".bypass .track", %s, ".elected .box"].map((s) => document.querySelector(s).getBoundingClientRect()))`, "#broker-"+writer); fault != "" {
				t.Errorf("at %d px, the arrow of broker %s %s", width, writer, fault)
			}
			p.screenshot(fmt.Sprint(writer, "-", width))
		}
		p.click(`#turn button:last-of-type`)
		p.until(`document.getElementById("stories")`)
	}
}
