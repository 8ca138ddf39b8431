package brokers_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// The tests isr_batch_* let one change of a batch fail, and the others succeed. This file has their common steps.

var batchReleases = strings.Fields(`0.9.0 0.10.0 0.10.1 0.10.2 0.11.0 1.0 1.1 2.0 2.1 2.2 2.3 2.4 2.5 2.6 2.7 2.8
	3.0 3.1 3.2 3.3 3.4 3.5 3.6 3.7 3.8 3.9`)

// batchPartitions are in the order in which a leader sends their changes.
var batchPartitions = []kafka.TopicPartition{
	{Topic: "a", Partition: 0}, {Topic: "a", Partition: 1},
	{Topic: "b", Partition: 0}, {Topic: "b", Partition: 1},
	{Topic: "c", Partition: 0},
}

// batchLag is long enough for an announcement between two rounds of shrinks.
const batchLag = 100 * time.Second

// batchCase says which change of which batch fails.
type batchCase struct {
	release kafka.ProtocolVersion
	shrinks bool // or else it expands
	failing int  // in batchPartitions
}

// forEachBatch lets the first, a middle and the last change fail, in each release from oldest on.
func forEachBatch(t *testing.T, oldest string, test func(*testing.T, batchCase)) {
	for _, name := range batchReleases[slices.Index(batchReleases, oldest):] {
		release, err := kafka.ParseProtocolVersion(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, kind := range []string{"shrink", "expand"} {
			for _, failing := range []int{0, 2, 4} {
				t.Run(fmt.Sprint(name, "/", kind, "/", batchPartitions[failing]), func(t *testing.T) {
					test(t, batchCase{release, kind == "shrink", failing})
				})
			}
		}
	}
}

// from reports whether the case has the given release or a later one.
func (c batchCase) from(release string) bool {
	version, err := kafka.ParseProtocolVersion(release)
	if err != nil {
		panic(err)
	}
	return c.release.AtLeast(version)
}

// directVersion is the latest protocol version in which a leader of the release writes the state znodes.
func (c batchCase) directVersion() kafka.ProtocolVersion {
	if c.from("2.7") {
		return kafka.V2_6IV0
	}
	return c.release
}

// batchLeader leads partitions whose only follower is broker 2.
type batchLeader struct {
	*stepper
	batchCase
	led      []kafka.TopicPartition
	old, new []kafka.BrokerID // the ISR before and after the change
	version  int32            // of each state znode before the change
}

// newBatchLeader returns a leader that changes all ISRs at the next trigger. From then on, its ISR writes and its
// AlterPartition requests are held.
func newBatchLeader(t *testing.T, c batchCase, o brokers.Options, led []kafka.TopicPartition) *batchLeader {
	o.Release, o.ReplicaLagTimeMax = c.release, batchLag
	l := &batchLeader{stepper: newStepper[brokers.Exit](t, o), batchCase: c, led: led}
	l.old, l.new = []kafka.BrokerID{1}, []kafka.BrokerID{1, 2}
	for _, tp := range led {
		l.create(tp, 1, 2)
	}
	if c.shrinks {
		l.fetch()
		l.awaitAnnouncement()
		l.step(brokers.Produce{Request: producingTo(brokers.AcksLeader, led...), Reply: func([]brokers.ProduceResult) {}})
		l.old, l.new, l.version = l.new, l.old, 1
	}
	l.holds = func(e brokers.Effect) bool {
		switch e.(type) {
		case brokers.WriteISRs, brokers.AskAlterPartition:
			return true
		}
		return false
	}
	return l
}

func (l *batchLeader) fetch() {
	request := &brokers.FetchRequest{Replica: 2, ReplicaEpoch: kafka.NoBrokerEpoch}
	for _, tp := range l.led {
		request.Rows = append(request.Rows, brokers.FetchRow{Partition: tp, LeaderEpoch: -1, LastFetchedEpoch: -1})
	}
	l.step(brokers.Fetch{Request: request, Reply: func([]brokers.FetchResult) {}})
}

// trigger makes the leader propose the change for each partition that lacks it, and has none in flight.
func (l *batchLeader) trigger() {
	if l.shrinks {
		l.pass(2 * batchLag)
	} else {
		l.fetch()
	}
}

// wantSent checks the partitions of the one write or request that is held. Without partitions, none may be held.
func (l *batchLeader) wantSent(want ...kafka.TopicPartition) {
	l.t.Helper()
	var sent []kafka.TopicPartition
	for _, e := range l.held {
		switch e := e.(type) {
		case brokers.WriteISRs:
			for _, row := range e.Rows {
				sent = append(sent, row.Partition)
			}
		case brokers.AskAlterPartition:
			for _, row := range e.Request.Partitions {
				sent = append(sent, row.Partition)
			}
		}
	}
	if len(l.held) > 1 || !slices.Equal(sent, want) {
		l.t.Fatalf("the leader sends %v in %d batches, want %v", sent, len(l.held), want)
	}
}

// batchState is what a leader knows of a partition.
type batchState struct {
	isr, maximal  []kafka.BrokerID
	inFlight      bool
	version       int32
	highWatermark int64
}

// unchanged is the state before the change.
func (l *batchLeader) unchanged() batchState {
	return batchState{isr: l.old, maximal: l.old, version: l.version}
}

// pending is the state with the change in flight (spec/broker.md §4.3).
func (l *batchLeader) pending() batchState {
	return batchState{isr: l.old, maximal: []kafka.BrokerID{1, 2}, inFlight: true, version: l.version}
}

// committed is the state after the change. A shrink commits the record that the follower lacks (spec/broker.md §3.4).
func (l *batchLeader) committed() batchState {
	s := batchState{isr: l.new, maximal: l.new, version: l.version + 1}
	if l.shrinks {
		s.highWatermark = 1
	}
	return s
}

func (l *batchLeader) wantState(want batchState, tps ...kafka.TopicPartition) {
	l.t.Helper()
	all := l.b.Snapshot().Partitions
	for _, tp := range tps {
		p := all[slices.IndexFunc(all, func(p brokers.PartitionSnapshot) bool { return p.Partition == tp })]
		got := batchState{p.ISR, p.MaximalISR, p.Pending != "", p.PartitionEpoch, p.Log.HighWatermark}
		if fmt.Sprint(got) != fmt.Sprint(want) {
			l.t.Fatalf("%s is %+v, want %+v", tp, got, want)
		}
	}
}

// wantMeters checks the meter of the batch's kind of change, and FailedIsrUpdatesPerSec.
func (l *batchLeader) wantMeters(changes, failures int) {
	l.t.Helper()
	counters := l.b.Snapshot().Counters
	got := counters.ISRExpands
	if l.shrinks {
		got = counters.ISRShrinks
	}
	if got != changes || counters.FailedISRUpdates != failures {
		l.t.Fatalf("the meters show %d changes and %d failures, want %d and %d", got, counters.FailedISRUpdates, changes, failures)
	}
}

// leadership returns what the controller could store for a partition.
func (l *batchLeader) leadership(leaderEpoch int32, isr []kafka.BrokerID) kafka.Leadership {
	return kafka.Leadership{
		LeaderAndISR:    kafka.LeaderAndISR{Leader: 1, LeaderEpoch: leaderEpoch, ISR: isr},
		ControllerEpoch: fromController.ControllerEpoch,
	}
}

// sendLeaderAndISR begins leader epoch 1 with the old ISR.
func (l *batchLeader) sendLeaderAndISR(tp kafka.TopicPartition, version int32) {
	state := &control.PartitionState{TopicPartition: tp, Leadership: l.leadership(1, l.old)}
	state.Replicas, state.ZKVersion = []kafka.BrokerID{1, 2}, version
	request := &control.LeaderAndISRRequest{Header: fromController, Partitions: []*control.PartitionState{state}}
	l.step(brokers.Control{Request: request, Reply: func(control.Response) {}})
}

// awaitAnnouncement lets the linger pass, and returns what takeAnnounced does.
func (l *batchLeader) awaitAnnouncement() []kafka.TopicPartition {
	l.pass(7500 * time.Millisecond)
	return l.takeAnnounced()
}

// takeAnnounced deletes the notifications, as the controller does, and returns their partitions.
func (l *batchLeader) takeAnnounced() (announced []kafka.TopicPartition) {
	children, _, _ := l.zk.Tree.GetChildren(zkserver.Who{}, zkpaths.ISRNotifications)
	for _, child := range children {
		path := zkpaths.ISRNotifications + "/" + child
		data, _, _ := l.zk.Tree.GetData(zkserver.Who{}, path)
		named, err := zkpaths.DecodeISRNotification(path, data)
		if err != nil {
			l.t.Fatal(err)
		}
		announced = append(announced, named...)
		l.zk.RemoveAll(l.admin, path)
	}
	kafka.SortPartitions(announced)
	return announced
}

func batchWithout(tps ...kafka.TopicPartition) []kafka.TopicPartition {
	return slices.DeleteFunc(slices.Clone(batchPartitions), func(tp kafka.TopicPartition) bool { return slices.Contains(tps, tp) })
}
