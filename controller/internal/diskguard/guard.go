package diskguard

import (
	"context"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/explain"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/lostdisks"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/settings"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/timers"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/witness"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/zkclient"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/diskcheck"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/reassign"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// Guard has no effect without Disks.
type Guard struct {
	Deps
}

// Deps is all that the Guard can reach.
type Deps struct {
	Settings              *settings.Settings
	State                 *statemachine.Context
	Timers                *timers.Scheduler
	ZKClient              *zkclient.Client
	PartitionStateMachine *statemachine.PartitionStateMachine
	ReplicaStateMachine   *statemachine.ReplicaStateMachine
	Reassignments         *reassign.Manager
	Witness               *witness.Wait
	Outage                *witness.Outage
	Disks                 Disks
	LostDisks             *lostdisks.Inquiry
	Unaskable             *lostdisks.Unaskable

	explain.Reporters
}

// New returns the Guard of a term.
func New(d Deps) *Guard {
	return &Guard{Deps: d}
}

// Disks asks brokers what their log directories hold. Package dedicated implements it.
type Disks interface {
	// AskDisks replaces the question to a broker. It does not wait.
	AskDisks(b kafka.Broker, q diskcheck.DiskQuestion, late events.Event)
	// AwaitDisks waits briefly for the answers of the brokers.
	AwaitDisks([]kafka.BrokerID)
	// DiskAnswer returns what a broker has said about some partitions, and ends the question. If there is no answer
	// yet, it returns false, and late is queued when there is one.
	DiskAnswer(kafka.BrokerID, []kafka.TopicPartition) (diskcheck.DiskAnswer, bool)
}

// disksPatience is longer than a broker takes from its registration to its first answer.
const disksPatience = 10 * time.Second

// AskForFolders makes new registrations unverified, and asks their brokers.
func (g *Guard) AskForFolders(brokers []kafka.Broker) {
	if !g.Settings.GuardsDisks {
		return
	}
	for _, b := range g.LostDisks.Registered(brokers) {
		g.Disks.AskDisks(b, diskcheck.WhichLackFolders, disksDescribed{})
	}
}

// AwaitFolders waits briefly for brokers that were just asked, and returns those that are verified. If they answer
// promptly, the elections are those that would be made without the guard. The others start in processDisksDescribed.
func (g *Guard) AwaitFolders(ids []kafka.BrokerID) (verified []kafka.BrokerID) {
	unverified := slicesx.Filter(ids, g.State.Unverified)
	if len(unverified) == 0 {
		return ids
	}
	g.Witness.WithdrawEarly() // a broker that has just registered would get that question during the wait
	g.Disks.AwaitDisks(unverified)
	late := kafka.Without(unverified, g.Verify(unverified))
	if len(late) > 0 {
		g.restartPatience()
	}
	return kafka.Without(ids, late)
}

// Verify takes the answers of those unverified brokers that have one, and returns these brokers.
func (g *Guard) Verify(ids []kafka.BrokerID) (verified []kafka.BrokerID) {
	var answers []diskcheck.DiskAnswer
	for _, id := range ids {
		about, open := g.LostDisks.FolderQuestion(id)
		if !open {
			continue
		}
		if answer, ok := g.takeAnswer(id, about); ok {
			g.LostDisks.SetFolders(id, about, answer)
			verified, answers = append(verified, id), append(answers, answer)
		}
	}
	g.Unaskable.Report(g.Problems, answers)
	return verified
}

// takeAnswer returns a broker's answer if there is one, and records it for a replay.
func (g *Guard) takeAnswer(id kafka.BrokerID, about []kafka.TopicPartition) (diskcheck.DiskAnswer, bool) {
	answer, ok := g.Disks.DiskAnswer(id, about)
	if ok {
		g.Recorder.DiskAnswer(answer)
	}
	return answer, ok
}

// TakeRecordAnswers takes what brokers have said about their records. ReleaseMissing acts on it, except for the
// unclean elections that have waited for it, which are repeated here.
func (g *Guard) TakeRecordAnswers(ctx context.Context) error {
	answered := map[kafka.TopicPartition]bool{}
	for _, id := range g.State.BrokerIDs() {
		about, open := g.LostDisks.RecordQuestion(id)
		if !open {
			continue
		}
		if answer, ok := g.takeAnswer(id, about); ok {
			g.LostDisks.SetRecords(id, answer)
			for _, tp := range about {
				if g.LostDisks.Awaited(g.State.Partition(tp)) {
					answered[tp] = true
				}
			}
		}
	}
	if len(answered) == 0 {
		return nil
	}
	ps, err := g.PartitionStateMachine.NeedingLeaders(ctx, "")
	if err != nil {
		return err
	}
	ps = slicesx.Filter(ps, func(p *statemachine.Partition) bool { return answered[p.TopicPartition] })
	_, err = g.PartitionStateMachine.HandleStateChanges(ctx, ps, statemachine.OnlinePartition, statemachine.OfflineElection)
	return err
}

// restartPatience restarts the time after which silent brokers are reported.
func (g *Guard) restartPatience() {
	g.Timers.Cancel(disksOverdue{})
	g.Timers.Schedule(disksPatience, disksOverdue{})
}

// OnDisksOverdue reports the brokers that have not answered.
func (g *Guard) OnDisksOverdue() {
	g.Timers.Cancel(disksOverdue{})
	g.LostDisks.ReportUnverified()
}

// WithoutWithheld removes the replicas from rs that must get no LeaderAndIsr. Those of queued topics stay, so that
// their deletion goes on.
func (g *Guard) WithoutWithheld(rs []statemachine.Replica) []statemachine.Replica {
	state := g.State
	return slices.DeleteFunc(rs, func(r statemachine.Replica) bool {
		return state.Withheld(r.Partition, r.Broker) && !state.Queued(r.TopicPartition.Topic)
	})
}

// ReleaseMissing lets brokers create the folders that can do no harm any more, and empties the ISRs from which a
// successor would elect an empty replica. It follows every event, since many can give a partition a leader.
func (g *Guard) ReleaseMissing(ctx context.Context) error {
	if !g.Settings.GuardsDisks || g.Witness.HoldsAll() {
		return nil
	}
	review := g.LostDisks.Review()
	for _, b := range review.Ask {
		g.Disks.AskDisks(b, diskcheck.WhichLackRecords, disksDescribed{})
		g.restartPatience()
	}
	configs, err := g.ZKClient.Read(ctx, review.Reads)
	if err != nil {
		return err
	}
	released, startEmpty := g.LostDisks.Release(review, configs)
	if err := g.ReplicaStateMachine.HandleLegalStateChanges(ctx, released, statemachine.OnlineReplica); err != nil {
		return err
	}
	if len(startEmpty) == 0 {
		if err := g.ReplicaStateMachine.EmptyISRs(ctx, g.LostDisks.LeavingISRs(review)); err != nil {
			return err
		}
		answersExpected := g.Timers.Pending(disksOverdue{})
		g.LostDisks.ReportWaits(answersExpected)
		return nil
	}
	g.LostDisks.ReportEmptyStart(startEmpty)
	if err := g.PartitionStateMachine.TriggerOnlinePartitionStateChange(ctx, ""); err != nil {
		return err
	}
	if err := g.Reassignments.MaybeCompleteReassignment(ctx, statemachine.PartitionsOf(startEmpty)); err != nil {
		return err
	}
	return g.ReleaseMissing(ctx) // the other replicas of these partitions have a leader now
}

// ContinueMovesWithout continues the moves that may have waited for brokers that died unverified. It must follow all
// failures of the event, or a move could end in favor of a dead broker.
func (g *Guard) ContinueMovesWithout(ctx context.Context, dead []kafka.BrokerID) error {
	ids := slicesx.Filter(dead, g.State.Unverified)
	if len(ids) == 0 || g.Outage.Lasts() {
		return nil
	}
	return g.Reassignments.MaybeResumeReassignments(ctx, ids)
}

// MissingOn returns the brokers' replicas that have no folder, and can go offline.
func (g *Guard) MissingOn(ids []kafka.BrokerID) []statemachine.Replica {
	return statemachine.AbleTo(g.LostDisks.MissingOn(ids), statemachine.OfflineReplica)
}
