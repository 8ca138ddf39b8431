package topicnodes

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"sync"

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

// UnassignSelf replaces our own id in new topics' assignments by that of a broker. A visible controller is
// assigned replicas of automatically created topics, but never hosts them (spec/control-plane.md §3.5). If no
// broker can take its place, the id is dropped, unless it is the only replica.
func (s *Store) UnassignSelf(ctx context.Context, topics []*statemachine.Topic) error {
	if s.Settings.Self == nil || s.State.Registered(s.Settings.ID) {
		return nil
	}
	absent := sync.OnceValue(s.absentHosts)
	var changed []*statemachine.Topic
	for _, t := range topics {
		ours := false
		var dropped []*statemachine.Partition
		for _, p := range t.Partitions() {
			if !p.HasLeadership && slices.Contains(p.Assignment.Replicas, s.Settings.ID) {
				assigned := len(p.Assignment.Replicas)
				p.Assignment = s.withoutSelf(p.Assignment, absent)
				ours = true
				if len(p.Assignment.Replicas) < assigned {
					dropped = append(dropped, p)
				}
			}
		}
		if ours {
			changed = append(changed, t)
			s.Repeats.Log(s.Log.WithField("topic", t.Name), logrus.InfoLevel, "moving new replicas off this controller")
		}
		if len(dropped) > 0 {
			s.reportDropped(t, dropped)
		}
	}
	failed, err := s.Write(ctx, changed, InMemory)
	for _, name := range slices.Sorted(maps.Keys(failed)) {
		s.Problems.ReportFailedWrite(problem.Failure("cannot move replicas off this controller", logrus.Fields{"topic": name}),
			zkpaths.TopicPath(name), failed[name], "reassign the partitions that name this controller, which hosts no replicas")
	}
	return err
}

// BrokerGone notes that a broker's registration has ended.
func (s *Store) BrokerGone(id kafka.BrokerID) {
	others := slices.DeleteFunc(s.stopped, func(other kafka.BrokerID) bool { return other == id })
	s.stopped = slices.Insert(others, 0, id)
}

func (s *Store) withoutSelf(a kafka.ReplicaAssignment, absent func() []kafka.BrokerID) kafka.ReplicaAssignment {
	out := slices.Clone(a.Replicas)
	i := slices.Index(out, s.Settings.ID)
	if id, found := s.substitute(a.Replicas, absent); found {
		out[i] = id
	} else if len(out) > 1 {
		out = slices.Delete(out, i, i+1)
	}
	return kafka.ReplicaAssignment{Replicas: out}
}

// substitute returns a broker that is not among the replicas. If all live ones are, our id has made up the number for a
// topic that Kafka would have refused. A broker that is down then gets the replica, so that the topic has its full
// replication factor once that broker is back. The last one to stop is the least likely to have left for good.
// absent is called only if no live broker will do, since it reads all partitions.
func (s *Store) substitute(replicas []kafka.BrokerID, absent func() []kafka.BrokerID) (_ kafka.BrokerID, found bool) {
	live := s.State.LiveBrokers()
	for k := range live {
		candidate := live[(k+int(uint32(replicas[0])))%len(live)].ID // whatever a tool wrote there
		if !slices.Contains(replicas, candidate) {
			return candidate, true
		}
	}
	for _, candidate := range slices.Concat(s.State.ShuttingDownIDs(), s.stopped, absent()) {
		if !slices.Contains(replicas, candidate) {
			return candidate, true
		}
	}
	return 0, false
}

// absentHosts returns the unregistered brokers that have replicas, as after a stop in an earlier term. The one with the
// most comes first, since a retired broker has few left. An id may be mistyped if it is only in a partition that has
// never had a leader, or in the target of a reassignment.
func (s *Store) absentHosts() []kafka.BrokerID {
	count := map[kafka.BrokerID]int{}
	s.State.EachPartition(func(p *statemachine.Partition) {
		for _, id := range p.Assignment.Replicas {
			established := p.HasLeadership && !slices.Contains(p.Assignment.Adding, id)
			if established && id >= 0 && id != s.Settings.ID && !s.State.Registered(id) {
				count[id]++
			}
		}
	})
	return slices.SortedFunc(maps.Keys(count), func(a, b kafka.BrokerID) int { return cmp.Or(cmp.Compare(count[b], count[a]), cmp.Compare(a, b)) })
}

func (s *Store) reportDropped(t *statemachine.Topic, ps []*statemachine.Partition) {
	p := problem.OfPartitions("", ps, nil)
	p.Outcome, p.Path = problem.Accepted, zkpaths.TopicPath(t.Name)
	p.Reason = "a replica was assigned to this controller, which hosts none, and no other broker can take it"
	p.Remedy = "start more brokers, and add the missing replica with a reassignment"
	s.Problems.Report(problem.Warning("a new partition has fewer replicas than it was assigned", logrus.Fields{"topic": t.Name}), *p)
}
