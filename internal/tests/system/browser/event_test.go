package browser

import (
	"fmt"
	"testing"
)

func TestAnEventsPageShowsBothStateMachinesInEveryWindow(t *testing.T) {
	t.Parallel()
	dev := startDev(t, "--topic", "orders:3:2", "--topic", "wide:9:1")
	p := newTab(t, dev.host)
	dev.fault("kill", 2)
	p.visit("/timeline?topic=orders")
	p.untilText("#lines", "Broker 2 left")
	pages := eval[[]string](p, `[...document.querySelectorAll('#lines a[href^="/timeline/"]')].map((a) => a.getAttribute("href"))`)
	for name, page := range map[string]struct{ path, says string }{
		"kill":     {pages[0], "OnlinePartition → OfflinePartition → OnlinePartition"},
		"creation": {pages[len(pages)-1], "NonExistentReplica → NewReplica → OnlineReplica"},
	} {
		p.visit(page.path)
		p.untilText("#states", page.says)
		for _, width := range []int64{400, 1280} {
			p.resize(width, 1000)
			p.fits()
			p.until(`[...document.querySelectorAll(".scroll")].every((table) => table.scrollWidth <= table.clientWidth)`)
			p.screenshot(fmt.Sprint(name, "-", width))
		}
	}
}
