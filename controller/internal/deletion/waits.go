package deletion

import (
	"context"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/logmsg"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/timers"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// The timers of znodeWaits, which says when the znodes of a deleted topic may go.

// completeDueDeletions takes topics whose replicas are all deleted, and completes those that wait for nothing else.
func (m *Manager) completeDueDeletions(ctx context.Context, names []string) error {
	due, next := m.deletionWait.Due(names, m.Settings.DeletionLinger, m.Settings.Now)
	if next > 0 {
		m.Timers.Schedule(next, lingerOver{})
	}
	return m.completeDeleteTopics(ctx, due)
}

// awaitConfirmations starts waiting for all brokers to confirm that the topics of ps are gone.
func (m *Manager) awaitConfirmations(ps []*statemachine.Partition) {
	topics, brokers := announcedTopics(ps), m.State.BrokerIDs()
	if len(topics) > 0 && len(brokers) > 0 {
		m.deletionWait.Expect(topics, brokers, m.startConfirmTimer())
	}
}

// startConfirmTimer schedules a confirmTimeout, and returns the present time.
func (m *Manager) startConfirmTimer() time.Time {
	m.Timers.Schedule(MetadataPatience, confirmTimeout{})
	return m.Settings.Now()
}

// OnConfirmTimeout stops waiting for the UpdateMetadata responses that are overdue. A deletion still waits for each
// replica, so the words must hold whether or not a silent broker has one.
func (m *Manager) OnConfirmTimeout(ctx context.Context) error {
	m.Timers.Cancel(confirmTimeout{})
	overdue, othersRemain := m.deletionWait.Expire(m.Settings.Now())
	for _, o := range overdue {
		fields := logrus.Fields{"topic": o.Topic, "brokers": o.Silent}
		line := problem.Warning(logmsg.DeletionUnconfirmed, fields)
		m.Problems.Report(line, problem.Problem{Subject: "deletion of " + o.Topic, Outcome: problem.Accepted, Topic: o.Topic, Brokers: o.Silent,
			Reason: humanize.Brokers(o.Silent) + " did not confirm that the topic is gone; the deletion ends once every replica is deleted",
			Remedy: "if the deletion does not end, or clients still see the topic, restart " + humanize.Brokers(o.Silent)})
	}
	if othersRemain {
		m.startConfirmTimer() // event logs have its read of the clock
	}
	if len(overdue) == 0 {
		return nil
	}
	return m.CompleteDue(ctx)
}

// deleteLater reports a topic whose znodes could not be deleted and schedules a retry. Its marker stays, so the
// next controller also finds it.
func (m *Manager) deleteLater(name string, why error) {
	m.Damage.Block(zkpaths.TopicPath(name), "deletion", "the topic's replicas are deleted, its nodes cannot be: "+why.Error(),
		problem.RemedyFor(why, "delete them")+"; it keeps retrying, and the marker stays")
	m.deletionWait.Failed(name)
	m.Timers.Schedule(timers.RetryDelay, deletionRetry{})
}

// OnDeletionRetry tries again to delete the znodes that could not be deleted.
func (m *Manager) OnDeletionRetry(ctx context.Context) error {
	m.Timers.Cancel(deletionRetry{})
	m.deletionWait.Retry()
	return m.ResumeDeletions(ctx)
}

// OnLingerOver completes the deletions that Options.DeletionLinger has delayed.
func (m *Manager) OnLingerOver(ctx context.Context) error {
	m.Timers.Cancel(lingerOver{})
	return m.ResumeDeletions(ctx)
}

// OnUpdateMetadataResponse counts a broker's confirmation that topics are gone.
func (m *Manager) OnUpdateMetadataResponse(ctx context.Context, e events.UpdateMetadataResponse) error {
	if e.Error != kafka.NoError {
		m.Explain.Refusal(e.Broker, "an UpdateMetadata", e.Error, nil)
	}
	if !m.deletionWait.Confirm(e) {
		return nil
	}
	return m.CompleteDue(ctx)
}

// BrokersGone ends the waits for some brokers, and reports whether CompleteDue has work then.
func (m *Manager) BrokersGone(ids []kafka.BrokerID) bool { return m.deletionWait.BrokersGone(ids) }

// CompleteDue completes the deletions whose waits have ended.
func (m *Manager) CompleteDue(ctx context.Context) error {
	return m.completeDueDeletions(ctx, planPass(m.State).Complete)
}
