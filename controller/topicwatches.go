package controller

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// armDelay is how long watches on topics of our own making may wait, so that a
// burst of creations arms them in one go. Nothing is missed: arming reads.
const armDelay = 100 * time.Millisecond

// topicWatches are those that wait.
type topicWatches struct {
	unarmed []string
	list    bool      // the listing of /brokers/topics waits, too
	listed  time.Time // when it was last listed
	known   int       // topics in memory at the last listing or count
	unknown int       // children of /brokers/topics that were no known topic at the last listing
}

// armTopics is the timer event.
type armTopics struct{}

func (armTopics) Kind() events.Kind { return events.TopicChangeKind }
func (armTopics) Name() string      { return "ArmTopics" }
func (armTopics) Retryable()        {}

func (c *Controller) armLater(created []plannedTopic) {
	for _, p := range created {
		c.watches.unarmed = append(c.watches.unarmed, p.name)
	}
	if len(c.watches.unarmed) > 0 || c.watches.list {
		c.schedule(armDelay, armTopics{})
	}
}

// onArmTopics reads the topics created since the last time, with watches, and
// takes up what somebody changed in them meanwhile.
func (c *Controller) onArmTopics(ctx context.Context, e armTopics) error {
	c.scheduled.cancel(e)
	names := slices.DeleteFunc(c.watches.unarmed, func(name string) bool { return c.state.Topic(name) == nil })
	nodes, err := c.read(ctx, readsOf(zkpaths.GetData, names, zkpaths.TopicPath, true))
	if err != nil {
		return err
	}
	for i, n := range nodes {
		c.watches.unarmed = names[i+1:] // should this one fail, the others are looked at again
		t := c.state.Topic(names[i])
		if t == nil {
			continue
		}
		if n.Code == zkpaths.OK && n.Stat.Version == t.ZKVersion && !replaced(t, n) {
			t.Czxid = n.Stat.Czxid
		} else if err := c.topicRead(ctx, names[i], n); err != nil {
			return fmt.Errorf("topic %s: %w", names[i], err)
		}
	}
	c.watches.unarmed = nil
	if c.watches.list {
		return c.listUnlessBurst(ctx)
	}
	return nil
}

// onTopicChange looks which topics came and went. Right after a look, it waits
// a little: a burst of creations then costs a few listings, not one each.
func (c *Controller) onTopicChange(ctx context.Context, _ events.TopicChange) error {
	if !c.opts.KafkaOrder && len(c.watches.unarmed) > 0 && c.opts.Now().Sub(c.watches.listed) < armDelay {
		c.watches.list = true
		c.schedule(armDelay, armTopics{})
		return nil
	}
	return c.listUnlessBurst(ctx)
}

const (
	// manyTopics is where a listing begins to cost more than the change that caused it.
	manyTopics = 200
	// burstPerTopic bounds how long a burst postpones the listing. It grows with a
	// listing's cost, so that listings take a constant share of the time.
	burstPerTopic = time.Millisecond
)

// listUnlessBurst lists the topics, unless the controller's own creations and
// deletions explain the number of children of /brokers/topics. Then it counts them
// again after armDelay: a listing for each of n changes would cost n².
func (c *Controller) listUnlessBurst(ctx context.Context) error {
	w, known := &c.watches, len(c.state.Topics())
	if !c.opts.KafkaOrder && known >= manyTopics && known != w.known && c.opts.Now().Sub(w.listed) < time.Duration(known)*burstPerTopic {
		n, err := c.readOne(ctx, zkpaths.Exists, zkpaths.BrokerTopics, false)
		if err != nil {
			return err
		}
		if n.Code == zkpaths.OK && int(n.Stat.NumChildren) == known+w.unknown {
			w.known, w.list = known, true
			c.schedule(armDelay, armTopics{})
			return nil
		}
	}
	return c.listTopics(ctx)
}
