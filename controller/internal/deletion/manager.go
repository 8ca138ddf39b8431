package deletion

import (
	"context"
	"slices"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/edits"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/explain"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/outbox"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/pending"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/settings"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/timers"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/zkclient"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/reassign"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Manager is Kafka's TopicDeletionManager. It deletes the replicas of queued topics, and then their znodes. planPass
// says what is due in each pass.
type Manager struct {
	Deps

	deletionWait *znodeWaits
}

// Deps is all that the Manager can reach.
type Deps struct {
	Settings              *settings.Settings
	State                 *statemachine.Context
	Timers                *timers.Scheduler
	ZKClient              *zkclient.Client
	Outbox                *outbox.Outbox
	PartitionStateMachine *statemachine.PartitionStateMachine
	ReplicaStateMachine   *statemachine.ReplicaStateMachine
	Reassignments         *reassign.Manager
	Ledger                *pending.Ledger
	Edits                 *edits.Topics
	Damage                *problem.Damage

	explain.Reporters
}

// New returns the Manager of a term.
func New(d Deps) *Manager {
	return &Manager{Deps: d, deletionWait: newZnodeWaits()}
}

// Init is Kafka's method of that name. It queues the topics whose markers a failover has found.
func (m *Manager) Init(names []string) {
	for _, name := range names {
		if m.Damage.TopicUnusable(name) && m.State.Topic(name) == nil {
			continue // its replicas are not known: nothing is deleted by a guess
		}
		m.queueDeletion(name)
	}
	for _, name := range ineligibleAtFailover(m.State) {
		m.State.SetIneligible(name)
	}
}

// EnqueueTopicsForDeletion is Kafka's method of that name. It queues topics and starts the eligible ones.
func (m *Manager) EnqueueTopicsForDeletion(ctx context.Context, names []string) error {
	for _, name := range names {
		if !m.State.Queued(name) {
			m.queueDeletion(name)
			m.Repeats.Log(m.Log.WithField("topic", name), logrus.InfoLevel, "topic is queued for deletion")
		}
	}
	return m.ResumeDeletions(ctx)
}

// queueDeletion queues a topic and ends its reassignments, leaving the assignments as they are. They could not
// complete: brokers no longer serve a queued topic to followers.
func (m *Manager) queueDeletion(name string) {
	m.State.Queue(name)
	m.Explain.Review(name)
	if t := m.State.Topic(name); t != nil {
		m.Explain.AbandonedMoves(t)
		for _, p := range t.Partitions() {
			m.State.SetMoving(p.TopicPartition, false)
		}
	}
}

func (m *Manager) markTopicIneligibleForDeletion(names ...string) {
	for _, name := range names {
		m.State.SetIneligible(name)
		m.Explain.Review(name)
	}
}

// ResumeDeletions is Kafka's method of that name. It makes one pass over the queue.
func (m *Manager) ResumeDeletions(ctx context.Context) error {
	if len(m.State.QueuedTopics()) == 0 {
		return nil
	}
	pass := planPass(m.State)
	if err := m.completeDueDeletions(ctx, pass.Complete); err != nil {
		return err
	}
	if err := m.ReplicaStateMachine.HandleStateChanges(ctx, pass.Retry, statemachine.OfflineReplica); err != nil {
		return err
	}
	if len(pass.Start) == 0 {
		return nil
	}
	return m.onTopicDeletion(ctx, pass.Start)
}

// onTopicDeletion is Kafka's method of that name. It removes topics from the metadata and has brokers delete their replicas
// (spec/controller.md §7.6, "Start deletion").
func (m *Manager) onTopicDeletion(ctx context.Context, names []string) error {
	s := planStart(m.State, names)
	for _, to := range []statemachine.PartitionState{statemachine.OfflinePartition, statemachine.NonExistentPartition} {
		if err := m.PartitionStateMachine.HandleStateChangesWithoutElection(ctx, s.Unseen, to); err != nil {
			return err
		}
	}
	for _, name := range s.Topics {
		m.State.SetDeletionStarted(name)
		m.Reassignments.DeleteLeavingReplicas(name)
	}
	err := m.Outbox.Merge(func() error {
		m.Outbox.AddMetadata(m.State.BrokerIDs(), s.All)
		m.awaitConfirmations(s.All)
		if err := m.ReplicaStateMachine.HandleLegalStateChanges(ctx, s.Dead, statemachine.ReplicaDeletionIneligible); err != nil {
			return err
		}
		live := statemachine.SortedReplicas(s.Live)
		if err := m.ReplicaStateMachine.OfflineForDeletion(ctx, live); err != nil {
			return err
		}
		return m.ReplicaStateMachine.HandleLegalStateChanges(ctx, live, statemachine.ReplicaDeletionStarted)
	})
	m.markTopicIneligibleForDeletion(s.Ineligible...)
	return err
}

// OnStopReplicaResponse learns which replicas are deleted. After an error of the
// whole request they wait for their broker's next registration, as in Kafka (spec/controller.md §6.6).
func (m *Manager) OnStopReplicaResponse(ctx context.Context, e events.StopReplicaResponse) error {
	if m.isOutdated(e) {
		return nil
	}
	var failed, deleted []statemachine.Replica
	for _, s := range e.Request.Partitions {
		p := m.State.Partition(s.TopicPartition)
		if !s.Delete || s.LeaderEpoch != kafka.EpochDuringDelete || p == nil || !m.State.DeletionStarted(s.TopicPartition.Topic) {
			continue // also a replica that a reassignment removed
		}
		r := statemachine.Replica{Partition: p, Broker: e.Broker}
		code, answered := e.Errors[s.TopicPartition]
		switch {
		case code != kafka.NoError:
			failed = append(failed, r)
		case answered && e.Error == kafka.NoError:
			deleted = append(deleted, r)
		}
	}
	if len(failed) > 0 {
		m.Explain.FailedDeletions(e, failed)
		if err := m.FailReplicaDeletion(ctx, failed); err != nil {
			return err
		}
	}
	if len(deleted) == 0 {
		return nil
	}
	queued, _ := SplitByQueued(m.State, deleted)
	if err := m.ReplicaStateMachine.HandleLegalStateChanges(ctx, queued, statemachine.ReplicaDeletionSuccessful); err != nil {
		return err
	}
	return m.ResumeDeletions(ctx)
}

// isOutdated reports whether a response belongs to an earlier term, or to an earlier registration of its broker. The
// failover or the broker's start has since created the replicas again, so only the response to the next StopReplica
// shows that they are gone. Kafka's controller takes either response, and can leave an empty replica behind.
//
// An epoch that is not positive is unknown, as in old event logs and in responses that programs build themselves.
func (m *Manager) isOutdated(e events.StopReplicaResponse) bool {
	sent := e.Request.Header
	broker, _ := m.State.Broker(e.Broker)
	earlierTerm := 0 < sent.ControllerEpoch && sent.ControllerEpoch < m.State.Epoch
	earlierRegistration := 0 < sent.BrokerEpoch && sent.BrokerEpoch < broker.Epoch
	return earlierTerm || earlierRegistration
}

// FailReplicaDeletion marks replicas and their topics as ineligible for deletion.
func (m *Manager) FailReplicaDeletion(ctx context.Context, rs []statemachine.Replica) error {
	queued, _ := SplitByQueued(m.State, rs)
	if len(queued) == 0 {
		return nil
	}
	if err := m.ReplicaStateMachine.HandleLegalStateChanges(ctx, queued, statemachine.ReplicaDeletionIneligible); err != nil {
		return err
	}
	m.markTopicIneligibleForDeletion(TopicsOf(queued)...)
	return m.ResumeDeletions(ctx)
}

// ResumeDeletionForTopics marks topics as eligible again and continues their deletion.
func (m *Manager) ResumeDeletionForTopics(ctx context.Context, names []string) error {
	found := false
	for _, name := range names {
		if m.State.Queued(name) {
			m.State.ClearIneligible(name)
			m.Explain.Review(name)
			found = true
		}
	}
	if !found {
		return nil
	}
	return m.ResumeDeletions(ctx)
}

// completeDeleteTopics forgets topics whose replicas are all deleted: replicas,
// then the topic's nodes depth first, its configuration, and last the marker
// (spec/controller.md §7.6, I-15). A crash in between is repaired at failover.
func (m *Manager) completeDeleteTopics(ctx context.Context, names []string) error {
	for _, name := range names {
		t := m.State.Topic(name)
		if t == nil {
			continue
		}
		rs := replicasIn(t, statemachine.ReplicaDeletionSuccessful)
		if err := m.ReplicaStateMachine.HandleStateChanges(ctx, rs, statemachine.NonExistentReplica); err != nil {
			return err
		}
	}
	deleted, err := m.deleteNodes(ctx, names)
	if err != nil {
		return err
	}
	for _, name := range deleted {
		m.Repeats.Log(m.Log.WithField("topic", name), logrus.InfoLevel, "topic is deleted")
		m.ForgetTopic(name)
		m.State.ClearIneligible(name)
	}
	if len(deleted) == 0 {
		return nil
	}
	return m.Reassignments.RemoveEntriesOfDeleted(ctx, deleted)
}

// replicasIn returns the replicas of a topic that are in a state.
func replicasIn(t *statemachine.Topic, s statemachine.ReplicaState) (rs []statemachine.Replica) {
	for _, p := range t.Partitions() {
		for _, id := range p.Assignment.Replicas {
			if p.Replica(id) == s {
				rs = append(rs, statemachine.Replica{Partition: p, Broker: id})
			}
		}
	}
	return rs
}

// TopicsOf returns the distinct topics of replicas, sorted.
func TopicsOf(rs []statemachine.Replica) []string {
	out := slicesx.Map(rs, func(r statemachine.Replica) string { return r.TopicPartition.Topic })
	slices.Sort(out)
	return slices.Compact(out)
}

// ForgetTopic removes a topic from memory, with its pending work and its reports.
func (m *Manager) ForgetTopic(name string) {
	if m.State.Queued(name) && m.State.Topic(name) != nil {
		m.Recorder.TopicDeleted(name)
	}
	m.Explain.TopicGone(name)
	m.Edits.ForgetCreation(m.State.Topic(name))
	m.PartitionStateMachine.ForgetStates(name)
	m.Ledger.ForgetTopic(name)
	m.deletionWait.Forget(name)
	for _, path := range []string{zkpaths.TopicPath(name), zkpaths.TopicConfigPath(name), zkpaths.DeleteTopicPath(name)} {
		m.Damage.ForgetTree(path)
	}
}
