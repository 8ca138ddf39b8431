package clusteradmin

import (
	"context"
	"fmt"
	"path"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// addUnserved lists the requests in znodes that can be decoded, but cannot proceed. It judges a single moment,
// so it may also list a request that the controller is about to refuse and remove.
func (a ByZnode) addUnserved(ctx context.Context, s *Status, c *zkmeta.Cluster, topics []Topic) error {
	refusal, err := a.whyPlanRefused(ctx, c, topics)
	if err != nil {
		return err
	}
	moves, index := s.Reassignments, IndexTopics(topics)
	switch plan := c.Reassignments; {
	case plan.Status != zkmeta.Present:
	case len(plan.Payload) == 0:
		s.unserved("%s lists no partitions, and blocks the next request", zkpaths.ReassignPartitions)
	case refusal != "":
		s.unserved("%s has not begun; from protocol 2.4 on, the controller refuses it (%s)", zkpaths.ReassignPartitions, refusal)
		moves = slicesx.Filter(moves, func(m Move) bool { return m.Source != "znode" })
	default:
		s.addUnknownPartitions(c)
	}
	s.addWaitingMoves(moves, index)
	s.addWaitingDeletions(topics)
	s.addUncreated(topics)
	s.addInvalidSettings(c)
	return nil
}

// whyPlanRefused is whyIgnored for the plan of c, which was decoded without its unknown fields.
func (a ByZnode) whyPlanRefused(ctx context.Context, c *zkmeta.Cluster, topics []Topic) (string, error) {
	plan := c.Reassignments
	if plan.Status != zkmeta.Present {
		return "", nil
	}
	node, exists, err := adminzk.Get(ctx, a.Store, zkpaths.ReassignPartitions)
	if !exists || node.Stat.Mzxid != plan.Stat.Mzxid { // the controller is at work
		return "", err
	}
	if a.FromSnapshot { // it does not record the protocol version
		a.Version = kafka.V2_4IV0
	}
	// A lenient controller assigns the new replicas of all entries at once. If an entry still lacks one, another entry's
	// replica outside the ISR is no sign that the plan has begun.
	mayHaveBegun, index := plan.Payload, IndexTopics(topics)
	for _, m := range plan.Payload {
		if p, exists := index.partition(m.Partition); exists && len(kafka.Without(m.Replicas, p.Replicas)) > 0 {
			mayHaveBegun = nil
		}
	}
	return a.whyIgnored(node.Data, mayHaveBegun, topics), nil
}

// addUnknownPartitions lists the entries of the plan whose partitions do not exist. Kafka's controller leaves one
// behind if its topic is deleted.
func (s *Status) addUnknownPartitions(c *zkmeta.Cluster) {
	if c.Problem(zkpaths.BrokerTopics) != nil {
		return
	}
	var unknown []kafka.TopicPartition
	for _, m := range c.Reassignments.Payload {
		readable := c.Problem(zkpaths.TopicPath(m.Partition.Topic)) == nil
		if readable && c.Partition(m.Partition) == nil {
			unknown = append(unknown, m.Partition)
		}
	}
	if unknown != nil {
		s.unserved("%s names %s, which the cluster does not have", zkpaths.ReassignPartitions, humanize.List(unknown))
	}
}

func (s *Status) addWaitingMoves(moves []Move, topics TopicIndex) {
	var w waiters
	for _, m := range moves {
		t := topics[m.topicPartition.Topic]
		w.add(m.Partition, slices.Concat(t.unregistered(m.Target), t.deadSources(m.topicPartition.Partition)))
	}
	s.addWaiters("reassignment", w)
}

// deadSources returns the ISR of a partition if none of its members is registered. New replicas copy
// from the leader, so a reassignment then waits until one of these brokers returns.
func (t Topic) deadSources(partition int32) []kafka.BrokerID {
	p, _ := t.Find(partition)
	if down := t.unregistered(p.ISR); len(down) == len(p.ISR) {
		return down
	}
	return nil
}

func (s *Status) addWaitingDeletions(topics []Topic) {
	var w waiters
	for _, t := range topics {
		if t.Deleting {
			replicas := slicesx.Map(t.Partitions, func(p Partition) []kafka.BrokerID { return p.Replicas })
			w.add(t.Name, t.unregistered(slices.Concat(replicas...)))
		}
	}
	s.addWaiters("deletion", w)
}

// addUncreated lists the topics without partitions, and the partitions that cannot get their first leader.
func (s *Status) addUncreated(topics []Topic) {
	var empty, unassigned []string
	var w waiters
	for _, t := range topics {
		if t.Deleting || t.Error != "" {
			continue
		}
		if len(t.Partitions) == 0 {
			empty = append(empty, zkpaths.TopicPath(t.Name))
		}
		for _, p := range t.Partitions {
			if !p.neverLed {
				continue
			}
			name := kafka.TopicPartition{Topic: t.Name, Partition: p.Partition}.String()
			if len(p.Replicas) == 0 {
				unassigned = append(unassigned, name)
			} else if down := t.unregistered(p.Replicas); len(down) == len(p.Replicas) {
				w.add(name, down)
			}
		}
	}
	if empty != nil {
		s.unserved(`the field "partitions" is missing or empty in %s`, humanize.List(empty))
	}
	if unassigned != nil {
		s.unserved("the replica list of %s is empty", humanize.List(unassigned))
	}
	s.addWaiters("creation", w)
}

// addInvalidSettings lists the values in configuration znodes that no broker accepts.
func (s *Status) addInvalidSettings(c *zkmeta.Cluster) {
	var invalid, unquoted []string
	for _, setting := range c.FatalSettings() {
		switch name := setting.Key + " in " + setting.Path; {
		case setting.OfName(), !c.SurelyStops(setting):
		case setting.Unquoted == nil:
			invalid = append(invalid, name)
		case path.Dir(setting.Path) != zkpaths.ConfigTopics: // a topic's znode is among the problems
			unquoted = append(unquoted, name)
		}
	}
	if unquoted != nil {
		s.unserved("no Kafka broker can start, because the value of %s is not a string", humanize.List(unquoted))
	}
	if invalid != nil {
		s.unserved("Kafka's brokers refuse the value of %s", humanize.List(invalid))
	}
}

// unregistered returns those of the brokers that are known not to be registered.
func (t Topic) unregistered(brokers []kafka.BrokerID) []kafka.BrokerID {
	if t.down == nil {
		return nil
	}
	return slicesx.Filter(brokers, t.down)
}

// waiters are the topics or partitions whose requests of one kind need unregistered brokers.
type waiters struct {
	names   []string
	brokers []kafka.BrokerID
}

func (w *waiters) add(name string, unregistered []kafka.BrokerID) {
	if len(unregistered) > 0 {
		w.names = append(w.names, name)
		w.brokers = append(w.brokers, unregistered...)
	}
}

func (s *Status) addWaiters(request string, w waiters) {
	if w.names != nil {
		s.unserved("the %s of %s waits for %s (not registered)", request, humanize.List(w.names), humanize.Brokers(slicesx.SortedSet(w.brokers)))
	}
}

func (s *Status) unserved(format string, args ...any) {
	s.Unserved = append(s.Unserved, fmt.Sprintf(format, args...)+"; run doctor")
}
