package views

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Parts is what Compare needs of the brokers.
const Parts = brokermeta.Settings | brokermeta.LogDirs | brokermeta.Views

// Comparison is the result of one check.
type Comparison struct {
	Differences []Difference     // the most serious first
	Compared    []kafka.BrokerID // the brokers whose metadata and replicas are known
	Gaps        []report.Gap     // what those could not show; brokermeta.Cluster.Gaps has the other brokers
}

// Compare finds nothing if the brokers were not asked. Under KRaft the znodes are only a copy, so it compares only ZooKeeper's servers.
// now is the local time, by which the znodes of an idle cluster age. It may be zero.
func Compare(zk *zkmeta.Cluster, answers *brokermeta.Cluster, now time.Time) Comparison {
	if answers == nil || !brokermeta.HasViews(zk) {
		return Comparison{Differences: compareServers(answers)}
	}
	c := &comparer{zk: zk, answers: answers, now: max(zk.Mtime, now.UnixMilli()), index: map[key]int{}, gaps: map[gap][]kafka.BrokerID{}, promptISR: promptISR(answers)}
	for i := range answers.Brokers {
		b := &answers.Brokers[i]
		registered := zk.Broker(b.ID) != nil
		isController := zk.Controller.Status == zkmeta.Present && b.ID == zk.Controller.Payload.Broker
		switch {
		case !registered && (b.Err != nil || isController):
			// It has left and others still list it, or it is a dedicated controller.
		case errors.Is(b.Err, brokermeta.ErrOtherCluster):
			c.add(b.ID, Difference{Kind: ClusterID, About: zkpaths.ClusterID, Says: b.Err.Error()})
		case b.NoMetadata:
			c.add(b.ID, Difference{Kind: NoMetadata, About: zkpaths.BrokerPath(b.ID), Says: brokermeta.ErrNoMetadata.Error()})
		case b.View.Known:
			c.Compared = append(c.Compared, b.ID)
			c.compareClusterID(b)
			c.compareMembers(b)
			c.compareTopics(b)
			c.comparePartitions(b)
			c.compareReplicas(b)
			c.noteLimits(b)
		}
	}
	c.compareOffsets()
	c.findEmptied()
	c.listGaps()
	c.Differences = append(c.Differences, compareServers(answers)...)
	slices.SortFunc(c.Differences, func(a, b Difference) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), a.Partition.Compare(b.Partition), cmp.Compare(a.About, b.About), cmp.Compare(a.Says, b.Says))
	})
	return c.Comparison
}

type comparer struct {
	Comparison
	zk        *zkmeta.Cluster
	answers   *brokermeta.Cluster
	now       int64 // in milliseconds
	promptISR bool
	index     map[key]int // into Differences
	gaps      map[gap][]kafka.BrokerID
}

type key struct {
	kind        Kind
	about, says string
}

// add joins the brokers that differ in the same way.
func (c *comparer) add(id kafka.BrokerID, d Difference) {
	if c.isWithheld(id, d.Topic) {
		return
	}
	k := key{d.Kind, d.About, d.Says}
	i, ok := c.index[k]
	if !ok {
		i = len(c.Differences)
		c.index[k], c.Differences = i, append(c.Differences, d)
	}
	if joined := &c.Differences[i]; !slices.Contains(joined.Brokers, id) {
		joined.Brokers = append(joined.Brokers, id)
	}
}

// isWithheld reports whether a broker lacks a topic whose name is illegal. Our controller never sends brokers such a
// topic, so no election would end that difference, and it casts no doubt on the znodes. Doctor reports the name itself.
func (c *comparer) isWithheld(id kafka.BrokerID, topic string) bool {
	if topic == "" || kafka.ValidTopicName(topic) == "" {
		return false
	}
	b := c.answers.Broker(id)
	return b != nil && slices.Contains(b.View.Value.Missing, topic)
}

// compareClusterID finds a missing id; a broker with another one is not asked further. The next broker to start
// makes a new id, and from Kafka 2.4 on exits because its disks have the old one.
func (c *comparer) compareClusterID(b *brokermeta.Broker) {
	if b.ClusterID != "" && c.zk.ClusterID.Status == zkmeta.Missing {
		c.add(b.ID, Difference{Kind: ClusterID, About: zkpaths.ClusterID, Says: "the cluster id is " + b.ClusterID + ", but ZooKeeper has none"})
	}
}

// compareMembers compares the controller and the live brokers. A dedicated controller may be in a broker's
// list or not, and with or without a registration. If it is not listed, a broker may name no controller.
func (c *comparer) compareMembers(b *brokermeta.Broker) {
	controller, holder := c.zk.Controller, kafka.NoController
	if controller.Status == zkmeta.Present {
		holder = controller.Payload.Broker
		if b.Controller != holder && (b.Controller >= 0 || lists(b, holder)) {
			c.add(b.ID, Difference{Kind: Metadata, About: zkpaths.Controller, Zxid: controller.Stat.Czxid,
				Says: fmt.Sprintf("the controller is %d, but %d in ZooKeeper", b.Controller, holder)})
		}
	}
	if c.zk.Problem(zkpaths.BrokerIDs) != nil {
		return
	}
	for _, p := range b.Peers {
		if c.zk.Broker(p.ID) == nil && p.ID != holder && p.ID != b.Controller {
			c.add(b.ID, Difference{Kind: Metadata, About: zkpaths.BrokerPath(p.ID), Says: humanize.Broker(p.ID) + " is live, but not registered in ZooKeeper"})
		}
	}
	for _, r := range c.zk.Brokers {
		if !lists(b, r.ID) && hasListenersOf(r, c.zk.Broker(b.ID)) {
			c.add(b.ID, Difference{Kind: Metadata, About: zkpaths.BrokerPath(r.ID), Zxid: r.Stat.Czxid, Says: humanize.Broker(r.ID) + " is not live, but registered in ZooKeeper"})
		}
	}
}

func lists(b *brokermeta.Broker, id kafka.BrokerID) bool {
	return slices.ContainsFunc(b.Peers, func(p brokermeta.Peer) bool { return p.ID == id })
}

// hasListenersOf reports whether other must list b, on whichever listener it was asked.
func hasListenersOf(b zkmeta.Broker, other *zkmeta.Broker) bool {
	return b.Status == zkmeta.Present && other != nil && other.Status == zkmeta.Present && !slices.ContainsFunc(other.Payload.Endpoints, func(e kafka.Endpoint) bool {
		return !slices.ContainsFunc(b.Payload.Endpoints, func(own kafka.Endpoint) bool { return own.Listener == e.Listener })
	})
}

func (c *comparer) compareTopics(b *brokermeta.Broker) {
	add := func(kind Kind, name string, id kafka.TopicID, says string) {
		d := Difference{Kind: kind, About: zkpaths.TopicPath(name), Topic: name, ID: id, Says: says}
		if t := c.zk.Topic(name); t != nil {
			d.Zxid = t.Stat.Mzxid
		}
		c.add(b.ID, d)
	}
	v, none := &b.View.Value, kafka.TopicID{}
	for _, name := range v.Extra {
		if c.listsTopics() {
			add(ExtraTopic, name, none, "the topic exists, but not in ZooKeeper")
		}
	}
	for _, name := range v.Missing {
		if c.mayBeHidden(b, name) {
			c.gap(gapHidden, b.ID)
		} else {
			add(Metadata, name, none, "the topic is unknown")
		}
	}
	for name, id := range v.TopicIDs {
		want := "none"
		if t := c.zk.Topic(name); !t.Payload.ID.IsZero() {
			want = t.Payload.ID.String()
		}
		add(TopicID, name, id, fmt.Sprintf("the topic id is %v, but %s in ZooKeeper", id, want))
	}
	for _, name := range v.OtherID {
		if _, differs := v.TopicIDs[name]; !differs {
			add(TopicID, name, none, fmt.Sprintf("the log has another topic id than ZooKeeper's %v", c.zk.Topic(name).Payload.ID))
		}
	}
}

func (c *comparer) listsTopics() bool { return c.zk.Problem(zkpaths.BrokerTopics) == nil }

// mayBeHidden reports whether ACLs could be why a broker does not show a topic. Before Kafka 1.0,
// such a topic looks like an unknown one.
func (c *comparer) mayBeHidden(b *brokermeta.Broker, topic string) bool {
	lacks := func(b *brokermeta.Broker) bool {
		_, missing := slices.BinarySearch(b.View.Value.Missing, topic)
		return missing
	}
	if !b.Release.Less(kafka.ProtocolVersion{Major: 1}) || !lacks(b) {
		return false
	}
	for i := range c.answers.Brokers {
		if other := &c.answers.Brokers[i]; other.View.Known && !lacks(other) {
			return false
		}
	}
	return true
}

// findEmptied looks for topics of which ZooKeeper lacks even the configuration, which remains if only a topic's
// znodes are removed. One such topic says little, unless ZooKeeper has no other or it is that of the groups.
func (c *comparer) findEmptied() {
	if !c.listsTopics() {
		return
	}
	lost := func(name string) bool {
		return c.zk.Topic(name) == nil && !slices.Contains(c.zk.Children[zkpaths.ConfigTopics], name)
	}
	emptied := func(id kafka.BrokerID, says string) {
		c.add(id, Difference{Kind: Emptied, About: zkpaths.BrokerTopics, Says: says})
	}
	const groups = "__consumer_offsets"
	for i := range c.answers.Brokers {
		b := &c.answers.Brokers[i]
		if b.AsAssigned || !lost(groups) {
			continue
		}
		for _, r := range b.Replicas() {
			if r.Topic == groups {
				emptied(b.ID, "there are logs of "+groups+", but ZooKeeper has no such topic")
				break
			}
		}
	}
	for _, d := range c.Differences {
		if d.Kind == ExtraTopic && len(c.zk.Topics) == 0 && len(d.Brokers) == len(c.Compared) && lost(d.Topic) {
			for _, id := range d.Brokers {
				emptied(id, "there are topics, but ZooKeeper has none")
			}
			break
		}
	}
}
