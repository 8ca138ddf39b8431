package controller

import (
	"context"
	"time"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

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

// topicsListed notes the outcome of a listing, which has set the watch again.
func (c *Controller) topicsListed(children int) {
	known := len(c.state.Topics())
	c.watches.list, c.watches.known, c.watches.unknown = false, known, children-known
}
