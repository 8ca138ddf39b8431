package browser

import (
	"fmt"
	"testing"
)

func TestPausedFollowerIsWatchedWithoutScrolling(t *testing.T) {
	t.Parallel()
	dev := startDev(t, "--lag-time", "8s")
	dev.createTopic("orders", "1:2:3")
	p := open(t, dev.host, "/")
	p.resize(laptopWidth, laptopHeight)
	p.startReplay()
	p.click("#invitation button") // which returns to now
	p.until(`document.querySelector("#broker-3 .end b")?.textContent > 0`)
	p.act("Pause broker 3")
	for i, moment := range []struct{ part, says string }{
		{"#health.warning", "to 1 partition wait for broker 3"},
		{"#broker-3 .timer", "of 8 s"},
		{"#broker-1 .batch", "Linger"},
		{"#broker-1 .batch", "Announced after the"},
	} {
		p.untilText(moment.part, moment.says)
		p.showsWholeDrawing()
		p.cutsNothingOff()
		p.screenshot(fmt.Sprint(i))
	}
	p.showsWhole("announced")
}

func TestEveryBrokerHasItsButtonsInTheDrawing(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ brokers, replicas int }{{1, 1}, {6, 6}, {10, 3}, {100, 3}} {
		t.Run(fmt.Sprint(c.brokers), func(t *testing.T) {
			dev := startDev(t, "--brokers", fmt.Sprint(c.brokers), "--topic", fmt.Sprint("orders:1:", c.replicas))
			p := open(t, dev.host, "/")
			p.until(`document.querySelectorAll("#drawing [id^=broker-]:has(.buttons)").length === %s`, c.brokers)
			p.showsWhole("well")
			last := eval[string](p, `[...document.querySelectorAll("[id^=broker-]")].at(-1).id.slice("broker-".length)`)
			if p.count("#brokers") > 0 {
				p.click("#broker-" + last + " > button")
				p.screenshot("tile")
			}
			p.act("Kill broker " + last)
			p.untilText("#broker-"+last, "down")
		})
	}
}
