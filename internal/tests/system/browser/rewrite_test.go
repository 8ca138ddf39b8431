package browser

import (
	"path/filepath"
	"strings"
	"testing"
)

// Broker 2 is the last in sync of both partitions. Broker 3 is put into the ISR of orders-1, and orders-0 waits for broker 2.
func TestElectionFromAnISRWrittenByHand(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "events.jsonl")
	dev := startDev(t, "--event-log", file)
	dev.createTopic("orders", "2:3,2:3")
	watcher := startDashboard(t, "--zookeeper", dev.zooKeeper)
	p, inferred := open(t, dev.host, "/timeline"), open(t, watcher.host, "/timeline")
	inferred.untilText("#lines", "Began to watch")
	await := func(phrase string) {
		p.untilText("#lines", phrase)
		inferred.untilText("#lines", phrase)
	}
	zk := func(args ...string) {
		run(t, program, append([]string{"zk", "--yes", "--force", "--zookeeper", dev.zooKeeper}, args...)...)
	}
	dev.fault("kill", 3)
	await("2 ISRs shrank")
	dev.fault("kill", 2)
	await("2 partitions have no leader")
	dev.fault("start", 3)
	p.untilText("#lines > :first-child", "Broker 3 joined the cluster") // or that event would elect it
	zk("set", "/brokers/topics/orders/partitions/1/state", `{"controller_epoch":1,"leader":-1,"version":1,"leader_epoch":2,"isr":[3]}`)
	inferred.untilText("#lines", "1 ISR was replaced by hand")
	zk("delete", "/controller")
	await("leader none → 3")
	dev.fault("start", 2)
	await("leader none → 2")

	warns := func(p *tab, source string) {
		const line = "1 leader was elected from an ISR that was written by hand"
		p.visit("/timeline?partition=orders-0")
		p.untilText("#lines .good", "1 partition has a leader again")
		if text := p.text("#lines"); strings.Contains(text, "may be lost") {
			t.Errorf("%s: a clean election has a warning: %s", source, text)
		}
		p.visit("/timeline?kind=error")
		p.untilText("#lines .bad", "leader none → 3, after ISR [2] → [3] was written by hand, so records may be lost")
		p.screenshot(source)
		p.replayLine(line)
		p.draws(".past", "orders-1")
		p.stepTo("3 is elected: it was put into the ISR by hand ([2] → [3]), so records may be lost")
		p.screenshot(source + "-replay")
	}
	warns(p, "dev")
	warns(inferred, "zookeeper")
	p.watch.excuse("net::ERR_")
	dev.stop()
	warns(open(t, startDashboard(t, "--event-log", file).host, "/"), "log")
}

func TestInferredTimelineOfACanceledReassignment(t *testing.T) {
	t.Parallel()
	dev := startDev(t)
	dev.createTopic("orders", "1:2")
	p := open(t, startDashboard(t, "--zookeeper", dev.zooKeeper).host, "/timeline")
	p.untilText("#lines", "Began to watch")
	dev.fault("pause", 3)
	dev.write("/admin/reassign_partitions", `{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[1,3]}]}`)
	p.untilText("#lines", "replicas [1,3,2], leader epoch 0 → 1")
	run(t, program, "reassign", "cancel", "--all", "--yes", "--bootstrap-server", dev.brokers)
	p.untilText("#lines", "A reassignment was canceled")
}
