package cluster

import (
	"fmt"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/rules/isrreport"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// The fault cut-zookeeper is the first half of expire-session, and its end is the second half.

// NoSessionUntil is called by the broker's loop.
func (e *brokerNode) NoSessionUntil(back <-chan struct{}) { e.zooKeeperBack.Store(&back) }

// awaitZooKeeper waits while the broker is cut off.
func (e *brokerNode) awaitZooKeeper() {
	if back := e.zooKeeperBack.Load(); back != nil {
		select {
		case <-*back:
		case <-e.ctx.Done():
		}
	}
}

func (e *brokerNode) isCutFromZooKeeper() bool {
	back := e.zooKeeperBack.Load()
	if back == nil {
		return false
	}
	select {
	case <-*back:
		return false
	default:
		return true
	}
}

// isComing reports whether the broker is going to register without help.
func (e *brokerNode) isComing() bool {
	s, _ := e.node.Standing()
	return s == brokers.Coming && !e.isCutFromZooKeeper()
}

// effectOf returns the operation whose effect r is going to have. Call it before r is applied.
func (e *brokerNode) effectOf(r brokers.FaultRequest) string {
	endsAllCuts := r.Op == "clear" || r.Op == "mend" && r.Peer == nil
	if endsAllCuts && e.isCutFromZooKeeper() {
		return "expire-session"
	}
	return r.Op
}

// narrateStuckProposal adds a line for an ISR change that waits because of the cut. Other changes that take long get
// none, since tests would find other lines whenever their timing differs.
func (e *brokerNode) narrateStuckProposal(end isrreport.End) {
	if !end.Waits || e.handover == nil || !e.isCutFromZooKeeper() {
		return
	}
	e.handover.narrate(func(n *Narrator) {
		n.Put("partition", "%s: broker %d still acts as leader, but cannot store the ISR %s while it is cut off from ZooKeeper, so acks=all waits",
			end.Partition, e.node.ID(), humanize.BrokerList(end.To))
	})
}

// ReplacedLeaderTruncated is called by the broker's loop.
func (e *brokerNode) ReplacedLeaderTruncated(tp kafka.TopicPartition, from, to int64) {
	id := e.node.ID()
	e.notes.addRecordsNote("partition", timeline.RecordsNote{Name: timeline.ReplacedLeaderEvent, Partition: tp.String(), Brokers: []kafka.BrokerID{id},
		Sentence: fmt.Sprintf("%s: broker %d has learned that it was replaced, and truncated its log from offset %d to %d", tp, id, from, to)})
}
