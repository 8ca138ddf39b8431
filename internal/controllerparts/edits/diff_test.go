package edits_test

import (
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/edits"
	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/internal/tests/choices"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

type partitions = []*statemachine.Partition

func TestCompareFindsOnlyWhatAClientHasChanged(t *testing.T) {
	moving := replicas(1).ReassignTo([]kafka.BrokerID{2})
	plain := replicas(moving.Replicas...)
	for name, c := range map[string]struct {
		memory, written                       kafka.ReplicaAssignment
		neverLed, behind, before24, withoutIt bool
		changed                               bool
	}{
		"the same":                    {memory: replicas(1, 2), written: replicas(1, 2)},
		"other brokers":               {memory: replicas(1, 2), written: replicas(1, 3), changed: true},
		"other order":                 {memory: replicas(1, 2), written: replicas(2, 1), changed: true},
		"our write is due":            {memory: replicas(1, 2), written: replicas(1), behind: true},
		"removed":                     {memory: replicas(1), withoutIt: true},
		"removed, our write is due":   {memory: replicas(1), withoutIt: true, behind: true},
		"first replicas count as new": {written: replicas(1)},
		"first replicas, never led":   {written: replicas(1), neverLed: true, changed: true},
		"reassignment dropped":        {memory: moving, written: plain, changed: true},
		"not stored before 2.4":       {memory: moving, written: plain, before24: true},
		"not read before 2.4":         {memory: plain, written: moving, before24: true},
	} {
		f := newFixture(t)
		f.load(0, replicas(5))
		p := f.load(2, c.memory)
		if c.neverLed {
			f.topics.Created(partitions{p})
		}
		node := zkpaths.Topic{Partitions: []zkpaths.PartitionAssignment{
			{Partition: 0, ReplicaAssignment: replicas(5)},
			{Partition: 2, ReplicaAssignment: c.written},
			{Partition: 3, ReplicaAssignment: replicas(6)}, // a new partition is no edit
		}}
		var want edits.Diff
		if c.withoutIt {
			node.Partitions = slices.Delete(node.Partitions, 1, 2)
			want.Removed = partitions{p}
		}
		if c.changed {
			want.Changed = partitions{p}
		}
		policy := reassignment.KIP455
		if c.before24 {
			policy = reassignment.TwelveSteps
		}
		got := f.topics.Compare(p.Topic, node, policy, func(tp kafka.TopicPartition) bool { return c.behind && tp == p.TopicPartition })
		if !slices.Equal(got.Changed, want.Changed) || !slices.Equal(got.Removed, want.Removed) {
			t.Errorf("%s: got %d changed and %d removed partitions", name, len(got.Changed), len(got.Removed))
		}
	}
}

// Every mix of three edited partitions. A partition's znode shows that it has had a state, even if it is gone by the
// second edit.
func TestCorrectionIsTakenOnlyIfNoBrokerCanHaveRecords(t *testing.T) {
	kinds := []string{"never led", "led", "loaded without a state", "has a znode", "znode unreadable"}
	for path := range choices.All() {
		f := newFixture(t)
		diff := edits.Diff{Removed: partitions{f.create(3, replicas(1))}}
		znodes := map[string]zkpaths.Code{}
		var wantCorrected, wantIgnored partitions
		for number := range int32(3) {
			kind := kinds[path.Pick(len(kinds))]
			f.steps = append(f.steps, kind)
			p := f.load(number, replicas(1))
			if kind != "loaded without a state" {
				f.topics.Created(partitions{p})
			}
			switch kind {
			case "led":
				lead(p, 0)
			case "has a znode":
				znodes[zkpaths.PartitionPath(p.TopicPartition)] = zkpaths.OK
			case "znode unreadable":
				znodes[zkpaths.PartitionPath(p.TopicPartition)] = zkpaths.NoAuth
			}
			diff.Changed = append(diff.Changed, p)
			if kind == "never led" {
				wantCorrected = append(wantCorrected, p)
			} else {
				wantIgnored = append(wantIgnored, p)
			}
		}
		for edit := range 2 {
			var nodes []zkpaths.Node
			for _, read := range f.topics.Checks(diff) {
				if read.Op != zkpaths.Exists {
					f.failf("reads %+v, although only its existence counts", read)
				}
				code, ok := znodes[read.Path]
				if !ok {
					code = zkpaths.NoNode
				}
				nodes = append(nodes, zkpaths.Node{Code: code})
			}
			corrected, ignored := f.topics.Correct(diff, nodes)
			if !slices.Equal(corrected, wantCorrected) || !slices.Equal(ignored.Changed, wantIgnored) || !slices.Equal(ignored.Removed, diff.Removed) {
				f.failf("edit %d: %d corrected, %d ignored, %d removed", edit, len(corrected), len(ignored.Changed), len(ignored.Removed))
			}
			clear(znodes)
		}
	}
}

func TestIgnoredEditSaysWhy(t *testing.T) {
	f := newFixture(t)
	unknown, led := f.load(0, replicas(1)), lead(f.load(1, replicas(2, 3)), 0)
	report := func(d edits.Diff) { f.topics.ReportIgnored(led.Topic, d, 0) }

	report(edits.Diff{})
	f.expect()
	report(edits.Diff{Removed: partitions{led}})
	f.expect("removal of t-1 ignored … cannot lose partitions … put them back … at /brokers/topics/t")
	report(edits.Diff{Changed: partitions{unknown}})
	f.expect("new replicas of t-0 ignored … cannot rule out … only if no broker has records")
	report(edits.Diff{Changed: partitions{unknown, led}})
	f.expect("new replicas of t-0, t-1 ignored: t-1 has had a leader … [2,3] … create /admin/reassign_partitions")
	report(edits.Diff{Changed: partitions{led}})
	f.expect("new replicas of t-1 ignored: t-1 has had a leader")
	f.state.Queue("t")
	report(edits.Diff{Changed: partitions{led}})
	f.expect("new replicas of t-1 ignored … being deleted … wait until it is gone")
}

func TestIgnoredEditLastsUntilItsZnodeChanges(t *testing.T) {
	for name, change := range map[string]func(*fixture){
		"written again": func(f *fixture) { f.state.Topic("t").ZKVersion++ },
		"deleted":       func(f *fixture) { f.state.ForgetTopic("t") },
		"created again": func(f *fixture) {
			f.state.ForgetTopic("t")
			f.load(0, replicas(1))
		},
	} {
		f := newFixture(t)
		f.steps = []string{name}
		other := f.state.SetAssignment(f.state.AddTopic("other"), 0, replicas(1))
		other.Topic.ZKVersion = 5
		f.topics.ReportIgnored(other.Topic, edits.Diff{Removed: partitions{other}}, 5)
		f.expect("removal of other-0 ignored")

		diff := edits.Diff{Changed: partitions{f.load(0, replicas(1))}, Removed: partitions{f.load(1, replicas(1))}}
		f.topics.ReportIgnored(f.state.Topic("t"), diff, 0)
		f.expect("removal of t-1 ignored", "new replicas of t-0 ignored")
		f.topics.ReportIgnored(f.state.Topic("t"), diff, 0)
		f.expect()
		change(f)
		f.expect("new replicas of t-0 is no longer ignored", "removal of t-1 is no longer ignored")
	}
}

func TestOverwrittenEditIsRefusedEachTime(t *testing.T) {
	f := newFixture(t)
	a, b := f.load(0, replicas(1)), f.load(1, replicas(1))
	f.topics.ReportOverwritten(a.Topic, edits.Diff{})
	f.expect()
	f.topics.ReportOverwritten(a.Topic, edits.Diff{Changed: partitions{a}})
	f.expect("edit of t-0 refused")
	for range 2 {
		f.topics.ReportOverwritten(a.Topic, edits.Diff{Changed: partitions{a}, Removed: partitions{b}})
		f.expect("edit of t-0, t-1 refused … overwritten … write it again … at /brokers/topics/t")
	}
}
