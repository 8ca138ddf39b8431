package brokers_test

import (
	"slices"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/isrnotify"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// The expectations are those of spec/broker.md §5.1, §5.2 and §11.3, with one difference. After a refusal, Kafka
// skips the rest of a round of shrinks. We have sent those writes already, so we finish the ones that succeed.
func TestOneISRWriteOfABatchFails(t *testing.T) {
	for _, failure := range []string{"conflict", "conflict among repeated writes", "deleted znode", "refusal"} {
		t.Run(failure, func(t *testing.T) {
			forEachBatch(t, "0.9.0", func(t *testing.T, c batchCase) { failOneISRWrite(t, c, failure) })
		})
	}
}

func failOneISRWrite(t *testing.T, c batchCase, failure string) {
	l := newBatchLeader(t, c, brokers.Options{Version: c.directVersion()}, batchPartitions)
	failed := batchPartitions[c.failing]
	others := batchWithout(failed)
	l.trigger()
	l.wantSent(batchPartitions...)
	switch failure {
	case "conflict":
		l.setState(failed, l.leadership(1, l.old))
	case "conflict among repeated writes": // all but one conflict, and only the contents tell them apart
		l.setState(failed, l.leadership(1, l.new))
		for _, tp := range others[1:] {
			l.setState(tp, l.leadership(0, l.new))
		}
	case "deleted znode":
		l.zk.RemoveAll(l.admin, zkpaths.PartitionStatePath(failed))
	case "refusal":
		l.refuseWrite(failed)
	}
	l.step(l.performHeld())

	l.wantWritten(others...)
	l.wantAnnounced(others...)
	staysInFlight := c.from("2.8") // profile B
	if staysInFlight {
		l.wantState(l.pending(), failed)
	} else {
		l.wantState(l.unchanged(), failed)
	}
	throws := failure == "refusal" && c.from("1.1") // the exception passes both meters
	changes, failures := len(others), 0
	if !throws && !c.from("2.4") {
		changes++
	}
	if !throws && c.from("0.11.0") {
		failures++
	}
	l.wantMeters(changes, failures)

	// Profile A tries again with the version that it knows, which helps only after a refusal.
	l.trigger()
	if !staysInFlight {
		l.wantSent(failed)
		l.step(l.performHeld())
		if failure == "refusal" {
			l.wantWritten(failed)
			l.wantAnnounced(failed)
			return
		}
		l.wantState(l.unchanged(), failed)
	}
	l.wantSent()
	l.wantAnnounced()

	// A LeaderAndIsr brings the znode's version, and ends the change in flight.
	l.put(zkpaths.PartitionStatePath(failed), nil)
	for range 3 {
		l.setState(failed, l.leadership(1, l.old))
	}
	l.version = 3
	l.sendLeaderAndISR(failed, l.version)
	l.trigger()
	l.wantSent(failed)
	l.step(l.performHeld())
	l.wantWritten(failed)
	l.wantAnnounced(failed)
}

// All writes conflict with their own repetition. One whose znode cannot be read again has failed, although it is
// stored (spec/broker.md §5.2). An expired session also fails the reads that follow.
func TestOneReadAfterAConflictFails(t *testing.T) {
	for name, effect := range map[string]sim.Effect{"refusal": sim.FailWith, "expired session": sim.Expire} {
		t.Run(name, func(t *testing.T) {
			c := batchCase{release: kafka.V3_9IV0, shrinks: true, failing: 2}
			l := newBatchLeader(t, c, brokers.Options{Version: c.directVersion()}, batchPartitions)
			l.trigger()
			for _, tp := range batchPartitions {
				l.setState(tp, l.leadership(0, l.new))
			}
			l.store.Inject(sim.Fault{Op: "get", Skip: c.failing, Effect: effect, Code: zkpaths.NoAuth})
			l.step(l.performHeld())

			unread := batchPartitions[c.failing : c.failing+1]
			if effect == sim.Expire {
				unread = batchPartitions[c.failing:]
			}
			l.wantWritten(batchWithout(unread...)...)
			l.wantState(l.pending(), unread...)
			l.wantMeters(len(batchPartitions)-len(unread), len(unread))
		})
	}
}

// Kafka's round of shrinks ends at the first refusal, so a later partition is tried at the next round even in
// profile B (spec/broker.md §3.1). Each expansion is a call of its own, and stays in flight there (§5.2).
func TestTwoISRWritesOfABatchAreRefused(t *testing.T) {
	forEachBatch(t, "0.9.0", func(t *testing.T, c batchCase) {
		l := newBatchLeader(t, c, brokers.Options{Version: c.directVersion()}, batchPartitions)
		const alsoFailing = 1
		first, second := batchPartitions[min(c.failing, alsoFailing)], batchPartitions[max(c.failing, alsoFailing)]
		l.refuseWrite(first)
		l.refuseWrite(second)
		l.trigger()
		l.step(l.performHeld())
		l.wantWritten(batchWithout(first, second)...)
		l.wantAnnounced(batchWithout(first, second)...)
		if c.from("0.11.0") && !c.from("1.1") { // nothing is thrown yet, so the round goes on and counts both (§5.1)
			l.wantMeters(len(batchPartitions), 2)
		}

		l.trigger()
		switch {
		case !c.from("2.8"):
			l.wantSent(first, second)
		case c.shrinks:
			l.wantSent(second)
		default:
			l.wantSent()
		}
	})
}

// Kafka announces in one znode, and keeps its set and its times after an error (spec/broker.md §6.5). We may need
// several, so only the partitions of those that were not created wait for the next check.
func TestOneZnodeOfAnAnnouncementFails(t *testing.T) {
	failures := []struct {
		name  string
		fault sim.Fault
	}{
		{"conflict", sim.Fault{Effect: sim.FailWith, Code: zkpaths.NodeExists}},
		{"refusal", sim.Fault{Effect: sim.FailWith, Code: zkpaths.NoAuth}},
		{"expired session", sim.Fault{Effect: sim.Expire}},
	}
	for _, failure := range failures {
		t.Run(failure.name, func(t *testing.T) {
			forEachBatch(t, "0.9.0", func(t *testing.T, c batchCase) { failOneAnnouncedZnode(t, c, failure.fault) })
		})
	}
}

func failOneAnnouncedZnode(t *testing.T, c batchCase, fault sim.Fault) {
	// Each partition gets a znode of its own. The linger never ends, so the second check announces only if the
	// failure has not restarted the max delay.
	times := isrnotify.Options{MaxPayload: 1, Linger: 24 * time.Hour, MaxDelay: 5 * time.Second}
	l := newBatchLeader(t, c, brokers.Options{Version: c.directVersion(), Announcements: times}, batchPartitions)
	l.trigger()
	l.step(l.performHeld())
	fault.Op, fault.Skip = "create", c.failing
	l.store.Inject(fault)
	missing := batchPartitions[c.failing : c.failing+1]
	if fault.Effect == sim.Expire {
		missing = batchPartitions[c.failing:]
	}
	l.wantAnnounced(batchWithout(missing...)...)

	if fault.Effect == sim.Expire {
		l.step(brokers.SessionExpired{})
		l.store.Reconnect()
		l.step(brokers.SessionEstablished{})
	}
	l.pass(isrnotify.DefaultCheckPeriod)
	if got := l.takeAnnounced(); !slices.Equal(got, missing) {
		t.Fatalf("the next check announces %v, want %v", got, missing)
	}
	l.wantAnnounced()
}

func (l *batchLeader) setState(tp kafka.TopicPartition, state kafka.Leadership) {
	l.zk.Write(l.admin, zkserver.Op{Kind: zkserver.OpSet, Path: zkpaths.PartitionStatePath(tp),
		Data: zkpaths.EncodePartitionState(state), Version: -1})
}

// refuseWrite fails the next write of a state znode.
func (l *batchLeader) refuseWrite(tp kafka.TopicPartition) {
	l.store.Inject(sim.Fault{Op: "set", Path: zkpaths.PartitionStatePath(tp), Effect: sim.FailWith, Code: zkpaths.NoAuth})
}

// wantWritten checks that the leader and the state znodes have the new ISR.
func (l *batchLeader) wantWritten(tps ...kafka.TopicPartition) {
	l.t.Helper()
	l.wantState(l.committed(), tps...)
	for _, tp := range tps {
		data, stat, _ := l.zk.Tree.GetData(zkserver.Who{}, zkpaths.PartitionStatePath(tp))
		stored, err := zkpaths.DecodePartitionState(tp, data, stat.Version)
		if err != nil || !slices.Equal(stored.ISR, l.new) || stat.Version != l.version+1 {
			l.t.Fatalf("the znode of %s has %s in version %d, want the ISR %v in version %d", tp, data, stat.Version, l.new, l.version+1)
		}
	}
}

// wantAnnounced lets the linger pass.
func (l *batchLeader) wantAnnounced(want ...kafka.TopicPartition) {
	l.t.Helper()
	if got := l.awaitAnnouncement(); !slices.Equal(got, want) {
		l.t.Fatalf("the leader announces %v, want %v", got, want)
	}
}
