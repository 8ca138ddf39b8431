package troubles

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/go-zookeeper/zk"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// In each of these troubles the obvious step erases the only copy of acknowledged records.

func TestLastReplicaReturnsEmptyUnderANewID(t *testing.T) {
	c := startCluster(t, "3.9.1", []string{"a", "b", "c"})
	c.create("pay", "3:2")
	p := c.produce("pay")
	p.stop()
	c.brokers[2].Stop()
	c.awaitState("pay", `"isr":\[3\]`)
	c.kill(3)
	oldID := c.configure(3, "broker.id=4")
	c.startEmpty(3)
	c.start(2)

	o := c.newReader()
	o.machines[4], o.successors[3] = 3, 4
	o.renumber = func() {
		c.brokers[3].Stop()
		oldID()
		c.startEmpty(3)
	}
	delete(o.machines, 3)
	o.followUntil("offline-partition")
	p.restart().check()
}

func TestDeletionIsCalledOffByHand(t *testing.T) {
	c := startCluster(t, "3.9.1", []string{"a", "b", "c"})
	c.create("pay", "1:2:3")
	p := c.produce("pay")
	p.stop()
	c.brokers[3].Stop()
	c.awaitState("pay", `"isr":\[\d,\d\]`)
	c.create("later", "1:2") // a controller that found the marker at its election would not begin while a replica is down
	const marker = "/admin/delete_topics/pay"
	c.session(func(z *zk.Conn) { _, err := z.Create(marker, nil, 0, zk.WorldACL(zk.PermAll)); c.must(err) })
	testenv.Eventually(c, "the live replicas are deleted", func() bool { return c.folders(1, "pay-0") == nil && c.folders(2, "pay-0") == nil })
	c.session(func(z *zk.Conn) { c.must(z.Delete(marker, -1)) })

	c.newReader().followUntil("")
	c.awaitState("pay", `"isr":\[\d,\d,\d\]`)
	p.restart().check()
}

func TestRestoredZooKeeperLocksOutTheLeader(t *testing.T) {
	c := startCluster(t, "3.9.1", []string{"a", "b"}, "zookeeper.session.timeout.ms=18000")
	c.create("pay", "1:2")
	p := c.produce("pay")
	data, backup := filepath.Join(c.zk.DataDir(), "version-2"), c.TempDir()
	c.must(os.CopyFS(backup, os.DirFS(data)))
	c.brokers[1].Stop()
	p.awaitWrites()
	p.stop()
	c.advanceZxid(3000)
	c.create("later", "2") // so that the broker sees that zxid
	c.zk.Stop()
	c.must(os.RemoveAll(data))
	c.must(os.CopyFS(data, os.DirFS(backup)))
	c.must(c.zk.Restart())
	c.awaitBrokers("^missing$")

	o := c.newReader()
	for range 3 {
		o.followPlan()
	}
	if o.started != nil || !o.runs(2) {
		c.Fatalf("doctor has had %v started, or broker 2 stopped", o.started)
	}
	wantRestartNothing(c, "zookeeper-behind", o.flags...)
	log, err := os.ReadFile(c.folders(2, "pay-0/*.log")[0])
	c.must(err)
	for value := range p.records() {
		if !strings.Contains(string(log), value) {
			c.Fatalf("the record %.40s is gone", value)
		}
	}
}

// reader takes the first alternative that is true as far as an operator can know, and looks at a disk or a process only
// where a step says so.
type reader struct {
	*cluster
	machines   map[kafka.BrokerID]int            // the keys of cluster.brokers
	successors map[kafka.BrokerID]kafka.BrokerID // the new ids of machines
	renumber   func()
	seenEmpty  map[int]bool // by machine
	started    []kafka.BrokerID
}

func (c *cluster) newReader() *reader {
	c.flags = []string{"--probe"}
	o := &reader{cluster: c, machines: map[kafka.BrokerID]int{}, successors: map[kafka.BrokerID]kafka.BrokerID{}, seenEmpty: map[int]bool{}}
	for id := range c.brokers {
		o.machines[kafka.BrokerID(id)] = id
	}
	return o
}

func (o *reader) runs(id kafka.BrokerID) bool {
	return o.machines[id] != 0 && o.brokers[o.machines[id]].Signal(syscall.Signal(0)) == nil
}

// followUntil follows plans until none has a step for a finding, or no step at all for "".
func (o *reader) followUntil(finding string) {
	for range 8 {
		o.followPlan()
		left := troubles(o.doctor())
		if !slices.ContainsFunc(left, func(step string) bool { return strings.HasPrefix(step, finding) }) {
			return
		}
	}
	o.Fatalf("not cured: %q", troubles(o.doctor()))
}

func (o *reader) followPlan() {
	r := o.doctor()
	for _, step := range r.Plan {
		f := r.Findings[step.Index]
		i := slices.IndexFunc(f.Remedy, o.applies)
		if f.Severity == report.Info || i < 0 {
			continue
		}
		if o.take(f, f.Remedy[i]); f.Remedy[i].Rerun {
			return
		}
	}
}

func (o *reader) applies(r report.Remedy) bool {
	if r.Course == nil || slices.ContainsFunc(r.When, func(c report.Condition) bool { return !o.believes(c) }) {
		return false
	}
	for _, check := range r.First {
		for _, id := range check.Brokers {
			machine := cmp.Or(o.machines[id], o.machines[o.successors[id]])
			lacks := func(partition string) bool { return o.folders(machine, partition) == nil }
			looks := check.Kind == report.HasRecords || check.Kind == report.HasFolders
			if looks && machine != 0 && slices.ContainsFunc(check.Partitions, lacks) {
				o.seenEmpty[machine] = true
				return false
			}
		}
	}
	return true
}

func (o *reader) believes(c report.Condition) bool {
	hasRecords := func(id kafka.BrokerID) bool { return o.machines[id] != 0 && !o.seenEmpty[o.machines[id]] }
	renumbered := func(id kafka.BrokerID) bool { return hasRecords(o.successors[id]) }
	switch c.Fact {
	case report.DisksKept:
		return slices.ContainsFunc(c.Brokers, hasRecords)
	case report.DisksLost:
		return !slices.ContainsFunc(c.Brokers, hasRecords)
	case report.Renumbered:
		return slices.ContainsFunc(c.Brokers, renumbered)
	case report.Running:
		return slices.ContainsFunc(c.Brokers, o.runs)
	case report.Stopped:
		return !slices.ContainsFunc(c.Brokers, o.runs)
	case report.NotRestored: // this reader does not know of any restore
		return true
	case report.Restored, report.Hangs, report.CutOff:
		return false
	}
	return c.Fact == report.Otherwise
}

func (o *reader) take(f report.Finding, r report.Remedy) {
	if !slices.ContainsFunc(r.Actions, func(a report.Action) bool { return a.Command && a.Kind != report.Probe }) {
		o.Logf("%s: if %s: %s", f.Name, r.If, r.Do)
	} else {
		o.follow(f, "^"+regexp.QuoteMeta("if "+r.If+": "+r.Do)+"$")
	}
	for _, a := range r.Actions {
		switch {
		case a.Kind == report.Probe:
			for _, id := range a.Brokers {
				if o.runs(id) {
					o.flags = []string{"--bootstrap-server", o.brokers[o.machines[id]].Addr()}
				}
			}
		case a.Command:
		case a.Kind == report.Renumber:
			o.renumber()
		case a.Kind == report.StartBroker:
			for _, id := range a.Brokers {
				if o.machines[id] != 0 && !o.runs(id) {
					o.started = append(o.started, id)
					o.start(o.machines[id])
				}
			}
		default:
			o.Fatalf("this test cannot %s", a.Kind)
		}
	}
}
