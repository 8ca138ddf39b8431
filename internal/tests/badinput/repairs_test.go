package badinput

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/pending"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// harm is what is done to a znode.
type harm string

const (
	garbled     harm = "garbled"
	denied      harm = "denied"      // an ACL forbids reading it
	undeletable harm = "undeletable" // it is garbled, and an ACL forbids deleting it
)

// znodeKind is one kind of znode that the controller reads.
type znodeKind struct {
	path     string
	good     string // the payload, if the cluster does not have the znode from the start
	optional bool   // deleting it is a repair too
	// read causes the event that reads it. It is nil if the write itself does.
	read func(*user)
	// counted has the harms that Gauges.Damaged shows. The others only fail an event, or end with it.
	counted, others []harm
	oncePerTerm     bool // read starts a new term, which reports the damage again
	mustDelete      bool // if it is garbled, since rewriting it is not enough
}

const (
	emptyConfig = `{"version":1,"config":{}}`
	payChanged  = `{"version":2,"entity_path":"topics/pay"}`
)

var (
	payZero = kafka.TopicPartition{Topic: "pay"}

	either          = []harm{garbled, denied}
	onlyGarbled     = []harm{garbled}
	onlyDenied      = []harm{denied}
	onlyUndeletable = []harm{undeletable}
)

var znodeKinds = []znodeKind{
	{path: zkpaths.Controller, read: handle(events.ControllerChange{}), counted: onlyGarbled, others: onlyDenied, optional: true, mustDelete: true},
	{path: zkpaths.ControllerEpoch, read: reelect, counted: onlyGarbled, others: onlyDenied, optional: true},
	{path: zkpaths.Migration, good: `{"version":0}`, read: reelect, others: either, optional: true},
	{path: zkpaths.Feature, read: reelect, counted: either, oncePerTerm: true, optional: true},
	{path: zkpaths.ClusterID, good: `{"version":"1","id":"abc"}`, read: handle(events.Describe{Reply: func(events.Cluster) {}}),
		counted: onlyGarbled, others: onlyDenied, optional: true},
	{path: zkpaths.ProducerIDBlock, read: allocateProducerIDs, counted: onlyGarbled, others: onlyDenied, optional: true},

	{path: zkpaths.BrokerPath(3), read: handle(events.BrokerModifications{Broker: 3}), counted: either},
	{path: zkpaths.TopicPath("pay"), read: handle(events.PartitionModifications{Topic: "pay"}), counted: either},
	{path: zkpaths.PartitionStatePath(payZero), read: announcePay, counted: onlyGarbled, others: onlyDenied},

	{path: zkpaths.TopicConfigPath("pay"), good: emptyConfig, read: notifyOfConfig("topics/pay"), counted: either, optional: true},
	{path: zkpaths.EntityConfigPath("brokers/<default>"), good: emptyConfig, read: notifyOfConfig("brokers/<default>"),
		counted: onlyGarbled, others: onlyDenied, optional: true},
	{path: zkpaths.BrokerConfigPath(101), good: emptyConfig, read: notifyOfConfig("brokers/101"),
		counted: onlyGarbled, others: onlyDenied, optional: true},

	{path: zkpaths.ReassignPartitions, good: payPlan("0", "[1,2]"), counted: either, optional: true},
	{path: zkpaths.PreferredElection, good: electionOf("pay", "0"), counted: onlyDenied, others: onlyGarbled, optional: true},
	{path: zkpaths.DeleteTopicPath("nobody"), good: "-", counted: onlyUndeletable, optional: true, read: touch(zkpaths.DeleteTopics)},

	{path: zkpaths.ConfigChangePrefix + "0000000001", good: payChanged, counted: onlyDenied, optional: true},
	{path: zkpaths.ConfigChangePrefix + "0000000002", counted: onlyGarbled, optional: true, mustDelete: true},
	{path: zkpaths.ISRNotificationPath("isr_change_0000000001"), good: electionOf("pay", "0"), read: touch(zkpaths.ISRNotifications),
		counted: onlyUndeletable, others: either, optional: true},
	{path: zkpaths.LogDirNotificationPath("log_dir_event_0000000001"), good: `{"version":1,"broker":9,"event":1}`, read: touch(zkpaths.LogDirNotifications),
		counted: onlyUndeletable, others: either, optional: true},

	{path: zkpaths.BrokerIDs, read: touch(zkpaths.BrokerIDs), others: onlyDenied},
	{path: zkpaths.BrokerTopics, read: touch(zkpaths.BrokerTopics), others: onlyDenied},
	{path: zkpaths.ConfigChanges, read: touch(zkpaths.ConfigChanges), counted: onlyDenied, optional: true},
	{path: zkpaths.DeleteTopics, read: touch(zkpaths.DeleteTopics), counted: onlyDenied, optional: true},
	{path: zkpaths.ISRNotifications, read: touch(zkpaths.ISRNotifications), counted: onlyDenied, optional: true},
	{path: zkpaths.LogDirNotifications, read: touch(zkpaths.LogDirNotifications), counted: onlyDenied, optional: true},
	{path: pending.DeletionNotes, good: "-", read: reelect, counted: onlyDenied, oncePerTerm: true, optional: true},
}

func handle(ev events.Event) func(*user) {
	return func(u *user) {
		for _, c := range u.w.Candidates {
			c.Put(ev)
		}
	}
}

func reelect(u *user) { u.remove(zkpaths.Controller) }

func allocateProducerIDs(u *user) {
	u.w.Active().Put(events.AllocateProducerIDs{Broker: 1, BrokerEpoch: u.w.Brokers[1].Epoch, Reply: func(kafka.ErrorCode, int64, int32) {}})
}

func (u *user) notify(prefix, data string) {
	u.put(fmt.Sprintf("%s%010d", prefix, 100+len(u.story)), data)
}

func announcePay(u *user) {
	u.notify(zkpaths.ISRNotificationPath("isr_change_"), electionOf("pay", "0"))
}

func notifyOfConfig(entity string) func(*user) {
	return func(u *user) { u.notify(zkpaths.ConfigChangePrefix, `{"version":2,"entity_path":"`+entity+`"}`) }
}

// touch fires the watch of a directory, and leaves it as it is.
func touch(dir string) func(*user) {
	return func(u *user) {
		u.w.ZK.Write(u.w.Admin, zkserver.Op{Path: dir + "/x", ACL: zkserver.OpenACL()})
		u.w.ZK.RemoveAll(u.w.Admin, dir+"/x")
	}
}

// signals returns the gauges of all controllers, whichever of them is active, and the problems that last.
func (u *user) signals() string {
	var all []string
	for _, c := range u.w.Candidates {
		g := c.Controller().Gauges()
		g.ControllerEpoch, g.Controller = 0, min(g.Controller, 0)
		all = append(all, fmt.Sprintf("%+v", g))
	}
	for _, p := range u.ring.Unresolved(math.MaxUint64) {
		all = append(all, timeline.ProblemText(p.Problem))
	}
	slices.Sort(all)
	return strings.Join(all, "\n")
}

func (u *user) countsAsDamaged(path string) bool {
	for _, c := range u.w.Candidates {
		for key := range c.Controller().Gauges().Damaged {
			if key == path || strings.HasPrefix(key, path+" ") {
				return true
			}
		}
	}
	return false
}

// logged counts the lines about a znode, from the level info up.
func (u *user) logged(path string) (n int) {
	for _, note := range u.w.Notes {
		if l, ok := note.(sim.Logged); ok && l.Level <= logrus.InfoLevel && l.Fields["path"] == path {
			n++
		}
	}
	return n
}

func (u *user) forbid(op, path string) {
	u.story = append(u.story, "forbid "+op+" "+path)
	for _, c := range u.w.Candidates {
		c.Store.Inject(deny(op, path))
	}
}

func (u *user) allowAll() {
	u.story = append(u.story, "allow all")
	for _, c := range u.w.Candidates {
		c.Store.ClearFaults()
	}
}

// An alert that goes on after the repair teaches operators to ignore it.
func TestNoSignalOutlivesTheRepairOfAZnode(t *testing.T) {
	for _, k := range znodeKinds {
		for _, h := range slices.Concat(k.counted, k.others) {
			name := fmt.Sprintf("%s %s", strings.ReplaceAll(k.path[1:], "/", "."), h)
			if h != garbled || !k.mustDelete {
				t.Run(name+" and mended", func(t *testing.T) { k.damageAndRepair(t, h, false) })
			}
			if k.optional {
				t.Run(name+" and deleted", func(t *testing.T) { k.damageAndRepair(t, h, true) })
			}
		}
	}
}

func (k znodeKind) damageAndRepair(t *testing.T, h harm, byDeletion bool) {
	u := newUser(t, 1, controller.Options{Version: kafka.V3_9IV0, DeleteTopics: true})
	u.startController() // a standby
	read := func() {
		if k.read != nil {
			k.read(u)
		}
		u.settle()
	}
	before := u.signals()
	good := k.good
	if data, _, code := u.w.ZK.Tree.GetData(zkserver.Who{}, k.path); code == zkserver.OK {
		good = string(data)
	}

	u.must(u.w.ZK.Seed(zkserver.Saved{Path: "/cluster"}))
	switch h {
	case denied:
		u.forbid("get", k.path)
		u.forbid("children", k.path)
		if !u.exists(k.path) {
			u.put(k.path, good)
		}
	case undeletable:
		u.forbid("delete", k.path)
		u.put(k.path, "seven")
	case garbled:
		u.put(k.path, "seven")
	}
	read()
	if got, want := u.countsAsDamaged(k.path), slices.Contains(k.counted, h); got != want {
		u.fail("the znode counts as damaged: %t", got)
	}

	// Further reads are no repair, even if they succeed.
	during, lines := u.signals(), u.logged(k.path)
	read()
	handle(events.ControllerChange{})(u)
	u.settle()
	if now := u.signals(); now != during {
		u.fail("the signals have changed from\n%s\nto\n%s", during, now)
	}
	if u.logged(k.path) != lines && !k.oncePerTerm {
		u.fail("the log speaks of the znode again")
	}

	u.allowAll()
	switch {
	case byDeletion:
		u.remove(k.path)
	case h != denied:
		u.put(k.path, good)
	}
	read()
	if after := u.signals(); after != before {
		u.fail("the signals were\n%s\nand after the repair are\n%s", before, after)
	}
}

// The marker of an unreadable topic waits. Once the topic is repaired, its deletion may wait for another reason.
func TestMarkerNoLongerBlamesARepairedTopic(t *testing.T) {
	u := newUser(t, 1, controller.Options{Version: kafka.V3_9IV0, DeleteTopics: true})
	u.w.HoldDeletes = true
	u.write(zkpaths.TopicPath("new"), "seven")
	u.write(zkpaths.DeleteTopicPath("new"), "")
	if !u.countsAsDamaged(zkpaths.DeleteTopicPath("new")) {
		u.fail("the marker is not reported")
	}
	u.write(zkpaths.TopicPath("new"), `{"version":1,"partitions":{"0":[1,2]}}`)
	if left := u.w.Active().Controller().Gauges().Damaged; len(left) > 0 {
		u.fail("still damaged: %v", left)
	}
}
