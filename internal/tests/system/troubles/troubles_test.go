package troubles

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Each story begins and ends with a healthy cluster. One that is told twice takes another remedy.
var stories = []struct {
	name string
	tell func(*cluster)
}{
	{"a broker leaves no trace", leavesNoTrace},
	{"the source of a move dies for good", func(c *cluster) { sourceDies(c, false) }},
	{"the source of a move returns", func(c *cluster) { sourceDies(c, true) }},
	{"the last in-sync replica loses its disk", func(c *cluster) { lastReplicaDies(c, false) }},
	{"the last in-sync replica returns", func(c *cluster) { lastReplicaDies(c, true) }},
	{"the only replica is given up", startsEmpty},
	{"the target of a move dies", targetDies},
	{"a deletion waits for a broker that returns", deletionResumes},
	{"a deletion goes on without a broker", func(c *cluster) { deletionIsForced(c, true) }},
	{"a broker brings a deleted topic back", func(c *cluster) { deletionIsForced(c, false) }},
	{"a setting keeps brokers from starting", fatalSetting},
	{"only the broker's file has min.insync.replicas", staticMinISR},
	{"a log directory is repaired", func(c *cluster) { logDirFails(c, true) }},
	{"a log directory is replaced", func(c *cluster) { logDirFails(c, false) }},
	{"a setting allows an unclean election", uncleanBySetting},
	{"three of four replicas are in one rack", unevenRacks},
	{"a broker's leaderships have several heirs", heirsAreSpread},
	{"the offsets topic is fragile", fragileOffsets},
}

func TestTroubles(t *testing.T) {
	c := startCluster(t, "3.9.1", []string{"a", "a", "a", "b", "b"})
	told := 0
	for _, story := range stories {
		if !t.Run(story.name, func(t *testing.T) {
			c.T, c.flags = t, []string{"--probe", "--ignore", "one-rack", "--ignore", "leaders-unbalanced"}
			told++
			c.wantHealthy()
			story.tell(c)
			c.wantHealthy()
		}) {
			return // the next story would begin with what this one left
		}
	}
	for remedy, run := range c.wasRun {
		if !run && told == len(stories) {
			t.Errorf("no story runs the commands of %s", remedy)
		}
	}
}

// bystander returns one of two brokers that is not the controller, and then the other.
func (c *cluster) bystander(a, b int) (int, int) {
	if strings.Contains(c.get("/controller"), fmt.Sprintf(`"brokerid":%d`, a)) {
		return b, a
	}
	return a, b
}

// plan writes a reassignment of a topic's first partition to a file.
func (c *cluster) plan(topic string, target ...int) string {
	replicas := strings.ReplaceAll(fmt.Sprint(target), " ", ",")
	return c.file(fmt.Sprintf(`{"version":1,"partitions":[{"topic":%q,"partition":0,"replicas":%s}]}`, topic, replicas))
}

// beginMove starts a reassignment of a topic's first partition. It pauses one of the new replicas, so that it cannot end.
func (c *cluster) beginMove(topic string, paused int, target ...int) {
	c.must(c.brokers[paused].Signal(syscall.SIGSTOP))
	c.run("reassign", "execute", "--reassignment-json-file", c.plan(topic, target...))
	c.awaitNode("/brokers/topics/"+topic, fmt.Sprintf(`"0":\[[\d,]*%d`, paused))
}

// removeReplicas removes a stopped broker's folders that match a pattern.
func (c *cluster) removeReplicas(id int, pattern string) {
	for _, folder := range c.folders(id, pattern) {
		c.must(os.RemoveAll(folder))
	}
}

// cleanUpAfter starts a broker whose replicas were given to others, and follows doctor's advice on those it still has.
func (c *cluster) cleanUpAfter(id int, partition string) {
	c.start(id)
	c.follow(c.diagnose("stray-replica " + partition + ":")[0], "if the assignment is right: stop .* move these directories")
	c.brokers[id].Stop()
	c.removeReplicas(id, partition)
	c.start(id)
}

// This story comes first: a throttled move leaves a znode that shows that the broker has run.
func leavesNoTrace(c *cluster) {
	c.create("lone", "1:4")
	p := c.produce("lone")
	awaitPage := c.openDashboard()
	c.kill(4)
	c.diagnose("broker-down broker 4")
	c.edit("/brokers/topics/lone", `^\{`, "{ ") // the shrunken ISR is a trace only while it is newer than the topic
	awaitPage("broker-down")                    // unlike doctor, the dashboard has seen the broker
	c.follow(c.diagnose("unknown-broker lone-0: broker 4")[0], "its disks are gone: move its replicas")
	c.wantHealthy()
	c.startEmpty(4)
	p.check()
	c.delete("lone")
}

// Canceling this move would make Kafka delete every replica that is left.
func sourceDies(c *cluster, returns bool) {
	c.create("uno", "5")
	p := c.produce("uno")
	slow, fast := c.bystander(3, 2)
	c.beginMove("uno", slow, 5, fast, slow)
	c.awaitState("uno", `"isr":\[\d,\d\]`)
	c.kill(5)
	c.must(c.brokers[slow].Signal(syscall.SIGCONT))
	plan := c.diagnose("stuck-reassignment .* uno-0 waits for broker 5", "(unknown-broker uno-0|broker-down broker 5)")
	c.want(4, "uno-0", "reassign", "cancel", "--all", "--bootstrap-server", c.brokers[fast].Addr())
	c.want(4, "uno-0", "reassign", "cancel", "--all", "--zookeeper", c.zk.Addr())
	if returns {
		c.follow(plan[0], "if broker 5 can be started")
		c.start(5)
	} else {
		c.follow(plan[0], "if it cannot be started: give the reassignment a target of live brokers")
		c.wantHealthy()
		c.cleanUpAfter(5, "uno-0")
	}
	c.wantHealthy()
	p.check()
	c.delete("uno")
}

// Starting an empty broker 1 at once would make broker 2 truncate the ledger to nothing.
func lastReplicaDies(c *cluster, returns bool) {
	c.create("ledger", "1:2", "min.insync.replicas=2")
	c.create("wide", "1:2:3:4:5")
	ledger, wide := c.produce("ledger"), c.produce("wide")
	c.brokers[2].Stop()
	c.awaitState("ledger", `"isr":\[1\]`)
	c.kill(1)
	c.start(2)
	plan := c.diagnose("offline-partition ledger-0:", "broker-down broker 1:")
	c.want(1, "would-erase-records ledger-0", "rehearse", "wipe", "1", "--zookeeper", c.zk.Addr())
	if returns {
		c.follow(plan[0], "if broker 1 can come back with its disks")
		c.start(1)
	} else {
		c.follow(plan[0], "if the in-sync replicas are gone for good: elect broker 2")
		c.follow(plan[1], "FIRST get ledger-0 led by another broker")
		c.follow(c.diagnose("broker-down broker 1:", "under-min-isr ledger-0", "leader-recovering ledger-0")[0], "start a new one with broker.id=1")
		c.startEmpty(1)
	}
	c.wantHealthy()
	ledger.check()
	wide.check()
	c.delete("ledger", "wide")
}

// The partition has been on every broker, so the one that takes it over has seen its earlier epochs.
func startsEmpty(c *cluster) {
	c.create("solo", "1:2:3:4:5")
	old, _ := c.bystander(4, 5)
	c.run("reassign", "execute", "--wait", "--reassignment-json-file", c.file(fmt.Sprintf(`{"version":1,"partitions":[{"topic":"solo","partition":0,"replicas":[%d]}]}`, old)))
	c.produce("solo").check()
	c.kill(old)
	plan := c.diagnose("offline-partition solo-0:", "broker-down")
	epoch := func() int32 {
		tp := kafka.TopicPartition{Topic: "solo"}
		state, err := zkpaths.DecodePartitionState(tp, []byte(c.get(zkpaths.PartitionStatePath(tp))), 0)
		c.must(err)
		return state.LeaderEpoch
	}
	before := epoch()
	c.follow(plan[0], fmt.Sprintf("if no replica can ever come back on .*: start empty .* before broker %d starts again, move", old))
	p := c.produce("solo")
	if after := epoch(); after <= before {
		c.Fatalf("the leader epoch went from %d to %d", before, after)
	}
	c.removeReplicas(old, "solo-0")
	c.start(old)
	c.wantHealthy()
	p.check()
	c.delete("solo")
}

// All commands of one report are typed from the top.
func targetDies(c *cluster) {
	dead, other := c.bystander(5, 4)
	c.create("busy", "1:2")
	c.create("far", fmt.Sprintf("%d:3", dead))
	c.create("near", fmt.Sprintf("%d:%d", other, dead))
	producers := []*producer{c.produce("busy"), c.produce("far"), c.produce("near")}
	c.beginMove("busy", dead, 1, dead)
	c.kill(dead)
	plan := c.diagnose("stuck-reassignment .* busy-0 waits", "broker-down")
	c.follow(plan[0], "if it cannot be started: cancel the reassignment")
	c.follow(plan[1], "if its disks are gone for good: move its replicas")
	c.wantHealthy()
	c.startEmpty(dead)
	for _, p := range producers {
		p.check()
	}
	c.delete("busy", "far", "near")
}

// deleteWithout4 deletes a topic with records while one of its brokers is down.
func deleteWithout4(c *cluster, remedy string) {
	c.create("old", "2:4,4:1")
	c.produce("old").check()
	c.want(0, "DELETE", "rehearse", "delete", "--topic", "old", "--zookeeper", c.zk.Addr())
	c.kill(4)
	c.run("topics", "delete", "--topic", "old")
	c.follow(c.diagnose("deletion-waits /admin/delete_topics/old: .* broker 4")[0], remedy)
}

func deletionResumes(c *cluster) {
	deleteWithout4(c, "if broker 4 can be started")
	c.start(4)
	c.awaitNode("/brokers/topics/old", "^missing$")
}

func deletionIsForced(c *cluster, heedWarning bool) {
	deleteWithout4(c, `if it cannot be started: .* BEFORE broker 4 ever starts again, remove the folders of these partitions \(old-0, old-1\)`)
	c.awaitNode("/brokers/topics/old", "^missing$")
	if heedWarning {
		c.removeReplicas(4, "old-[01]")
	}
	c.start(4)
	if !heedWarning {
		c.diagnose("stray-replica old-0,old-1: broker 4 .* no such partition")
	}
	c.create("old", "2:4,4:1")
	if !heedWarning {
		plan := c.diagnose("topic-id-changed /brokers/topics/old: broker 4", "leader-not-serving old-1: broker 4", "under-replicated old-0")
		c.follow(plan[0], "it was deleted and created again")
		c.brokers[4].Stop()
		c.removeReplicas(4, "old-[01]")
		c.start(4)
	}
	c.wantHealthy()
	p := c.produce("old")
	p.check()
	if p.strangers > 0 {
		c.Errorf("the new topic has %d records of the deleted one", p.strangers)
	}
	c.delete("old")
}

func fatalSetting(c *cluster) {
	c.create("hb", "1:4", "segment.bytes=1000000")
	p := c.produce("hb")
	c.edit("/config/topics/hb", `"segment.bytes"`, `"retention.ms":"7d","segment.bytes"`)
	c.diagnose("\\S+ /config/topics/hb: no Kafka broker will start again")
	c.want(1, "hb.*retention.ms", "rehearse", "restart", "4", "--zookeeper", c.zk.Addr())
	c.want(1, "hb.*retention.ms", "kraft", "check", "--zookeeper", c.zk.Addr())
	c.brokers[4].Stop()
	if err := c.brokers[4].Start(); err == nil || !strings.Contains(err.Error(), "ConfigException") {
		c.Fatalf("broker 4 was expected to exit: %v", err)
	}
	plan := c.diagnose("\\S+ /config/topics/hb:", "(unknown-broker|broker-down)")
	c.follow(plan[0], "before any broker is started")
	c.follow(plan[1], "(with|has) its disks[^:]*: (FIRST .* then )?start it")
	c.start(4)
	c.wantHealthy()
	c.awaitNode("/config/topics/hb", `"segment.bytes":"1000000"`)
	p.check()
	c.delete("hb")
}

func staticMinISR(c *cluster) {
	undo := c.configure(3, "min.insync.replicas=2")
	c.restart(3)
	c.create("strict", "3:4")
	p := c.produce("strict")
	c.kill(4)
	probing := c.flags
	for _, c.flags = range [][]string{{"--config", c.brokers[3].config()}, {"--bootstrap-server", c.brokers[1].Addr()}, probing} {
		c.follow(c.diagnose("(unknown-broker|broker-down)", "under-min-isr strict-0: .*=2")[1], "get broker 4 back in sync")
	}
	c.want(0, "strict 0 3 ", "topics", "describe", "--under-min-isr-partitions", "--bootstrap-server", c.brokers[1].Addr())
	c.want(1, "under-replicated .*strict-0", "status", "--bootstrap-server", c.brokers[1].Addr())
	c.follow(c.diagnose("(unknown-broker|broker-down)", "under-min-isr")[1], "if writes cannot wait: lower min.insync.replicas")
	c.run("topics", "alter", "--topic", "strict", "--config", "min.insync.replicas=1")
	p.awaitWrites()
	c.diagnose("(unknown-broker|broker-down)")
	c.start(4)
	p.check()
	c.delete("strict")
	undo()
	c.restart(3)
}

// Each topic has partitions in both of broker 3's directories.
func logDirFails(c *cluster, repaired bool) {
	c.create("disk", "3:4,3:4")
	c.create("doomed", "3:4,3:4")
	c.create("solo", "3,3")
	disk, solo := c.produce("disk"), c.produce("solo")
	steps := []string{"offline-partition solo-", "log-dir-failed broker 3: .*/disk1; .* the deletion of doomed waits"}
	if !repaired {
		solo.stop()
		c.delete("solo")
		steps = steps[1:]
	}
	dir := c.brokers[3].logDirs()[0]
	c.must(os.Rename(dir, dir+".failed"))
	c.must(os.WriteFile(dir, nil, 0o600))
	testenv.Eventually(c, "the directory is offline", func() bool { return strings.Contains(fmt.Sprint(troubles(c.doctor())), "log-dir-failed") })
	c.run("topics", "delete", "--topic", "doomed")
	failed := c.diagnose(steps...)[len(steps)-1]
	c.want(0, "doomed: the deletion would still not end", "rehearse", "failover", "--probe", "--zookeeper", c.zk.Addr())
	if repaired {
		c.explainAfterFailover()
	}
	c.brokers[3].Stop()
	c.must(os.Remove(dir))
	if repaired {
		c.follow(failed, "if it can be repaired with its files")
		c.must(os.Rename(dir+".failed", dir))
	} else {
		c.follow(failed, "if its files are lost: replace the disk")
		c.must(os.RemoveAll(dir + ".failed"))
	}
	c.start(3)
	c.wantHealthy()
	disk.check()
	if repaired {
		solo.check()
		c.delete("solo")
	}
	c.delete("disk")
}

// The review must blame the setting, although a broker registered shortly before it.
func uncleanBySetting(c *cluster) {
	c.create("risky", "2:3")
	c.brokers[3].Stop()
	c.awaitState("risky", `"isr":\[2\]`)
	c.kill(2)
	c.start(3)
	c.diagnose("offline-partition risky-0", "broker-down broker 2")
	const all = "/config/brokers/<default>"
	notify := func() {
		c.run("zk", "create", "--sequential", "/config/changes/config_change_", `{"version":2,"entity_path":"brokers/<default>"}`)
	}
	c.run("zk", "create", all, `{"version":1,"config":{"unclean.leader.election.enable":"true"}}`)
	notify()
	c.awaitState("risky", `"leader":3`)
	c.want(0, "unclean election .* the configuration of all brokers changed", "timeline", "explain", "risky-0", c.importEvents())
	c.edit(all, "true", "false")
	notify()
	c.start(2)
	c.wantHealthy()
	c.delete("risky")
}

func unevenRacks(c *cluster) {
	c.create("sites", "1:2:3:4", "min.insync.replicas=2")
	p := c.produce("sites")
	// With these racks Kafka's own placement can be as uneven, so the finding is only a note.
	uneven := func() []report.Finding {
		return slicesx.Filter(c.doctor().Findings, func(f report.Finding) bool { return f.Name == "uneven-racks" })
	}
	c.want(1, "sites-0", "rehearse", "kill", "1,2,3", "--zookeeper", c.zk.Addr())
	testenv.Eventually(c, "the spread is found", func() bool { return uneven() != nil })
	c.follow(uneven()[0], "spread them evenly")
	testenv.Eventually(c, "the spread is even", func() bool { return uneven() == nil })
	c.want(0, "^(safe|possible)", "rehearse", "kill", "1,2,3", "--zookeeper", c.zk.Addr())
	p.check()
	c.delete("sites")
}

// If every partition of broker 1 had the same second replica, that broker's load would double.
func heirsAreSpread(c *cluster) {
	c.create("heirs", "1,2,3,4,5,1,2,3,4,5,1,2,3,4,5,1,2,3,4,5")
	p := c.produce("heirs")
	plan := c.TempDir() + "/plan"
	c.run("reassign", "generate", "--topics", "heirs", "--replication-factor", "2", "--out", plan)
	c.run("reassign", "execute", "--reassignment-json-file", plan, "--wait")
	c.brokers[1].Stop()
	heirs := map[string]int{}
	for partition := 0; partition < 20; partition += 5 {
		state := fmt.Sprintf("/brokers/topics/heirs/partitions/%d/state", partition)
		c.awaitNode(state, `"leader":[2-5]`)
		heirs[regexp.MustCompile(`"leader":(\d)`).FindStringSubmatch(c.get(state))[1]]++
	}
	if heirs["4"] != 2 || heirs["5"] != 2 { // the brokers of the other rack
		c.Errorf("broker 1's four leaderships went to %v, want two each to brokers 4 and 5", heirs)
	}
	c.start(1)
	p.check()
	c.delete("heirs")
}

func fragileOffsets(c *cluster) {
	c.create("read", "1:4")
	p := c.produce("read")
	committed := c.commit("read")
	c.edit("/config/topics/__consumer_offsets", `"compact"`, `"delete"`)
	for _, f := range c.diagnose(`\S+ \S*__consumer_offsets:`, `\S+ \S*__consumer_offsets:`) {
		c.follow(f, "give every partition 3 replicas|compact it")
	}
	c.wantHealthy()
	committed()
	p.check()
}
