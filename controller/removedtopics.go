package controller

import (
	"slices"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// topicRemoved forgets a topic whose znode another client has deleted.
func (c *Controller) topicRemoved(t *statemachine.Topic) {
	c.repeats.Log(c.log.WithField("topic", t.Name), logrus.InfoLevel, "topic znode is gone; forgetting the topic")
	if c.state.Queued(t.Name) {
		c.queue.Put(events.TopicDeletion{}) // its marker must not outlive it, and delete the next topic of this name
	}
	c.edits.Removed(t)
	c.forgetTopic(t.Name)
	c.state.ClearIneligible(t.Name)
}

// replaced reports whether n is not the znode from which t was loaded: a topic may be deleted and recreated
// between two reads. If we created t and do not know its czxid yet, missing states reveal the replacement.
func replaced(t *statemachine.Topic, n zkpaths.Node) bool {
	switch {
	case n.Code != zkpaths.OK:
		return n.Code == zkpaths.NoNode
	case t.Czxid != 0:
		return t.Czxid != n.Stat.Czxid
	}
	return n.Stat.NumChildren == 0 && slices.ContainsFunc(t.Partitions(), func(p *statemachine.Partition) bool { return p.HasLeadership })
}

// newTopicID returns the id for a topic whose znode has none.
func (c *Controller) newTopicID(name string) kafka.TopicID {
	if id, ok := c.edits.KeptID(name); ok {
		return id
	}
	return c.opts.UUID()
}
