package controller

import (
	"context"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/controller/internal/damage"
	"github.com/zkcontroller/zkcontroller/controller/internal/problem"
	"github.com/zkcontroller/zkcontroller/controller/internal/zkdeletion/deletionwait"
	"github.com/zkcontroller/zkcontroller/deletion"
	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// The timers of package deletionwait, which says when the znodes of a deleted topic may go.

// completeDueDeletions takes topics whose replicas are all deleted, and completes those that wait for nothing else.
func (c *Controller) completeDueDeletions(ctx context.Context, names []string) error {
	due, next := c.deletionWait.Due(names, c.opts.DeletionLinger, c.opts.Now)
	if next > 0 {
		c.schedule(next, lingerOver{})
	}
	return c.completeDeletions(ctx, due)
}

// awaitConfirmations starts waiting for all brokers to confirm that the topics of ps are gone.
func (c *Controller) awaitConfirmations(ps []*statemachine.Partition) {
	topics, brokers := deletionwait.Announced(ps), c.state.BrokerIDs()
	if len(topics) > 0 && len(brokers) > 0 {
		c.deletionWait.Expect(topics, brokers, c.startConfirmTimer())
	}
}

// startConfirmTimer schedules a confirmTimeout, and returns the present time.
func (c *Controller) startConfirmTimer() time.Time {
	c.schedule(deletionwait.Patience, confirmTimeout{})
	return c.opts.Now()
}

// confirmTimeout is the timer event that ends the wait for confirmations.
type confirmTimeout struct{}

func (confirmTimeout) Kind() events.Kind { return events.TopicDeletionKind }
func (confirmTimeout) Name() string      { return "ConfirmTimeout" }

// onConfirmTimeout continues without the brokers that have not responded in time.
func (c *Controller) onConfirmTimeout(ctx context.Context, e confirmTimeout) error {
	c.scheduled.cancel(e)
	overdue, othersRemain := c.deletionWait.Expire(c.opts.Now())
	for _, o := range overdue {
		line := problem.Warning("brokers have not confirmed that the topic is gone; it is deleted without them", logrus.Fields{"topic": o.Topic, "brokers": o.Silent})
		c.problems.Report(line, Problem{Subject: "deletion of " + o.Topic, Outcome: Accepted, Topic: o.Topic, Brokers: o.Silent,
			Reason: humanize.Brokers(o.Silent) + " did not confirm that the topic is gone",
			Remedy: "if clients still see the topic there, restart " + humanize.Brokers(o.Silent)})
	}
	if othersRemain {
		c.startConfirmTimer() // event logs have its read of the clock
	}
	if len(overdue) == 0 {
		return nil
	}
	return c.completeDueDeletions(ctx, deletion.Resume(c.state).Complete)
}

// deleteLater reports a topic whose znodes could not be deleted and schedules a retry. Its marker stays, so the
// next controller also finds it.
func (c *Controller) deleteLater(name string, why error) {
	c.damage.Block(zkpaths.TopicPath(name), "deletion", "the topic's replicas are deleted, its nodes cannot be: "+why.Error(),
		damage.RemedyFor(why, "delete them")+"; it keeps retrying, and the marker stays")
	c.deletionWait.Failed(name)
	c.schedule(retryDelay, deletionRetry{})
}

// deletionRetry is the timer event of deleteLater.
type deletionRetry struct{}

func (deletionRetry) Kind() events.Kind { return events.TopicDeletionKind }
func (deletionRetry) Name() string      { return "DeletionRetry" }

func (c *Controller) onDeletionRetry(ctx context.Context, e deletionRetry) error {
	c.scheduled.cancel(e)
	c.deletionWait.Retry()
	return c.resumeDeletions(ctx)
}

// lingerOver is the timer event for topics that Options.DeletionLinger keeps queued.
type lingerOver struct{}

func (lingerOver) Kind() events.Kind { return events.TopicDeletionKind }
func (lingerOver) Name() string      { return "DeletionLingerOver" }

func (c *Controller) onLingerOver(ctx context.Context, e lingerOver) error {
	c.scheduled.cancel(e)
	return c.resumeDeletions(ctx)
}
