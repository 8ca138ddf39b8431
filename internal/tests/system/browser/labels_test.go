package browser

import (
	"fmt"
	"testing"
)

// showsUncovered checks that both ends of an element can be seen, and that it has a text.
func (p *tab) showsUncovered(selector, text string) {
	p.t.Helper()
	if got := eval[string](p, `((e) => {
		if (!e?.checkVisibility()) return "hidden";
		e.scrollIntoView({ block: "center" });
		const box = e.getBoundingClientRect();
		return [box.left + 2, box.right - 2].every((x) => e.contains(document.elementFromPoint(x, box.y + box.height / 2))) ? e.innerText.trim() : "cut off";
	})(document.querySelector(%s))`, selector); got != text {
		p.t.Errorf("at %d px, %s is %q, want %q", eval[int](p, `innerWidth`), selector, got, text)
	}
}

func TestControllersBoxHasItsTagAtEveryWidth(t *testing.T) {
	t.Parallel()
	for _, replicas := range []int{3, 4, 5, 6} {
		t.Run(fmt.Sprint(replicas), func(t *testing.T) {
			dev := startDev(t, "--brokers", fmt.Sprint(replicas), "--topic", fmt.Sprint("orders:1:", replicas))
			p := open(t, dev.host, "/")
			p.seesWell(1)
			for _, width := range []int64{phoneWidth, halfWidth, 1280} {
				p.resize(width, laptopHeight)
				p.showsUncovered("#broker-1 h3 .tag", "controller")
				p.screenshot(fmt.Sprint(width))
			}
			p.cutsNothingOff()
		})
	}
}

func TestFollowShowsTheNumberAfterALongTopicName(t *testing.T) {
	t.Parallel()
	const topic = "com.example.warehouse.inventory.adjustments.v2"
	for control, partitions := range map[string]int{"select": 13, "input": 130} {
		t.Run(control, func(t *testing.T) {
			dev := startDev(t, "--topic", fmt.Sprintf("%s:%d:2", topic, partitions))
			p := open(t, dev.host, "/?follow="+topic+"-12")
			p.until(`document.querySelector(%s)`, "#replay-follow "+control+"[aria-label]")
			for _, mode := range []string{"now", "past"} {
				for _, width := range []int64{phoneWidth, 1280} {
					p.resize(width, laptopHeight)
					p.showsUncovered("#replay-follow b", "12")
					p.until(`((form) => form.scrollWidth <= form.clientWidth)(document.getElementById("replay-follow"))`)
					p.showsUncovered(".modes > :last-child", "Replay")
					p.fits()
					p.screenshot(fmt.Sprint(mode, width))
				}
				p.startReplay()
			}
		})
	}
}
