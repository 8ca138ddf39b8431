package browser

import (
	"fmt"
	"slices"
	"testing"
)

// onFirstScreen checks that the first matching element is whole within the window, uncovered, without scrolling.
func (p *tab) onFirstScreen(selector string) {
	p.t.Helper()
	p.until(`((e, box = e.getBoundingClientRect()) => scrollY === 0 && box.height > 0 && box.top >= 0 && box.bottom <= innerHeight &&
		box.left >= 0 && box.right <= innerWidth && e.contains(document.elementFromPoint(box.x + 5, box.y + box.height / 2)))(document.querySelector(%s))`, selector)
}

func TestFirstScreenSaysWhichBrokerToStart(t *testing.T) {
	args := []string{"--brokers", "30", "--topic", "orders:500:3"}
	for n := range 9 {
		args = append(args, "--topic", fmt.Sprintf("other%d:500:3", n))
	}
	dev := startDev(t, args...)
	p := newTab(t, dev.host)
	p.resize(1440, 900)
	p.visit("/topic/orders?order=name")
	before := p.sees("orders-0 in sync", func(s screen) bool { return len(s.row("orders-0").with("isr")) == 2 }).row("orders-0")
	replicas := slices.Sorted(slices.Values(append(before.with("isr"), before.with("leader")...)))
	last := replicas[1] // so that neither the lowest nor the highest id is right by chance
	p.visit("/partition/orders-0")
	for i, id := range []int{replicas[0], replicas[2]} {
		dev.fault("kill", id)
		// A controller that saw two deaths at once could keep either broker in the ISR.
		p.until(`document.getElementById("facts")?.textContent.match(/ISR \[(.*?)\]/)?.[1].split(",").length === %s`, 2-i)
	}
	dev.fault("kill", last)

	// The pages of dev itself have no advice.
	ofDev := p
	p = newTab(t, startDashboard(t, "--zookeeper", dev.zooKeeper).host)
	p.resize(1440, 900)
	remedy := fmt.Sprintf("If broker %d can come back with its disks", last)
	p.visit("/")
	p.untilText("#findings li:first-child .remedy", remedy)
	p.onFirstScreen("#findings li:first-child")
	p.untilText("#last-in-sync", fmt.Sprint("broker ", last))
	p.onFirstScreen("#last-in-sync")
	p.untilText(fmt.Sprintf("#broker-%d [data-last]", last), "last in sync")
	if n := p.count("[id^=broker-]:has([data-last])"); n != 1 {
		t.Errorf("%d brokers are marked as the last in sync", n)
	}
	p.screenshot("cluster")
	p.hears(spoken{"heading", "What to do"}, spoken{"StaticText", "last in sync for"})
	p.resize(400, 800)
	p.fits()

	p.resize(1440, 900)
	p.until(`document.querySelector('#dense [data-key="orders"] img').naturalWidth > 0 || document.getElementById("dense").scrollIntoView()`)
	eval[any](p, `((e, box = e.getBoundingClientRect()) => void e.dispatchEvent(new MouseEvent("click", { bubbles: true, clientX: box.x + 2, clientY: box.y + 2 })))(
		document.querySelector('#dense [data-key="orders"] img'))`)
	p.untilText("h1", "orders-0 has no leader")
	p.untilText("#findings .remedy", remedy)
	p.onFirstScreen("#findings li")

	p = ofDev
	p.visit(fmt.Sprint("/partitions?broker=", last))
	p.act(fmt.Sprint("Start broker ", last))
	p.visit("/partition/orders-0")
	p.untilText("h1", fmt.Sprint("is led by broker ", last))
}
