// Package zkstatemachine has Kafka's ZkPartitionStateMachine and ZkReplicaStateMachine. They read the state znodes, let package
// statemachine decide, write the result, and put the requests into the outbox.
package zkstatemachine

import (
	"context"
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/dynconfig"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/explain"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/outbox"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/pending"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/settings"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/zkclient"
	"github.com/zkcontroller/zkcontroller/internal/rules/transition"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// PartitionStateMachine changes the states of partitions, and elects their leaders.
type PartitionStateMachine struct {
	PartitionDeps
}

// PartitionDeps is all that the PartitionStateMachine can reach.
type PartitionDeps struct {
	Settings            *settings.Settings
	State               *statemachine.Context
	ZKClient            *zkclient.Client
	Outbox              *outbox.Outbox
	ReplicaStateMachine *ReplicaStateMachine
	Configs             *dynconfig.Watcher
	Demotions           *pending.Demotions
	Damage              *problem.Damage

	explain.Reporters
}

// NewPartitionStateMachine returns the PartitionStateMachine of a term.
func NewPartitionStateMachine(d PartitionDeps) *PartitionStateMachine {
	return &PartitionStateMachine{PartitionDeps: d}
}

// Changed is the result of HandleStateChanges.
type Changed struct {
	Done     []statemachine.PartitionChange
	Failures []statemachine.Failure
}

// InitializePartitionState gives every partition its first state (spec/controller.md §4.5).
func (sm *PartitionStateMachine) InitializePartitionState() {
	sm.State.EachPartition(func(p *statemachine.Partition) {
		switch {
		case !p.HasLeadership:
			sm.loadPartition(p, statemachine.NewPartition)
		case sm.State.Online(p, p.Leader):
			sm.loadPartition(p, statemachine.OnlinePartition)
		default:
			sm.loadPartition(p, statemachine.OfflinePartition)
		}
	})
}

// HandleStateChanges is Kafka's method of that name. It takes partitions to a state in six steps: read,
// plan, write, settle, commit, send (spec/controller.md §4.2, §4.6).
func (sm *PartitionStateMachine) HandleStateChanges(ctx context.Context, ps []*statemachine.Partition,
	to statemachine.PartitionState, s statemachine.Strategy) (Changed, error) {
	return sm.tryStateChanges(ctx, ps, to, s, zkclient.MaxRetries)
}

// HandleStateChangesWithoutElection is Kafka's handleStateChanges without a strategy, for any state but OnlinePartition.
func (sm *PartitionStateMachine) HandleStateChangesWithoutElection(ctx context.Context, ps []*statemachine.Partition, to statemachine.PartitionState) error {
	var unused statemachine.Strategy // only a change to OnlinePartition elects
	_, err := sm.HandleStateChanges(ctx, ps, to, unused)
	return err
}

// tryStateChanges is HandleStateChanges with a limit on the writes that may conflict.
func (sm *PartitionStateMachine) tryStateChanges(ctx context.Context, ps []*statemachine.Partition,
	to statemachine.PartitionState, s statemachine.Strategy, tries int) (Changed, error) {
	var all Changed
	for round := 0; len(ps) > 0; round++ {
		if round == tries {
			all.Failures = append(all.Failures, sm.reportConflicts(ps, to.String())...)
			break
		}
		plan, zk, err := sm.readAndPlan(ctx, ps, to, s, nil)
		if err != nil {
			return all, err
		}
		out, err := sm.ZKClient.Write(ctx, plan.Writes)
		if err != nil {
			sm.LeaderLog.Unconfirmed(plan, record.ElectedBy(s), zk)
			return all, fmt.Errorf("move to %s: %w", to, err)
		}
		res := plan.Settle(out)
		sm.commitPartitions(res, to, s, zk)
		if round == 0 {
			all.Done = res.Done
		} else {
			all.Done = append(all.Done, res.Done...)
		}
		all.Failures = append(all.Failures, res.Failures...)
		ps = res.Retry
	}
	sm.Outbox.SendUnlessMerging()
	return all, nil
}

// readAndPlan reads what it takes to move ps to a state, and plans that. The states that it returns include those of
// alsoRead, which share the read.
func (sm *PartitionStateMachine) readAndPlan(ctx context.Context, ps []*statemachine.Partition, to statemachine.PartitionState,
	s statemachine.Strategy, alsoRead []*statemachine.Partition) (*statemachine.PartitionPlan, zkclient.States, error) {
	need := statemachine.NeedState(ps, to)
	zk, err := sm.ZKClient.ReadStates(ctx, slices.Concat(need, alsoRead), false)
	if err != nil {
		return nil, nil, fmt.Errorf("move to %s: %w", to, err)
	}
	mayBeUnclean, err := sm.Configs.UncleanConfigs(ctx, need, zk, s)
	if err != nil {
		return nil, nil, fmt.Errorf("move to %s: %w", to, err)
	}
	return sm.State.PlanPartitions(ps, to, s, zk, mayBeUnclean), zk, nil
}

// commitPartitions puts settled transitions into memory, the outbox and the log.
func (sm *PartitionStateMachine) commitPartitions(res statemachine.PartitionResult, to statemachine.PartitionState,
	s statemachine.Strategy, zk zkclient.States) {
	sm.Demotions.ExpectOldLeaders(res.Done)
	sm.State.CommitPartitions(res.Done)
	sm.Outbox.AddChanges(res.Done)
	sm.StateLog.Partitions(to, record.ElectedBy(s), zk, res)
}

// reportConflicts logs and returns the failures of partitions that had MaxRetries version conflicts.
func (sm *PartitionStateMachine) reportConflicts(ps []*statemachine.Partition, to string) []statemachine.Failure {
	out := make([]statemachine.Failure, len(ps))
	for i, p := range ps {
		out[i] = statemachine.Failure{Partition: p.TopicPartition, Broker: kafka.NoLeader,
			From: p.State.String(), To: to, Err: zkclient.ErrTooManyConflicts}
	}
	sm.StateLog.Failures(out)
	return out
}

// TriggerOnlinePartitionStateChange is Kafka's method of that name. It elects leaders for the partitions of NeedingLeaders.
func (sm *PartitionStateMachine) TriggerOnlinePartitionStateChange(ctx context.Context, topic string) error {
	ps, err := sm.NeedingLeaders(ctx, topic)
	if err != nil {
		return err
	}
	_, err = sm.HandleStateChanges(ctx, ps, statemachine.OnlinePartition, statemachine.OfflineElection)
	return err
}

// NeedingLeaders returns all new and offline partitions, of one topic or of all, that are not being deleted.
func (sm *PartitionStateMachine) NeedingLeaders(ctx context.Context, topic string) ([]*statemachine.Partition, error) {
	var ps []*statemachine.Partition
	for _, t := range sm.State.Topics() {
		otherTopic := topic != "" && t.Name != topic
		if otherTopic || sm.State.Queued(t.Name) {
			continue
		}
		for _, p := range t.Partitions() {
			mayBeElected := p.State == statemachine.OfflinePartition && !sm.State.AwaitsVerification(p)
			if p.State == statemachine.NewPartition || mayBeElected {
				ps = append(ps, p)
			}
		}
	}
	return sm.Electable(ctx, ps)
}

// Electable returns ps without the new partitions whose state znode exists but is unreadable, since creating it
// would fail. It checks those znodes again, because an operator may have removed them.
func (sm *PartitionStateMachine) Electable(ctx context.Context, ps []*statemachine.Partition) ([]*statemachine.Partition, error) {
	if !sm.Damage.Any() {
		return ps, nil
	}
	var damaged []*statemachine.Partition
	for _, p := range ps {
		if p.State == statemachine.NewPartition && sm.Damage.StateUnusable(p.TopicPartition) {
			damaged = append(damaged, p)
		}
	}
	nodes, err := sm.ZKClient.Read(ctx, zkclient.ReadsOf(zkpaths.Exists, damaged, zkclient.StatePath))
	if err != nil {
		return nil, err
	}
	out := map[*statemachine.Partition]bool{}
	for i, p := range damaged {
		if nodes[i].Code == zkpaths.NoNode {
			sm.Damage.Forget(zkclient.StatePath(p))
		} else {
			out[p] = true
		}
	}
	return slices.DeleteFunc(ps, func(p *statemachine.Partition) bool { return out[p] }), nil
}

// loadPartition is loadReplica for a partition.
func (sm *PartitionStateMachine) loadPartition(p *statemachine.Partition, state statemachine.PartitionState) {
	sm.StateLog.Partition(p, state, transition.Loaded)
	p.State = state
}
