package controller

import (
	"slices"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// removedTopic is what brokers still know of a topic whose znode was removed by
// hand. They keep its replicas, and refuse lower leader epochs and another id.
type removedTopic struct {
	id     kafka.TopicID
	epochs int32
}

// topicRemoved forgets a topic whose znode another client has deleted.
func (c *Controller) topicRemoved(t *statemachine.Topic) {
	c.repeats.Log(c.log.WithField("topic", t.Name), logrus.InfoLevel, "topic znode is gone; forgetting the topic")
	if c.state.Queued(t.Name) {
		c.queue.Put(events.TopicDeletion{}) // its marker must not outlive it, and delete the next topic of this name
	}
	left := removedTopic{id: t.ID, epochs: t.UsedEpochs}
	for _, p := range t.Partitions() {
		if p.HasLeadership {
			left.epochs = max(left.epochs, p.LeaderEpoch+1)
		}
	}
	if left.epochs > 0 && !c.state.DeletionStarted(t.Name) {
		c.removed[t.Name] = left
	}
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
	if id := c.removed[name].id; !id.IsZero() && c.state.TopicByID(id) == nil {
		return id
	}
	return c.opts.UUID()
}

// resumeRemoved lets a topic continue above the epochs of a removed one of the same
// name, and reports whether there was one.
func (c *Controller) resumeRemoved(t *statemachine.Topic) bool {
	left, ok := c.removed[t.Name]
	if ok {
		delete(c.removed, t.Name)
		t.UsedEpochs = left.epochs
		c.log.WithField("topic", t.Name).WithField("leader_epoch", left.epochs).
			Info("the znode of a topic that was removed by hand is back; brokers continue with the replicas that they still have")
	}
	return ok
}
