package browser

import (
	"context"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// showsWhole checks the present step in three windows and both schemes, and keeps a picture of each.
func (p *tab) showsWhole(name string) {
	p.t.Helper()
	for _, window := range [][2]int64{{phoneWidth, 1100}, {halfWidth, laptopHeight}, {laptopWidth, laptopHeight}} {
		p.resize(window[0], window[1])
		p.fits()
		p.cutsNothingOff()
		if window[0] == phoneWidth {
			eval[any](p, `document.getElementById("replay").scrollIntoView()`)
		} else {
			p.showsWholeDrawing()
		}
		for _, scheme := range []string{"dark", "light"} {
			p.scheme(scheme)
			p.screenshot(fmt.Sprint(name, "-", window[0], "-", scheme))
		}
	}
}

func TestDrawingTellsWhyAFollowerLeavesAndReturns(t *testing.T) {
	t.Parallel()
	for _, profile := range []string{"2.6", "3.9"} {
		t.Run(profile, func(t *testing.T) {
			t.Parallel()
			dev := startDev(t, "--profile", profile, "--lag-time", "3s")
			dev.createTopic("orders", "1:2:3")
			client := dev.client()
			dev.produce(client, orders(1, 1000)...)
			dev.fault("pause", 3)
			dev.produce(client, orders(1001, 1001)...) // it returns once broker 3 has left the ISR

			p := open(t, dev.host, "/")
			p.untilStep("moves from 1000 to 1001")
			p.stepTo("longer than replica.lag.time.max.ms (3 s). The high watermark waits at 1000 of 1001, which holds up 1 write with acks=all")
			p.untilText("#method", "Partition.getOutOfSyncReplicas")
			p.untilText("#drawn-1 .watermark", "1 write waits")
			p.untilText("#drawn-3 .timer", "over 3 s")
			p.seesLogs("1001 at 1000", "1001 at 1000", "1000 at 1000")
			p.showsWhole("lags")
			p.stepTo("without broker 3")
			p.showsWhole("proposes")
			p.stepTo("so the leader answers 1 write")
			p.seesLogs("1001 at 1001", "1001 at 1001", "1000 at 1001")
			p.showsWhole("moves")

			dev.fault("resume", 3)
			p = open(t, dev.host, "/")
			p.untilStep("Broker 3 has caught up")
			p.stepTo("Broker 3 fetches from offset 1001")
			p.seesLogs("1001 at 1001", "1001 at 1001", "1001 at 1001")
			p.showsWhole("returns")
			p.stepTo("has caught up")
			p.showsWhole("expands")
		})
	}
}

// seesLogs checks the bars of the brokers 1 to 3, each as its end and the high watermark. The tick must be drawn
// before, on or behind the bar's end as those two say.
func (p *tab) seesLogs(want ...string) {
	p.t.Helper()
	p.until(`((watermark) => [...document.querySelectorAll("#drawing .log")].map((log) => {
		const end = Number(log.querySelector(".end b").textContent);
		const [bar, tick] = [log.querySelector("rect + rect").width, log.querySelector("line").x1].map((length) => length.baseVal.value);
		return Math.sign(bar - tick) === Math.sign(end - watermark) ? end + " at " + watermark : "misdrawn";
	}).join())(Number(document.querySelector("#drawing .watermark b").textContent)) === %s.join()`, want)
}

func TestSixBrokersHaveRoomForTheirBars(t *testing.T) {
	t.Parallel()
	dev := startDev(t, "--brokers", "6", "--lag-time", "1s")
	dev.createTopic("orders", "1:2:3")
	dev.fault("pause", 3)
	dev.produce(dev.client(), orders(1, 1)...)
	p := open(t, dev.host, "/")
	p.untilStep("moves from 0 to 1")
	for i, phrase := range []string{"last caught up", "without broker", "writes the ISR"} {
		p.stepTo(phrase)
		for _, width := range []int64{halfWidth, laptopWidth} {
			p.resize(width, 1000)
			p.cutsNothingOff()
			p.screenshot(fmt.Sprint(i, "-", width))
		}
	}
}

func TestDrawingTellsWhyAReplacedLeadersWritesWait(t *testing.T) {
	t.Parallel()
	dev := startDev(t, "--lag-time", "2s")
	dev.createTopic("orders", "2:3:1")
	onlyBroker2 := func(ctx context.Context, network, _ string) (net.Conn, error) { // the others would name the new leader
		return new(net.Dialer).DialContext(ctx, network, strings.Split(dev.brokers, ",")[1])
	}
	client := dev.client(kgo.Dialer(onlyBroker2))
	dev.produce(client, orders(1, 30)...)
	dev.fault("cut-zookeeper", 2)
	p := open(t, dev.host, "/")
	p.untilStep("broker 3 is elected")
	p.until(`document.querySelector("#map tr[data-key=orders-0] td:last-child .leader")`)
	client.Produce(t.Context(), orders(31, 31)[0], nil)
	p.untilStep("keeps the ISR [2,3,1]")
	p.stepTo("longer than replica.lag.time.max.ms")
	p.showsWhole("lags")
	p.stepTo("The old leader, broker 2, proposes the ISR [2]")
	p.stepTo("keeps the ISR [2,3,1]. The high watermark waits at 30 of 31, which holds up 1 write")
	p.seesLogs("30 at 30", "31 at 30", "30 at 30")
	p.untilText("#drawn-3 .log", "Last seen")
	p.showsWhole("waits")
}
