package browser

import (
	"testing"
)

func TestBoxesShowWholeAddresses(t *testing.T) {
	t.Parallel()
	for _, brokers := range []string{"3", "5"} {
		t.Run(brokers, func(t *testing.T) {
			t.Parallel()
			p := open(t, startDev(t, "--brokers", brokers, "--topic", "orders:1:3").host, "/")
			p.resize(1280, 800)
			p.untilText(".own .address", "127.0.0.1:")
			for _, width := range []int64{halfWidth, 1200, laptopWidth, 1280} {
				p.resize(width, 800)
				p.hasRoomFor(".own .address, .drawn-brokers h3")
			}
		})
	}
}

func TestStoryCutsNoBrokersHeading(t *testing.T) {
	t.Parallel()
	p := open(t, startDev(t).host, "/stories")
	for _, name := range []string{"leader-dies", "lost-records"} {
		p.beginStory(name)
		p.until(`document.querySelector(".drawn-brokers h3 .tag")`)
		p.hasRoomFor(".drawn-brokers h3")
		p.screenshot(name)
		p.click("#leave")
		p.until(`document.getElementById("stories")`) // Chromium may never answer a screenshot during a navigation
	}
}

// hasRoomFor checks that the matching elements have room for their text.
func (p *tab) hasRoomFor(selector string) {
	p.t.Helper()
	if cut := eval[[]string](p, `[...document.querySelectorAll(%s)]
		.filter((e) => e.scrollWidth > e.clientWidth || e.scrollHeight > e.clientHeight + 1)
		.map((e) => innerWidth + " px: " + e.textContent)`, selector); len(cut) > 0 {
		p.t.Errorf("cut off: %q", cut)
	}
}
