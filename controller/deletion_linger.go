package controller

import (
	"context"
	"time"

	"github.com/zkcontroller/zkcontroller/events"
)

// lingerOver is the timer event for topics that Options.DeletionLinger keeps queued.
type lingerOver struct{}

func (lingerOver) Kind() events.Kind { return events.TopicDeletionKind }
func (lingerOver) Name() string      { return "DeletionLingerOver" }

func (c *Controller) onLingerOver(ctx context.Context, e lingerOver) error {
	c.scheduled.cancel(e)
	return c.resumeDeletions(ctx)
}

// withoutLingering returns those of the topics whose replicas have been gone for Options.DeletionLinger,
// and sets the timer for the others.
func (c *Controller) withoutLingering(names []string) (due []string) {
	if c.opts.DeletionLinger <= 0 || len(names) == 0 {
		return names
	}
	now := c.opts.Now()
	var soonest time.Duration
	for _, name := range names {
		if _, ok := c.lingering[name]; !ok {
			c.lingering[name] = now.Add(c.opts.DeletionLinger)
		}
		if left := c.lingering[name].Sub(now); left <= 0 {
			due = append(due, name)
		} else if soonest == 0 || left < soonest {
			soonest = left
		}
	}
	if soonest > 0 {
		c.schedule(soonest, lingerOver{})
	}
	return due
}
