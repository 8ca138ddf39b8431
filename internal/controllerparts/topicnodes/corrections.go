package topicnodes

import (
	"context"
	"maps"
	"slices"
	"strconv"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// How the controller corrects a topic znode that another client has written.

// RefusePartitions takes partitions back that were added to a topic being
// deleted: the znode keeps those that exist as nodes (spec/controller.md §7.2 step 2).
func (s *Store) RefusePartitions(ctx context.Context, t *statemachine.Topic, added []zkpaths.PartitionAssignment) error {
	if len(added) == 0 {
		return nil
	}
	s.Problems.ReportUndone(zkpaths.TopicPath(t.Name), "partitions were added to a topic that is being deleted; putting its assignment back",
		"wait until it is gone, then create it again")
	list, err := s.ZKClient.ReadOne(ctx, zkpaths.GetChildren, zkpaths.PartitionsPath(t.Name))
	if err != nil {
		return err
	}
	node := zkpaths.Topic{Version: s.Settings.Policy().TopicVersion(), ID: t.ID}
	for _, p := range t.Partitions() {
		if slices.Contains(list.Children, strconv.Itoa(int(p.Partition))) {
			stored := s.Settings.Policy().Stored(p.Assignment)
			node.Partitions = append(node.Partitions, zkpaths.PartitionAssignment{Partition: p.Partition, ReplicaAssignment: stored})
		}
	}
	w := []zkpaths.Write{{Op: zkpaths.Set, Path: zkpaths.TopicPath(t.Name), Data: zkpaths.EncodeTopic(node), Version: zkpaths.AnyVersion}}
	out, err := s.ZKClient.Write(ctx, w)
	if err != nil {
		return err
	}
	if out[0].OK() {
		t.ZKVersion = out[0].Version
	}
	return out[0].Error(w[0].Path)
}

// KeepTopicID puts the id known in memory back into a topic znode that lost
// it, conditional on the version read; another id is reported and left
// (testdata/scenarios/better, damage-topic-ids).
func (s *Store) KeepTopicID(ctx context.Context, t *statemachine.Topic, node zkpaths.Topic) error {
	path := zkpaths.TopicPath(t.Name)
	switch {
	case node.ID == t.ID:
		s.Damage.Unblock(path, "topic_id")
		return s.AssignTopicIDs(ctx, []*statemachine.Topic{t}) // both lack an id if the first write of it has failed
	case t.ID.IsZero():
		return s.AssignTopicIDs(ctx, []*statemachine.Topic{t})
	case !node.ID.IsZero():
		s.Damage.Block(path, "topic_id", "its topic_id was changed from "+t.ID.String()+" to "+node.ID.String(),
			"put the old id back; brokers refuse the partitions under the new one")
		return nil
	}
	mayBeKnown := func(p *statemachine.Partition) bool {
		return p.State != statemachine.NonExistentPartition && !s.Edits.NeverLed(p)
	}
	if slices.ContainsFunc(t.Partitions(), mayBeKnown) {
		p := problem.At(path, problem.Refused, "brokers know the topic by the id "+t.ID.String()+", so the controller puts it back",
			"keep that field when you edit the znode, and update a tool that drops it")
		p.Subject = "removal of topic_id from " + path
		s.Problems.Report(problem.Warning("the topic znode lost its topic_id; putting it back", nil), p)
	}
	node.ID, node.Version = t.ID, 3
	w := []zkpaths.Write{{Op: zkpaths.Set, Path: path, Data: zkpaths.EncodeTopic(node), Version: t.ZKVersion}}
	out, err := s.ZKClient.Write(ctx, w)
	if err != nil {
		return err
	}
	if out[0].OK() {
		t.ZKVersion = out[0].Version
	} else { // another client wrote first; the watch triggers a retry
		s.Problems.ReportFailedWrite(problem.Warning("could not put the topic_id back yet", nil), path, out[0].Error(path), retriedOnChange)
	}
	return nil
}

// UnassignSelf replaces our own id in new topics' assignments by that of a live broker. A visible controller is
// assigned replicas of automatically created topics, but never hosts them (spec/control-plane.md §3.5). If no
// broker is available the id is dropped, unless it is the only replica.
func (s *Store) UnassignSelf(ctx context.Context, topics []*statemachine.Topic) error {
	if s.Settings.Self == nil || s.State.Registered(s.Settings.ID) {
		return nil
	}
	var changed []*statemachine.Topic
	for _, t := range topics {
		ours := false
		for _, p := range t.Partitions() {
			if !p.HasLeadership && slices.Contains(p.Assignment.Replicas, s.Settings.ID) {
				p.Assignment = s.withoutSelf(p.Assignment)
				ours = true
			}
		}
		if ours {
			changed = append(changed, t)
			s.Repeats.Log(s.Log.WithField("topic", t.Name), logrus.InfoLevel, "moving new replicas off this controller")
		}
	}
	failed, err := s.Write(ctx, changed, InMemory)
	for _, name := range slices.Sorted(maps.Keys(failed)) {
		s.Problems.ReportFailedWrite(problem.Failure("cannot move replicas off this controller", logrus.Fields{"topic": name}),
			zkpaths.TopicPath(name), failed[name], "reassign the partitions that name this controller, which hosts no replicas")
	}
	return err
}

func (s *Store) withoutSelf(a kafka.ReplicaAssignment) kafka.ReplicaAssignment {
	live := s.State.LiveBrokers()
	out := slices.Clone(a.Replicas)
	i := slices.Index(out, s.Settings.ID)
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
