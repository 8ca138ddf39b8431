package browser

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// saysInOrder checks the order in which the text of an element has some phrases.
func (p *tab) saysInOrder(selector string, phrases ...string) {
	p.t.Helper()
	text := eval[string](p, `document.querySelector(%s).textContent`, selector)
	rest := text
	for _, phrase := range phrases {
		var found bool
		if _, rest, found = strings.Cut(rest, phrase); !found {
			p.t.Fatalf("%s lacks the order %q: %s", selector, phrases, text)
		}
	}
}

func TestLossIsReplayedAfterItsElection(t *testing.T) {
	t.Parallel()
	dev := startDev(t, "--topic", "orders:3:3") // whose partitions come first, and have an election too
	p := open(t, dev.host, "/stories")
	p.click(`#stories button[value="lost-records"]`)
	for step := 1; step <= 3; step++ {
		if step > 1 {
			p.click("#next")
		}
		p.untilText("#guide", fmt.Sprintf("step %d of", step))
		p.until(`document.querySelector("#sight.good")`)
	}
	const loss = "acknowledged records lost"
	partition := eval[string](p, `document.getElementById("replay").dataset.follows`)
	showsCauseFirst := func() {
		p.untilStep("OfflinePartition")
		p.untilStep(loss)
		p.saysInOrder("#replay-steps", "/brokers/ids", "OfflinePartition", "LeaderAndIsr", loss)
	}
	showsCauseFirst()

	p.visit("/timeline?partition=" + partition)
	p.saysInOrder("#lines", loss, "left the cluster") // newest first
	p.replayLine("left the cluster")
	p.draws(".past", partition)
	showsCauseFirst()

	p.visit("/timeline?kind=error")
	p.replayLine(loss)
	p.draws(".past", partition)
	showsCauseFirst()
}

func TestPartitionShowsThatItWasStartedEmpty(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "events.jsonl")
	dev := startDev(t, "--event-log", file)
	dev.createTopic("orders", "2")
	p := open(t, dev.host, "/")
	p.seesWell(1)
	dev.fault("kill", 2)
	p.visit("/partition/orders-0")
	p.untilText("#because", "It has none")
	for _, args := range [][]string{ // the remedy of doctor
		{"set", "/brokers/topics/orders", `{"version":1,"partitions":{"0":[3]}}`},
		{"set", "/brokers/topics/orders/partitions/0/state", `{"controller_epoch":1,"leader":-1,"version":1,"leader_epoch":1,"isr":[3]}`},
		{"delete", "/controller"},
	} {
		run(t, program, append([]string{"zk", "--yes", "--force", "--zookeeper", dev.zooKeeper}, args...)...)
	}
	showsRewrite := func(p *tab) {
		const rewrite = "[2] → [3] and ISR [2] → [3] were written by hand, so records may be lost"
		p.untilText("#outages", "Broker 3 became the leader, from the ISR that was written by hand")
		p.untilText("#outages", rewrite)
		p.untilText("#history td", rewrite)
	}
	p.resize(laptopWidth, 1300)
	showsRewrite(p)
	p.screenshot("live")
	p.watch.excuse("net::ERR_")
	dev.stop()
	showsRewrite(open(t, startDashboard(t, "--event-log", file).host, "/partition/orders-0"))
}
