package controller

import (
	"context"
	"maps"
	"slices"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/controller/internal/problem"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// unassignSelf replaces our own id in new topics' assignments by that of a live broker. A visible controller is
// assigned replicas of automatically created topics, but never hosts them (spec/control-plane.md §3.5). If no
// broker is available the id is dropped, unless it is the only replica.
func (c *Controller) unassignSelf(ctx context.Context, topics []*statemachine.Topic) error {
	if c.opts.Self == nil || c.state.Registered(c.opts.ID) {
		return nil
	}
	var changed []*statemachine.Topic
	for _, t := range topics {
		ours := false
		for _, p := range t.Partitions() {
			if !p.HasLeadership && slices.Contains(p.Assignment.Replicas, c.opts.ID) {
				p.Assignment, ours = c.withoutSelf(p.Assignment), true
			}
		}
		if ours {
			changed = append(changed, t)
			c.repeats.Log(c.log.WithField("topic", t.Name), logrus.InfoLevel, "moving new replicas off this controller")
		}
	}
	failed, err := c.writeTopics(ctx, changed, asKnown)
	for _, name := range slices.Sorted(maps.Keys(failed)) {
		c.problems.ReportFailedWrite(problem.Failure("cannot move replicas off this controller", logrus.Fields{"topic": name}),
			zkpaths.TopicPath(name), failed[name], "reassign the partitions that name this controller, which hosts no replicas")
	}
	return err
}

func (c *Controller) withoutSelf(a kafka.ReplicaAssignment) kafka.ReplicaAssignment {
	live := c.state.LiveBrokers()
	out := slices.Clone(a.Replicas)
	i := slices.Index(out, c.opts.ID)
	for k := range live {
		candidate := live[(k+int(uint32(a.Replicas[0])))%len(live)].ID // whatever a tool wrote there
		if !slices.Contains(out, candidate) {
			out[i] = candidate
			return kafka.ReplicaAssignment{Replicas: out}
		}
	}
	if len(out) > 1 {
		out = slices.Delete(out, i, i+1)
	}
	return kafka.ReplicaAssignment{Replicas: out}
}
