package troubles

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// Partitions that the guard holds, and whose logs on brokers 1 and 2 diverge.

func startForDivergence(t *testing.T, racks ...string) *cluster {
	c := startCluster(t, "3.9.1", racks, "offsets.topic.num.partitions=1", "offsets.commit.timeout.ms=200", "log.cleaner.backoff.ms=200")
	c.flags = []string{"--probe", "--ignore", "leaders-unbalanced", "--ignore", "internal-topic-replicas"}
	return c
}

// holdAndRemount restarts broker 1, which alone is in sync, without its disks, and starts broker 2. Then it replaces the
// run that has emptied the ISRs and would elect broker 1 by itself, calls meanwhile, and gives broker 1 its disks back.
func (c *cluster) holdAndRemount(run *testenv.Process, topics []string, meanwhile func()) {
	c.brokers[1].Stop()
	for _, dir := range c.brokers[1].logDirs() {
		c.must(os.Rename(dir, dir+"-away"))
	}
	c.start(2)
	c.start(1)
	for _, topic := range topics {
		c.awaitState(topic, emptyISR)
	}
	program.RunController(c.T, c.zk.Addr(), 1001, "--take-over", "--rack", "a").AwaitMatch("msg=(ready)")
	run.Stop(testenv.Patience)
	meanwhile()

	c.brokers[1].Stop()
	for _, dir := range c.brokers[1].logDirs() {
		c.must(os.RemoveAll(dir))
		c.must(os.Rename(dir+"-away", dir))
	}
	c.start(1)
}

// awaitDryRun waits until a dry run of a topic's unclean election prints a pattern.
func (c *cluster) awaitDryRun(topic, pattern string) {
	var out string
	if testenv.Poll(testenv.Patience, func() error {
		out, _ = program.Run(c.T, "elect", "unclean", "--partition", topic+"-0", "--dry-run", "--bootstrap-server", c.bootstrap())
		if out = strings.Join(strings.Fields(out), " "); !regexp.MustCompile(pattern).MatchString(out) {
			return os.ErrNotExist
		}
		return nil
	}) != nil {
		c.Fatalf("want %q in the dry run:\n%s", pattern, out)
	}
	c.Log(out)
}

func TestDoctorLeadsOutOfACrashAndALostDisk(t *testing.T) {
	topics := []string{"plain", compactedTopic, offsetsTopic}
	t.Run("in place", func(t *testing.T) { startForDivergence(t, "a", "b").crashAndRecover(topics, func() {}) })
	t.Run("reassigned", func(t *testing.T) {
		c := startForDivergence(t, "a", "b", "c")
		awaitReplicas := func(pattern string) {
			for _, topic := range topics {
				c.awaitNode("/brokers/topics/"+topic, `"partitions":\{"0":\[`+pattern+`\]`)
			}
		}
		c.crashAndRecover(topics, func() { // the replica with the latest records is to be removed
			moves := slicesx.Map(topics, func(topic string) string { return `{"topic":"` + topic + `","partition":0,"replicas":[3,2]}` })
			c.run("reassign", "execute", "--reassignment-json-file", c.file(`{"version":1,"partitions":[`+strings.Join(moves, ",")+`]}`))
			awaitReplicas("3,2,1")
		})
		awaitReplicas("3,2")
	})
}

// crashAndRecover kills the leader of a plain, the compacted and the offsets topic under load, has the guard hold them,
// and follows doctor.
func (c *cluster) crashAndRecover(topics []string, whileHeld func()) {
	c.create("plain", "2:1")
	c.create(compactedTopic, "2:1", eagerCompaction...)
	c.commit("plain")
	c.run("reassign", "execute", "--reassignment-json-file", c.plan(offsetsTopic, 2, 1), "--wait")
	c.run("elect", "preferred", "--all")
	c.awaitState(offsetsTopic, `"leader":2,`)
	run := c.takeOver()
	var counters []*counter
	for _, topic := range topics {
		counters = append(counters, c.count(topic))
	}

	c.must(c.brokers[1].Signal(syscall.SIGSTOP))
	for range 3 { // the answer to the last fetch may hold the first of these records
		for _, n := range counters {
			n.awaitAppend(2)
		}
	}
	c.kill(2)
	c.must(c.brokers[1].Signal(syscall.SIGCONT))
	for _, n := range counters {
		n.awaitWrites()
	}
	counters[1].awaitCompaction(counters[1].acked.Load())
	for _, n := range counters {
		n.stop()
	}

	c.holdAndRemount(run, topics, whileHeld)
	for _, topic := range topics {
		c.awaitDryRun(topic, "does not contain that on broker 2.* broker 1 would lead.* latest leader epoch")
	}
	for _, f := range c.doctor().Findings {
		if f.Name != "offline-partition" {
			continue
		}
		const election = "elect .* whichever has the latest records"
		for _, r := range f.Remedy {
			stops := slices.ContainsFunc(r.Actions, func(a report.Action) bool { return a.Kind == report.StopBroker })
			if stops && regexp.MustCompile(election).MatchString(r.Do) {
				c.Fatalf("the election stops a healthy broker: %s", r.Do)
			}
		}
		c.follow(f, election)
	}
	for _, topic := range topics {
		c.awaitState(topic, `"leader":\d`)
	}
	c.awaitInSync()
	c.wantHealthy()
	for _, n := range counters {
		n.check()
	}
}

// Broker 1 has led on an empty disk under Kafka's controller, so its log has the latest leader epoch. In the compacted
// topic it is also the longer one, and has no record left at any offset of the other.
func TestElectionRefusesALeaderThatOnceCameBackEmpty(t *testing.T) {
	c := startForDivergence(t, "a", "b")
	topics := []string{"plain", compactedTopic}
	c.create("plain", "1:2")
	c.create(compactedTopic, "1:2", eagerCompaction...)
	var old []*counter
	for _, topic := range topics {
		n := c.count(topic)
		n.awaitWrites()
		n.stop()
		old = append(old, n)
	}
	c.brokers[2].Stop()
	c.brokers[1].Stop()
	c.startEmpty(1)
	c.count("plain").stop()
	again := c.count(compactedTopic)
	again.awaitCompaction(2 * old[1].acked.Load())
	again.stop()

	c.holdAndRemount(c.takeOver(), topics, func() {})
	const refusal = "broker 2 would lose committed records.* broker 1 has the latest leader epoch, so keep its log unless it has once led empty"
	for _, topic := range topics {
		c.awaitDryRun(topic, refusal)
	}
	elect := []string{"elect", "unclean", "--all", "--yes", "--bootstrap-server", c.bootstrap()}
	c.want(4, refusal, elect...)
	for _, topic := range topics {
		c.awaitState(topic, emptyISR)
	}

	c.brokers[1].Stop() // as the refusal says
	c.want(0, "plain-0 elected", elect...)
	old[0].check()
}
