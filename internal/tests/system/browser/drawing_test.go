package browser

import (
	"fmt"
	"slices"
	"testing"

	"github.com/chromedp/chromedp/kb"
)

// openReassignment shows the first page after a whole reassignment, from its first step.
func openReassignment(t *testing.T) (*server, *tab) {
	dev := startDev(t)
	dev.createTopic("orders", "1:2,2:3")
	p := open(t, dev.host, "/")
	dev.write("/admin/reassign_partitions", moveOrders)
	p.untilStep("deletes the announcement")
	p.startReplay()
	return dev, p
}

// stepsBackAlike checks that each picture of a walk is the same on the way back.
func (p *tab) stepsBackAlike(walk []picture) {
	p.t.Helper()
	for _, want := range slices.Backward(walk[:len(walk)-1]) {
		if got := p.step(kb.ArrowLeft); got.HTML != want.HTML || got.Says != want.Says {
			p.t.Errorf("step %d was\n%s\n%s\nand on the way back it is\n%s\n%s", want.Number, want.Says, want.HTML, got.Says, got.HTML)
		}
	}
}

func TestBoxesStayAndWiresMeetInEveryStep(t *testing.T) {
	t.Parallel()
	_, p := openReassignment(t)
	const places = `[...document.querySelectorAll("#drawing .box, .state > rect, #watchers li")].map((e) => JSON.stringify(e.getBoundingClientRect())).join()`
	first, walk := eval[string](p, places), []picture{p.picture()}
	for !walk[len(walk)-1].Last {
		walk = append(walk, p.step(kb.ArrowRight))
		now := walk[len(walk)-1]
		if eval[string](p, places) != first {
			t.Errorf("a box has moved in step %d", now.Number)
		}
		if fault := eval[string](p, `((row, wire) => {
			if (!row) return "";
			const [ends, box] = [[0, wire.getTotalLength()].map((at) => wire.getPointAtLength(at).matrixTransform(wire.getScreenCTM())), row.getBoundingClientRect()];
			return ends.some((end) => Math.abs(end.y - box.top - box.height / 2) < 3 && end.x < box.right + 20) ? "" : row.dataset.path;
		})(document.querySelector(".zk li.lit"), document.querySelector(".wires > path.lit"))`); fault != "" {
			t.Errorf("in step %d, the wire misses %s", now.Number, fault)
		}
		p.screenshot(fmt.Sprint(now.Number))
	}
	p.stepsBackAlike(walk)
}

func TestPhoneOpensWhatTheStepUses(t *testing.T) {
	t.Parallel()
	_, p := openReassignment(t)
	p.resize(phoneWidth, phoneHeight)
	for _, want := range []struct{ says, shown string }{
		{"to NewReplica", "replica-machine"}, {"has caught up", ""}, {"is elected", "partition-machine"}, {"so it announces", ""},
	} {
		p.stepTo(want.says)
		if got := eval[string](p, `[...document.querySelectorAll("#controller figure")].filter((e) => e.querySelector("svg").checkVisibility()).map((e) => e.id).join()`); got != want.shown {
			t.Errorf("at %q the phone shows the machines %q, want %q", want.says, got, want.shown)
		}
		p.fits()
		eval[any](p, `document.querySelector(".zk").scrollIntoView({ block: "end" })`)
		p.until(`document.getElementById("says").getBoundingClientRect().top >= 0`) // the sentence stays in sight
		p.screenshot(want.says)
	}
}

func TestOnlyTheReadersOwnKillOrStartPlays(t *testing.T) {
	t.Parallel()
	dev := startDev(t)
	dev.createTopic("orders", "1:2:3")
	p := open(t, dev.host, "/")
	p.prefers("light", "no-preference")
	dev.fault("kill", 3)
	p.untilText(".now #broker-3", "Start")
	p.act("Pause broker 2")
	p.untilText(".now #broker-2", "Resume")
	p.act("Resume broker 2")
	p.untilText(".now #broker-2", "Pause")

	p.act("Start broker 3")
	p.untilText(".past #says", "Broker 3 started")
	p.untilText("#replay-play", "Stop")
	if p.count("#drawing .buttons") > 0 {
		t.Error("the past has buttons that act")
	}
	p.press(kb.Escape)
	p.untilText(".now #broker-3", "in sync")

	p.act("Kill broker 2")
	p.untilText(".past #says", "Broker 2 killed")
	p.untilText(".past #says", "The watcher on /brokers/ids fires")
	p.untilText(".now #broker-2", "Start") // it returns by itself
}

func TestArrowKeysStartTheReplayAndTheSwitchEndsIt(t *testing.T) {
	t.Parallel()
	dev := startDev(t)
	dev.createTopic("orders", "2:3")
	p := open(t, dev.host, "/")
	dev.fault("kill", 2)
	p.untilStep("broker 2 left")
	p.untilText("[aria-current]#replay-now", "Now")
	p.press(kb.ArrowRight)
	p.untilText(".past #says", "Broker 2 killed")
	p.untilText("#replay-play", "Play")
	p.hears(spoken{"region", "ZooKeeper"}, spoken{"image", "Replica state machine"}, spoken{"link", "Forward"}, spoken{"combobox", "Partition to follow"})

	dev.fault("start", 2) // no change takes the reader out of a step
	p.untilStep("broker 2 joined")
	p.untilText(".past #says", "Broker 2 killed")
	p.click("#replay-now")
	p.untilText(".now #broker-2", "in sync")
	p.press(kb.ArrowLeft)
	p.until(`document.querySelector(".past #replay-back[href]")`)
	p.press(kb.Escape)
	p.click("#replay-start")
	p.untilText(".past #says", "Broker 2 started")
}

func TestEachStepHasAnAddress(t *testing.T) {
	t.Parallel()
	dev := startDev(t)
	dev.createTopic("orders", "1:2,2:3")
	dev.fault("kill", 2)
	p := open(t, dev.host, "/")
	p.untilStep("orders-1 goes from OnlinePartition to OfflinePartition")
	p.stepTo("watcher on /brokers/ids")
	p.click("#hand a")
	p.untilText("h1", "Broker 2 left")
	p.untilText("#replay-play", "Play")
	eval[any](p, `((menu) => { menu.value = "orders-0"; menu.dispatchEvent(new Event("change", { bubbles: true })); })(document.querySelector("#replay select"))`)
	p.untilStep("removes it from the ISR")
	want := p.stepTo("removes it from the ISR")
	address := eval[string](p, "location.pathname + location.search")

	plain := openUnscripted(t, dev.host, address)
	if got := plain.picture(); got.HTML != want.HTML {
		t.Errorf("without scripts, %s says %q, want %q", address, got.Says, want.Says)
	}
	plain.click("#replay-next")
	plain.untilText("#says", "The controller sends")
	plain.click("#replay-steps summary")
	plain.untilText("#replay-steps", "The watcher on /brokers/ids fires")
}
