package playback

import (
	"context"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// moment is the zkmeta.Source for the tree after one event.
type moment struct {
	past past
	seq  uint64
}

func (m moment) Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	nodes := make([]zkpaths.Node, len(reads))
	for i, r := range reads {
		n, out := m.past[r.Path], &nodes[i]
		v := n.at(m.seq)
		if !n.shows(v) {
			out.Code = zkpaths.NoNode
			continue
		}
		out.Stat = v.stat
		for _, child := range n.children {
			if child.shows(child.at(m.seq)) {
				if out.Stat.NumChildren++; r.Op == zkpaths.GetChildren {
					out.Children = append(out.Children, child.name())
				}
			}
		}
		slices.Sort(out.Children)
		if r.Op == zkpaths.GetData {
			out.Data = v.data
		}
	}
	return nodes, ctx.Err()
}

// shows reports whether a version is in the tree. An unknown content is left out where null data would look like damage.
func (n *node) shows(v version) bool { return v.kind > blank || v.kind == blank && !n.needsContent() }

func (n *node) needsContent() bool {
	switch n.path {
	case "/":
		return false
	case zkpaths.Controller, zkpaths.ControllerEpoch, zkpaths.ClusterID, zkpaths.Feature, zkpaths.Migration,
		zkpaths.ReassignPartitions, zkpaths.PreferredElection:
		return true
	}
	switch n.parent.path {
	case zkpaths.BrokerIDs, zkpaths.BrokerTopics, zkpaths.ConfigTopics, zkpaths.ConfigBrokers:
		return true
	}
	_, isState := zkpaths.ParsePartitionStatePath(n.path)
	return isState
}

// markUnread keeps what the record is silent about from being reported as missing.
func (m moment) markUnread(c *zkmeta.Cluster, complete bool) {
	mark := func(status *zkmeta.Status, path string) {
		if *status == zkmeta.Missing && m.past[path].at(m.seq).kind != absent {
			*status = zkmeta.Unread
		}
	}
	mark(&c.Controller.Status, zkpaths.Controller)
	mark(&c.ControllerEpoch.Status, zkpaths.ControllerEpoch)
	mark(&c.ClusterID.Status, zkpaths.ClusterID)
	mark(&c.Features.Status, zkpaths.Feature)
	for i := range c.Topics {
		t := &c.Topics[i]
		mark(&t.Config.Status, zkpaths.TopicConfigPath(t.Name))
		for j := 0; j < len(t.Partitions) && !complete; j++ {
			p := &t.Partitions[j]
			mark(&p.State.Status, zkpaths.PartitionStatePath(kafka.TopicPartition{Topic: t.Name, Partition: p.Partition}))
		}
	}
}
