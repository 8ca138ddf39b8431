package browser

import (
	"testing"

	"github.com/chromedp/chromedp/kb"
)

// draws waits until the drawing is of a partition, in the present (".now") or in a replay (".past").
func (p *tab) draws(mode, partition string) {
	p.t.Helper()
	p.untilText("#replay"+mode+" .zk h4", "Znodes of "+partition)
}

// replayLine opens the replay of the newest line of the timeline that has a phrase.
func (p *tab) replayLine(phrase string) {
	p.t.Helper()
	p.untilText("#lines summary", phrase)
	key := eval[string](p, `[...document.querySelectorAll("#lines > li")].find((e) => e.innerText.includes(%s)).dataset.key`, phrase)
	line := script("#lines > [data-key=%s]", key)
	p.click(line + " summary")
	p.click(line + ` a[href$="#replay"]`)
	p.until(`document.querySelector("#replay.past") && document.readyState === "complete"`)
}

// followNext chooses the next partition under Follow, which keeps the focus.
func (p *tab) followNext() {
	p.t.Helper()
	eval[any](p, `document.querySelector("#replay-follow select").focus()`)
	p.press(kb.ArrowDown)
}

// startFailover returns a cluster in which broker 2 has died. Only orders-0 has got a new leader.
func startFailover(t *testing.T) (*server, *tab) {
	t.Helper()
	dev := startDev(t)
	dev.createTopic("orders", "2:1,1:2")
	dev.createTopic("pay", "3:2")
	p := open(t, dev.host, "/")
	p.seesWell(3)
	dev.fault("kill", 2)
	p.seesRoles("orders-0", "leader down -")
	return dev, p
}

func TestReplayDrawsThePartitionThatItWasOpenedFor(t *testing.T) {
	t.Parallel()
	_, p := startFailover(t)
	for query, partition := range map[string]string{"partition=orders-1": "orders-1", "topic=pay": "pay-0", "broker=3": "pay-0", "": "orders-0"} {
		p.visit("/timeline?" + query)
		p.replayLine("Broker 2 left")
		p.draws(".past", partition)
	}
	p.visit("/partition/orders-1")
	p.click("#history [data-row]")
	p.draws(".past", "orders-1")
}

func TestEscapeLeavesAReplayFromTheTimeline(t *testing.T) {
	t.Parallel()
	_, p := startFailover(t)
	p.visit("/timeline?partition=orders-1")
	p.replayLine("Broker 2 left")
	p.press(kb.Escape)
	p.draws(".now", "orders-1")

	p.visit("/timeline")
	p.replayLine("Broker 2 left")
	p.followNext()
	p.press(kb.Escape)
	p.draws(".now", "orders-1")
}

func TestPresentKeepsThePartitionChosenInAReplay(t *testing.T) {
	t.Parallel()
	_, p := startFailover(t)
	p.draws(".now", "pay-0") // it stays, since its ISR has shrunk
	p.visit("/")
	p.draws(".now", "orders-0")
	p.startReplay()
	p.followNext()
	p.draws(".past", "orders-1")
	p.click("#replay-now")
	p.draws(".now", "orders-1")
	p.visit(eval[string](p, `location.pathname + location.search`))
	p.draws(".now", "orders-1")

	p.startReplay()
	p.followNext()
	p.press(kb.Escape)
	p.draws(".now", "pay-0")
}
