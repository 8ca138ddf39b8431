package troubles

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// The guard against lost disks on Kafka's brokers. Broker 1 is the one whose disk goes.

const emptyISR = `"leader":-1,.*"isr":\[\]`

// takeOver starts a plain "run", but for a session that ends soon after a SIGKILL.
func (c *cluster) takeOver() *testenv.Process {
	run := program.RunController(c.T, c.zk.Addr(), 1000, "--take-over", "--set", "zookeeper.session.timeout.ms=10000")
	run.AwaitMatch("msg=(ready)")
	return run
}

// leaveLastInSync leaves broker 1 as the last member of the ISR of a new topic, and stops both brokers. The producer has
// the records that both have. If lastOnly is set, it also has some that only broker 1 has.
func (c *cluster) leaveLastInSync(topic string, lastOnly bool) *producer {
	c.create(topic, "1:2")
	p := c.produce(topic)
	if !lastOnly {
		p.stop()
	}
	c.brokers[2].Stop()
	c.awaitState(topic, `"isr":\[1\]`)
	if lastOnly {
		p.awaitWrites()
		p.stop()
	}
	c.brokers[1].Stop()
	return p
}

// setAside moves the log directory with a topic's folder away from broker 1. It returns the path, and the undo.
func (c *cluster) setAside(topic string) (dir string, putBack func()) {
	dir = filepath.Dir(c.folders(1, topic+"-0")[0])
	c.must(os.Rename(dir, dir+"-away"))
	return dir, func() {
		c.must(os.RemoveAll(dir))
		c.must(os.Rename(dir+"-away", dir))
	}
}

func TestGuardOutlastsRun(t *testing.T) {
	c := startCluster(t, "3.9.1", []string{"a", "b"})
	c.flags = []string{"--probe", "--ignore", "leaders-unbalanced"}
	for _, signal := range []string{"SIGTERM", "SIGKILL"} {
		run := c.takeOver()
		p := c.leaveLastInSync(signal, false)
		for _, folder := range c.folders(1, signal+"-0") {
			c.must(os.RemoveAll(folder))
		}
		c.start(2)
		c.start(1)
		c.awaitState(signal, emptyISR)

		if signal == "SIGTERM" {
			run.Stop(testenv.Patience)
		} else {
			run.Kill()
		}
		c.awaitNode("/controller", `"brokerid":[12],`)
		testenv.Eventually(c, "Kafka's controller has the folder created", func() bool { return len(c.folders(1, signal+"-0")) > 0 })
		c.awaitState(signal, emptyISR)

		c.follow(c.diagnose("offline-partition " + signal)[0], "gone for good: elect .* the latest records")
		c.awaitInSync()
		c.wantHealthy()
		p.restart().check()
	}
}

func TestGuardLetsARepairedBrokerLead(t *testing.T) {
	c := startCluster(t, "3.9.1", []string{"a", "b"})
	run := c.takeOver()
	wantHealed := func(p *producer) {
		c.awaitState(p.topic, `"leader":1,`)
		c.awaitInSync()
		p.restart().check()
		if run.Printed("unclean=true") {
			t.Fatalf("an election was unclean:\n%s", run.Output())
		}
	}

	p := c.leaveLastInSync("unmounted", true)
	_, mount := c.setAside("unmounted")
	c.start(2)
	c.start(1)
	c.awaitState("unmounted", emptyISR)
	c.brokers[1].Stop()
	mount()
	c.start(1)
	wantHealed(p)

	p = c.leaveLastInSync("failed", true)
	dir, repair := c.setAside("failed")
	c.must(os.WriteFile(dir, nil, 0o600))
	c.start(2)
	c.start(1)
	run.AwaitMatch(`partitions=failed-0 .*remedy="(repair) ` + regexp.QuoteMeta(dir) + ` and restart broker 1`)
	c.awaitState("failed", `"leader":-1,.*"isr":\[1\]`)
	c.brokers[1].Stop()
	repair()
	c.start(1)
	wantHealed(p)
}

func TestGuardIsQuietInOrdinaryWork(t *testing.T) {
	c := startCluster(t, "3.9.1", []string{"a", "b"})
	run := c.takeOver()
	c.create("t", "1:2,2:1")
	p := c.produce("t")
	from := len(run.Output())
	wantWarnings := func(after string, want ...string) {
		var got []string
		for _, m := range regexp.MustCompile(`level=(?:warning|error) msg="([^"]*)"`).FindAllStringSubmatch(run.Output()[from:], -1) {
			got = append(got, m[1])
		}
		if strings.Join(got, "\n") != strings.Join(want, "\n") {
			t.Errorf("after %s, the warnings are %q, want %q:\n%s", after, got, want, run.Output()[from:])
		}
	}
	c.restartInSync(1)
	c.restartInSync(2)
	wantWarnings("a rolling restart")

	c.brokers[1].Stop()
	c.startEmpty(1)
	c.awaitInSync()
	wantWarnings("the replacement of a disk", "a broker lacks replicas; they are offline until another replica leads")
	p.check()
}
