package controller

import (
	"context"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// The events that only read.

func (c *Controller) processInspect(_ context.Context, e events.Inspect) error {
	e.Look()
	return nil
}

// processDescribe replies with the data for a Metadata response.
func (c *Controller) processDescribe(ctx context.Context, e events.Describe) error {
	err := c.learnClusterID(ctx)
	out := events.Cluster{ID: c.clusterID, Controller: c.activeControllerID}
	if err == nil && !c.active {
		var registered []zkpaths.Registration
		registered, _, err = adminzk.Registrations(ctx, c.zkClient.Recording()) // a standby watches only /controller
		for _, r := range registered {
			out.Brokers = append(out.Brokers, r.Broker)
		}
	}
	if c.active {
		out.Brokers = c.announced()
		out.Topics = c.describeTopics(e)
	}
	e.Reply(out)
	return err
}

// learnClusterID reads /cluster/id unless it is known; it never changes.
func (c *Controller) learnClusterID(ctx context.Context) error {
	if c.clusterID != "" {
		return nil
	}
	n, err := c.zkClient.ReadOne(ctx, zkpaths.GetData, zkpaths.ClusterID)
	if err != nil || n.Code != zkpaths.OK {
		return err
	}
	c.clusterID, err = zkpaths.DecodeClusterID(n.Data)
	if c.damage.Report(err) {
		err = nil
	}
	return err
}

// announced returns the brokers listed in UpdateMetadata: the registered ones and, unless hidden, this node.
func (c *Controller) announced() []kafka.Broker {
	bs := c.state.Brokers()
	if c.settings.Self != nil && !c.state.Registered(c.settings.ID) {
		bs = append(bs, *c.settings.Self)
	}
	return bs
}

func (c *Controller) describeTopics(e events.Describe) []events.TopicDescription {
	var out []events.TopicDescription
	describe := func(t *statemachine.Topic) {
		d := events.TopicDescription{Name: t.Name, ID: t.ID}
		for _, p := range t.Partitions() {
			if p.HasLeadership {
				d.Partitions = append(d.Partitions, *c.state.LeaderAndISREntry(p, p.Leadership, false))
			}
		}
		out = append(out, d)
	}
	if e.All {
		for _, t := range c.state.Topics() {
			if !c.state.DeletionStarted(t.Name) {
				describe(t)
			}
		}
		return out
	}
	for _, ref := range e.Topics {
		t, code := c.refTopic(ref)
		if t == nil || c.state.DeletionStarted(t.Name) {
			out = append(out, events.TopicDescription{Error: code, Name: ref.Name, ID: ref.ID})
			continue
		}
		describe(t)
	}
	return out
}
