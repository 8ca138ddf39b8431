package controller

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// armDelay postpones the watches on topics that the controller created, so that a burst sets them together. No
// change is missed, because setting a watch reads the znode (adr/0010).
const armDelay = 100 * time.Millisecond

// topicWatches tracks the postponed watches.
type topicWatches struct {
	unarmed []string
	list    bool      // the listing of /brokers/topics waits, too
	listed  time.Time // when it was last listed
	known   int       // topics in memory at the last listing or count
	unknown int       // children of /brokers/topics that were not known topics at the last listing
}

// armTopics is the timer event that sets the postponed watches.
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

// onArmTopics reads and watches the topics created since the last call, and handles changes made meanwhile.
func (c *Controller) onArmTopics(ctx context.Context, e armTopics) error {
	c.scheduled.cancel(e)
	names := slices.DeleteFunc(c.watches.unarmed, func(name string) bool { return c.state.Topic(name) == nil })
	nodes, err := c.read(ctx, readsOf(zkpaths.GetData, names, zkpaths.TopicPath, true))
	if err != nil {
		return err
	}
	for i, n := range nodes {
		c.watches.unarmed = names[i+1:] // should this one fail, the others are retried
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

// onTopicChange handles created and deleted topics. During a burst of creations it postpones the listing.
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
