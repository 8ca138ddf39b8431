package pending

import (
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestASuccessorSaysWhyItKeepsAReplica(t *testing.T) {
	t.Parallel()
	const (
		repeated  = ""
		down      = "replica: the broker has been down"
		otherDown = "another broker of the partition has been down"
		noState   = "state is missing, or older"
		newLeader = "leader has changed"
	)
	for _, tc := range []struct {
		name               string
		change             func(*fixture)
		why, whyIfDeleting string
	}{
		{"nothing has changed", func(*fixture) {}, repeated, repeated},
		{"an unrelated broker has restarted", func(f *fixture) { f.register(4) }, repeated, repeated},
		{"the same leader in a later epoch", func(f *fixture) { f.elect(1) }, repeated, repeated},
		{"its broker is down", func(f *fixture) { f.state.RemoveBroker(3) }, down, down},
		{"its broker has restarted", func(f *fixture) { f.register(3) }, down, down},
		{"a follower is down", func(f *fixture) { f.state.RemoveBroker(2) }, otherDown, repeated},
		{"a follower outside the ISR has restarted", func(f *fixture) {
			f.p.ISR = ids{1}
			f.register(2)
		}, otherDown, repeated},
		{"the leader has restarted", func(f *fixture) { f.register(1) }, otherDown, repeated},
		{"another leader", func(f *fixture) { f.elect(2) }, newLeader, repeated},
		{"no leader", func(f *fixture) { f.p.Leader = kafka.NoLeader }, newLeader, repeated},
		{"an older leader epoch", func(f *fixture) { f.p.LeaderEpoch-- }, noState, noState},
		{"no state", func(f *fixture) { f.p.HasLeadership = false }, noState, noState},
		{"no partition", func(f *fixture) { f.p.Assigned = false }, noState, noState},
	} {
		t.Run(tc.name, func(t *testing.T) {
			for deleting, why := range map[bool]string{false: tc.why, true: tc.whyIfDeleting} {
				f := withLog()
				d := deletionOf(f.p, 3)
				f.note(d)
				tc.change(f)
				if deleting {
					f.state.Queue("t")
				}
				if repeats := f.failover().Repeat; why == repeated {
					wantDeletions(t, repeats, d)
					if line := f.lines.LastEntry(); line == nil || line.Data["broker"] != d.Broker || line.Data["topic"] != "t" {
						t.Errorf("the log does not name the deleted replica: %v", line)
					}
				} else {
					wantDeletions(t, repeats)
				}
				f.wantWarnings(t, why)
				f.wantNote(t, why == repeated)
			}
		})
	}
}

func TestEachDeletionIsJudgedOnItsOwn(t *testing.T) {
	t.Parallel()
	f := newFixture(quiet)
	second, u := f.addPartition("t", 1), f.addPartition("u", 0)
	second.LeaderEpoch = 0 // the lowest that brokers check
	safe := []Deletion{deletionOf(second, 3), deletionOf(second, 4), deletionOf(u, 3)}
	f.note(safe[2], safe[1], deletionOf(f.p, 3), safe[0])
	f.zk[dir+"/bad"] = zkpaths.Node{}
	f.elect(2)
	for range 2 {
		wantDeletions(t, f.failover().Repeat, safe...)
	}
}

// The controller has died between the note and the write of the topic znode.
func TestAReplicaThatIsStillAssignedIsNotDeleted(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name      string
		change    func(*fixture)
		withdrawn bool // the leader must be told to take the replicas back
	}{
		{"the reassignment was withdrawn", func(*fixture) {}, true},
		{"one is in the ISR", func(f *fixture) { f.p.ISR = ids{1, 2, 3} }, true},
		{"both are in the ISR", func(f *fixture) { f.p.ISR = ids{1, 2, 3, 4} }, false},
		{"the reassignment goes on", func(f *fixture) { f.state.SetMoving(f.p.TopicPartition, true) }, false},
		{"the topic is being deleted", func(f *fixture) { f.state.Queue("t") }, false},
		{"there is no state", func(f *fixture) { f.p.ClearLeadership() }, false},
		{"the successor has ended it again, but only in memory", func(f *fixture) {
			f.p.Assignment.Replicas = ids{1, 2}
			f.leaving = append(f.leaving, deletionOf(f.p, 3).PartitionReplica, deletionOf(f.p, 4).PartitionReplica)
		}, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			f := withLog()
			f.note(deletionOf(f.p, 3), deletionOf(f.p, 4))
			f.p.Assignment.Replicas = ids{1, 2, 3, 4}
			tc.change(f)
			work := f.failover()
			wantDeletions(t, work.Repeat)
			var want []*statemachine.Partition
			if tc.withdrawn {
				want = append(want, f.p)
			}
			if !slices.Equal(work.Withdrawn, want) {
				t.Errorf("%d partitions count as withdrawn, want %d", len(work.Withdrawn), len(want))
			}
			f.wantWarnings(t)
			f.wantNote(t, false)
		})
	}
}

func TestNotesThatCannotBeReadAreReportedAndLeftAlone(t *testing.T) {
	t.Parallel()
	const unreadable = "notes of replicas to delete cannot be read"
	list := zkpaths.Node{Children: []string{"other", "t"}}
	good := zkpaths.Node{Data: []byte(version2)}
	for _, tc := range []struct {
		name    string
		list    zkpaths.Node
		nodes   []zkpaths.Node
		repeats int
		warning string
	}{
		{"no parent", zkpaths.Node{Code: zkpaths.NoNode}, nil, 0, ""},
		{"the list is denied", zkpaths.Node{Code: zkpaths.NoAuth}, nil, 0, unreadable},
		{"a note has vanished", list, []zkpaths.Node{{Code: zkpaths.NoNode}, good}, 1, ""},
		{"a note is denied", list, []zkpaths.Node{{Code: zkpaths.NoAuth}, good}, 1, unreadable},
	} {
		t.Run(tc.name, func(t *testing.T) {
			f := withLog()
			f.Owed = newOwed(f.cfg)
			if f.Loaded() {
				t.Error("a new term counts as loaded")
			}
			if work := f.Load(tc.list, tc.nodes); len(work.Repeat) != tc.repeats || !f.Loaded() {
				t.Errorf("the successor repeats %v, and Loaded is %t", work.Repeat, f.Loaded())
			}
			f.wantWarnings(t, tc.warning)
			f.endEvent()
			f.wantWrites(t)
		})
	}
}
