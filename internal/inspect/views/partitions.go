package views

import (
	"fmt"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// isrDelay is how long the metadata may have an old ISR if leaders write ISRs to ZooKeeper themselves.
// A busy leader announces its changes only once a minute, and the controller then has to pass them on.
const isrDelay = 2 * time.Minute

// promptISR reports whether the controller is known to make all ISR changes.
func promptISR(answers *brokermeta.Cluster) bool {
	return !slices.ContainsFunc(answers.Brokers, func(b brokermeta.Broker) bool {
		version, known := b.ProtocolVersion()
		return b.View.Known && (!known || version.Less(kafka.V2_7IV2))
	})
}

func (c *comparer) addPartition(id kafka.BrokerID, kind Kind, tp kafka.TopicPartition, format string, args ...any) {
	c.add(id, c.ofPartition(kind, tp, format, args...))
}

func (c *comparer) ofPartition(kind Kind, tp kafka.TopicPartition, format string, args ...any) Difference {
	d := Difference{Kind: kind, About: tp.String(), Partition: tp, Topic: tp.Topic, Zxid: c.zk.Topic(tp.Topic).Stat.Mzxid, Says: fmt.Sprintf(format, args...)}
	if p := c.zk.Partition(tp); p != nil {
		d.Zxid = max(d.Zxid, p.State.Stat.Mzxid)
	}
	return d
}

// otherTopic reports whether a broker has another topic of that name, whose partitions cannot be compared.
// A znode that has only lost its id still describes the same topic.
func (c *comparer) otherTopic(v *brokermeta.View, name string) bool {
	_, differs := v.TopicIDs[name]
	return differs && !c.zk.Topic(name).Payload.ID.IsZero() || slices.Contains(v.OtherID, name)
}

func (c *comparer) comparePartitions(b *brokermeta.Broker) {
	list := func(ids []kafka.BrokerID) string { return humanize.BrokerList(slicesx.SortedSet(ids)) }
	for tp, has := range b.View.Value.Partitions {
		add := func(kind Kind, format string, args ...any) { c.addPartition(b.ID, kind, tp, format, args...) }
		p := c.zk.Partition(tp)
		switch {
		case c.otherTopic(&b.View.Value, tp.Topic):
		case has == nil:
			add(Metadata, "the partition is unknown")
		case p == nil:
			add(Metadata, "the partition exists, but not in ZooKeeper")
		case p.State.Status == zkmeta.Missing && has.Leader >= 0:
			add(Metadata, "the leader is %d, but ZooKeeper has no state", has.Leader)
		case p.State.Status != zkmeta.Present:
		case has.LeaderEpoch > p.State.Payload.LeaderEpoch:
			add(Ahead, "the leader epoch is %d, but %d in ZooKeeper", has.LeaderEpoch, p.State.Payload.LeaderEpoch)
		case has.Leader != p.Leader() && (has.Leader >= 0 || lists(b, p.Leader())): // it hides a leader that it does not list
			add(Metadata, "the leader is %d, but %d in ZooKeeper", has.Leader, p.Leader())
		case !brokermeta.SameBrokers(has.Replicas, p.Replicas):
			add(Metadata, "the replicas are %s, but %s in ZooKeeper", list(has.Replicas), list(p.Replicas))
		case brokermeta.SameBrokers(has.ISR, p.State.Payload.ISR):
		case has.Leader < 0 && len(has.ISR) == 0: // old releases show no ISR without a leader
		case !c.promptISR && c.now-p.State.Stat.Mtime < isrDelay.Milliseconds():
			c.gap(gapISR, b.ID)
		default:
			add(Metadata, "the ISR is %s, but %s in ZooKeeper", list(has.ISR), list(p.State.Payload.ISR))
		}
	}
}

// compareReplicas expects only the ISR of a partition with a leader to be up to date. The controller
// stops the replicas that it takes out, and does not tell them the new epoch.
func (c *comparer) compareReplicas(b *brokermeta.Broker) {
	v := &b.View.Value
	for tp, code := range v.Errors {
		state := c.zk.Partition(tp).State.Payload
		switch {
		case c.otherTopic(v, tp.Topic), c.mayBeHidden(b, tp.Topic):
		case code == brokermeta.Ahead:
			c.addPartition(b.ID, Ahead, tp, "the replica runs at a later leader epoch than ZooKeeper's %d", state.LeaderEpoch)
		case state.Leader == kafka.NoLeader || !slices.Contains(state.ISR, b.ID):
		case code == brokermeta.Behind:
			c.addPartition(b.ID, Behind, tp, "the replica runs at an earlier leader epoch than ZooKeeper's %d", state.LeaderEpoch)
		default:
			c.addPartition(b.ID, NotRunning, tp, "the replica is in ZooKeeper's ISR, but answers %v", code)
		}
	}
	for _, tp := range v.OtherRole {
		if state := c.zk.Partition(tp).State; c.writtenInThisTerm(state) && !c.otherTopic(v, tp.Topic) {
			c.addPartition(b.ID, Ahead, tp, "the replica had leader epoch %d, with another leader, before the controller gave out that epoch again", state.Payload.LeaderEpoch)
		}
	}
	for _, tp := range v.Leads {
		// The controller does not tell the last in-sync replica that it has lost its role, as in a controlled shutdown.
		if state := c.zk.Partition(tp).State.Payload; state.Leader != kafka.NoLeader || !slices.Contains(state.ISR, b.ID) {
			c.addPartition(b.ID, SecondLeader, tp, "it acts as the leader, but ZooKeeper names %d", state.Leader)
		}
	}
}

// writtenInThisTerm reports whether the controller has written a state since its election. One that it has only
// loaded may have been edited by hand, which also gives an epoch two leaders.
func (c *comparer) writtenInThisTerm(state zkmeta.Value[kafka.Leadership]) bool {
	return c.zk.Controller.Status == zkmeta.Present && state.Stat.Mzxid > c.zk.Controller.Stat.Czxid && state.Stat.Version > 0
}

// compareOffsets holds each first reading against a second one, which records that arrive can only raise.
// The texts have only offsets that stand still while the trouble lasts.
func (c *comparer) compareOffsets() {
	for _, u := range c.answers.Uneven {
		p := c.zk.Partition(u.TopicPartition)
		leader, isr := slices.Index(p.Replicas, p.Leader()), p.State.Payload.ISR
		if leader < 0 || u.First.Ends[leader] < 0 || u.Second.Ends[leader] < 0 {
			continue
		}
		for i, id := range p.Replicas {
			switch {
			case i == leader || !slices.Contains(isr, id) || u.Second.Ends[i] < 0:
			case u.Second.Ends[i] < u.First.HighWatermark:
				c.addPartition(id, Offsets, u.TopicPartition, "the replica is in ZooKeeper's ISR, but lacks committed records")
			case min(u.First.Ends[i], u.Second.Ends[i]) > u.Second.Ends[leader]:
				c.addPartition(id, Offsets, u.TopicPartition, "the replica has records beyond offset %d, where its leader's log ends", u.Second.Ends[leader])
			}
		}
		// With a smaller ISR, Kafka may hold the high watermark on purpose.
		if mark := u.Second.HighWatermark; mark == u.First.HighWatermark && mark < u.First.Ends[leader] && len(isr) == len(p.Replicas) {
			d := c.ofPartition(Stalled, u.TopicPartition, "the high watermark stays at %d although the leader has more records, so writes with acks=all wait", mark)
			for i, id := range p.Replicas {
				if i != leader && u.Second.Ends[i] <= mark {
					d.Awaited = append(d.Awaited, id)
				}
			}
			c.add(p.Leader(), d)
		}
	}
}
