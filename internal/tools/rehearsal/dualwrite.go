package rehearsal

import (
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// underKRaft reports whether a change can be rehearsed although a KRaft controller is in
// charge, and prepares the tree for it. In dual write, that controller keeps assignments,
// ISRs and settings in ZooKeeper current. When a broker leaves, it elects as ours does:
// the first live replica in the ISR, and the last member stays in the ISR.
func (r *rehearsal) underKRaft(change Change) bool {
	refuse := func(says, remedy string) bool {
		r.fail("kraft-controller", zkpaths.Controller, "a KRaft controller is in charge, and "+says, remedy)
		return false
	}
	instead := "before you stop a broker, let all replicas catch up: " + report.Command("wait", "--bootstrap-server", "HOST:PORT")
	switch change.(type) {
	case Stop, Lose, Restart:
	default:
		return refuse("its decisions cannot be rehearsed, except for stop, kill and restart", "")
	}
	switch {
	case !r.opts.DualWrite:
		return refuse("it was not seen writing to ZooKeeper, so the znodes may be out of date", instead)
	case r.answers == nil || !r.answers.Topics.Known:
		r.notChecked("whether the brokers have the leaders and ISRs that ZooKeeper's copy shows", "give --bootstrap-server a broker that answers")
	default:
		if about := firstDifference(r.cluster, r.answers.Topics.Value); about != "" {
			return refuse("the brokers and ZooKeeper's copy differ on "+about, "rehearse again, as a client that may describe all topics; or, "+instead)
		}
	}
	r.tree = r.withoutKRaft()
	r.cluster, _ = zkmeta.Read(r.ctx, r.tree) // fails only if interrupted
	r.report.Cluster, r.opts.After = r.cluster, false
	r.limit("the KRaft controller has the same rule for leaders, but other costs and its own " + uncleanKey)
	return true
}

// firstDifference returns a topic or partition that the brokers see differently, or "".
func firstDifference(c *zkmeta.Cluster, topics []brokermeta.Topic) string {
	same := func(a, b []kafka.BrokerID) bool { return slices.Equal(slicesx.SortedSet(a), slicesx.SortedSet(b)) }
	listed := map[string]int{}
	for _, t := range topics {
		listed[t.Name] = len(t.Partitions)
		for _, p := range t.Partitions {
			tp := kafka.TopicPartition{Topic: t.Name, Partition: p.Partition}
			if z := c.Partition(tp); z == nil || z.Leader() != p.Leader || !same(z.Replicas, p.Replicas) || !same(z.State.Payload.ISR, p.ISR) {
				return tp.String()
			}
		}
	}
	for _, t := range c.Topics {
		if listed[t.Name] != len(t.Partitions) {
			return "topic " + t.Name
		}
	}
	return ""
}

// withoutKRaft returns a tree that a ZooKeeper controller takes over unchanged. It lacks the
// requests, which KRaft ignores, and has a registration for each live broker in KRaft mode.
func (r *rehearsal) withoutKRaft() *zkmeta.Tree {
	tree := zkmeta.NewTree()
	for z := range r.tree.Below("/") {
		if z.Path != zkpaths.Migration && !strings.HasPrefix(z.Path, zkpaths.Admin+"/") {
			tree.Put(z)
		}
	}
	live := map[kafka.BrokerID]bool{}
	for _, b := range r.askedBrokers() {
		for _, peer := range b.Peers {
			live[peer.ID] = true
		}
	}
	for _, t := range r.cluster.Topics {
		for _, p := range t.Partitions {
			if p.Leader() != kafka.NoLeader { // KRaft takes a broker that it fences out of every other ISR
				for _, id := range p.State.Payload.ISR {
					live[id] = true
				}
			}
		}
	}
	for id := range live {
		if r.cluster.Broker(id) == nil {
			stat := zkpaths.Stat{Czxid: r.cluster.Zxid, Mzxid: r.cluster.Zxid, EphemeralOwner: 1<<32 + int64(id)}
			tree.Put(zkmeta.Znode{Path: zkpaths.BrokerPath(id), Data: r.registration(id), Stat: stat})
		}
	}
	return tree
}
