package controller

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// armDelay postpones the watches on topics that the controller created, so that a burst sets them together. No
// change is missed, because setting a watch reads the znode (adr/0010).
const armDelay = 100 * time.Millisecond

// topicWatches tracks the postponed watches.
type topicWatches struct {
	unarmed []unarmedTopic
	inDoubt map[string]bool // topics that a transaction of unknown outcome may have created, with their states
	list    bool            // the listing of /brokers/topics waits, too
	listed  time.Time       // when it was last listed
	known   int             // topics in memory at the last listing or count
	unknown int             // children of /brokers/topics that were not known topics at the last listing
}

// unarmedTopic is a topic that the controller created and does not watch yet.
type unarmedTopic struct {
	*statemachine.Topic
	created []byte // the payload of its znode
}

// replacedBy is replaced for a znode whose czxid is not known yet. A new one begins at version 0 again.
func (u unarmedTopic) replacedBy(n zkpaths.Node) bool {
	return replaced(u.Topic, n) || n.Code == zkpaths.OK && n.Stat.Version == 0 && !bytes.Equal(n.Data, u.created)
}

// armTopics is the timer event that sets the postponed watches.
type armTopics struct{}

func (armTopics) Kind() events.Kind { return events.TopicChangeKind }
func (armTopics) Name() string      { return "ArmTopics" }
func (armTopics) Retryable()        {}

// armLater postpones the watch on a topic that was just created.
func (f *fastPaths) armLater(d draft) {
	f.watches.unarmed = append(f.watches.unarmed, unarmedTopic{d.Topic, d.writes[1].Data})
	f.c.schedule(armDelay, armTopics{})
}

func (c *Controller) onArmTopics(ctx context.Context, e armTopics) error {
	c.scheduled.cancel(e)
	if err := c.fast.arm(ctx); err != nil || !c.fast.watches.list {
		return err
	}
	if postponed, err := c.fast.postponeByCount(ctx); postponed || err != nil {
		return err
	}
	return c.fast.listTopics(ctx)
}

// arm reads and watches the topics created since the last call, and handles changes made meanwhile.
func (f *fastPaths) arm(ctx context.Context) error {
	c := f.c
	w := &f.watches
	w.unarmed = slices.DeleteFunc(w.unarmed, func(u unarmedTopic) bool { return c.state.Topic(u.Name) != u.Topic })
	nodes, err := c.read(ctx, readsOf(zkpaths.GetData, w.unarmed, func(u unarmedTopic) string { return zkpaths.TopicPath(u.Name) }, true))
	if err != nil {
		return err
	}
	for _, n := range nodes {
		u := w.unarmed[0]
		w.unarmed = w.unarmed[1:]
		switch {
		case u.replacedBy(n):
			c.topicRemoved(u.Topic)
			w.list = true // the last listing may have shown the same names
		case n.Code == zkpaths.OK && n.Stat.Version == u.ZKVersion:
			u.Czxid = n.Stat.Czxid
		default:
			if _, err := c.topicRead(ctx, u.Name, n); err != nil {
				c.retryLater(events.PartitionModifications{Topic: u.Name}) // no notification will come for this change
				return fmt.Errorf("topic %s: %w", u.Name, err)
			}
		}
	}
	w.unarmed = nil
	return nil
}

// caughtUp returns a handler that first does what was postponed. It is for events that name topics or
// partitions, which another client may have created just before; Kafka's controller would know them.
func caughtUp[E events.Event](handle func(*Controller, context.Context, E) error) func(*Controller, context.Context, E) error {
	return func(c *Controller, ctx context.Context, e E) error {
		if err := c.fast.catchUp(ctx); err != nil {
			Preempt(e)
			return err
		}
		return handle(c, ctx, e)
	}
}

// caughtUpWatch is caughtUp for the handler of a watch.
func caughtUpWatch[E events.Retryable](handle watchHandler[E]) watchHandler[E] {
	return func(c *Controller, ctx context.Context, e E) (Result, error) {
		if err := c.fast.catchUp(ctx); err != nil {
			return Result{}, err
		}
		return handle(c, ctx, e)
	}
}

func (f *fastPaths) catchUp(ctx context.Context) error {
	if err := f.arm(ctx); err != nil || !f.watches.list {
		return err
	}
	return f.listTopics(ctx)
}

// unlessBurst wraps the handler that lists /brokers/topics. During a burst of the controller's own creations or
// deletions it postpones the listing, since one for each of n changes would cost n².
func unlessBurst(list watchHandler[events.TopicChange]) watchHandler[events.TopicChange] {
	later := nothingToDo("the controller has just created or deleted topics itself, and lists them a little later")
	return func(c *Controller, ctx context.Context, e events.TopicChange) (Result, error) {
		if c.fast.postponeAfterCreation() {
			return later, nil
		}
		if postponed, err := c.fast.postponeByCount(ctx); postponed || err != nil {
			return later, err
		}
		return list(c, ctx, e)
	}
}

// postponeAfterCreation postpones the listing if the controller has just created topics, and has just listed them.
func (f *fastPaths) postponeAfterCreation() bool {
	w := &f.watches
	if f.c.opts.KafkaOrder || len(w.unarmed) == 0 || f.c.opts.Now().Sub(w.listed) >= armDelay {
		return false
	}
	f.postponeListing()
	return true
}

func (f *fastPaths) postponeListing() {
	f.watches.list = true
	f.c.schedule(armDelay, armTopics{})
}

const (
	// manyTopics is where a listing begins to cost more than the change that caused it.
	manyTopics = 200
	// burstPerTopic bounds how long a burst postpones the listing. It grows with a
	// listing's cost, so that listings take a constant share of the time.
	burstPerTopic = time.Millisecond
)

// postponeByCount postpones the listing of many topics if the controller's own creations and deletions explain the
// number of children of /brokers/topics. It counts them again after armDelay.
func (f *fastPaths) postponeByCount(ctx context.Context) (bool, error) {
	c := f.c
	w, known := &f.watches, len(c.state.Topics())
	if c.opts.KafkaOrder || known < manyTopics || known == w.known {
		return false, nil
	}
	if c.opts.Now().Sub(w.listed) >= time.Duration(known)*burstPerTopic {
		return false, nil
	}
	n, err := c.readOne(ctx, zkpaths.Exists, zkpaths.BrokerTopics, false)
	if err != nil || n.Code != zkpaths.OK || int(n.Stat.NumChildren) != known+w.unknown {
		return false, err
	}
	w.known = known
	f.postponeListing()
	return true, nil
}

// beginListing and endListing surround each listing of /brokers/topics, whose children are names.
func (f *fastPaths) beginListing() { f.watches.listed = f.c.opts.Now() }

func (f *fastPaths) endListing(names []string) {
	w := &f.watches
	w.list, w.known = false, len(f.c.state.Topics())
	w.unknown = len(names) - w.known
}

// catchUpFor makes a postponed listing if it may have one of the topics.
func (f *fastPaths) catchUpFor(ctx context.Context, topics []string) error {
	unknown := func(name string) bool { return f.c.state.Topic(name) == nil }
	if !f.watches.list || !slices.ContainsFunc(topics, unknown) {
		return nil
	}
	return f.listTopics(ctx)
}

// listTopics makes the postponed listing as a part of another event.
func (f *fastPaths) listTopics(ctx context.Context) error {
	_, err := f.c.onTopicChange(ctx, events.TopicChange{})
	return err
}
