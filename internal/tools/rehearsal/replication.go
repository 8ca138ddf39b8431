package rehearsal

import (
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/cause"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// startReplication lets followers catch up as Options.CatchUp allows. A follower
// is lagging if it is out of sync although it has a leader to fetch from.
func (r *rehearsal) startReplication() {
	r.replicating = r.opts.CatchUp != CatchUpNone
	if r.opts.CatchUp == CatchUpAll {
		return
	}
	for tp := range r.behind {
		if now := r.partition(tp).now; r.running(now.Leader) {
			for _, id := range kafka.Without(now.Replicas, now.ISR) {
				if r.running(id) && !r.offline[id][tp] {
					r.lagging[kafka.PartitionReplica{TopicPartition: tp, Broker: id}] = true
				}
			}
		}
	}
}

// nextFollower returns a replica that may join the ISR now.
func (r *rehearsal) nextFollower(p *partition) (kafka.BrokerID, bool) {
	known := r.state().Partition(p.TopicPartition) // the topic znode may be written later
	if known == nil || !r.running(p.now.Leader) || r.proposed[p.TopicPartition] {
		return 0, false
	}
	for _, id := range known.Assignment.Replicas {
		if slices.Contains(p.now.ISR, id) || !r.running(id) || !r.state().Live(id) || r.lagging[kafka.PartitionReplica{TopicPartition: p.TopicPartition, Broker: id}] {
			continue
		}
		if h := r.brokers[id].Hosted[p.TopicPartition]; h != nil && h.LeaderEpoch == p.now.LeaderEpoch {
			return id, true
		}
	}
	return 0, false
}

// expandISRs makes each leader add one follower to each ISR that can grow.
func (r *rehearsal) expandISRs() {
	if !r.replicating || len(r.behind) == 0 {
		return
	}
	byLeader := map[kafka.BrokerID][]events.AlterPartitionRow{}
	for _, tp := range slices.SortedFunc(maps.Keys(r.behind), kafka.TopicPartition.Compare) {
		p := r.partition(tp)
		if id, ok := r.nextFollower(p); ok {
			byLeader[p.now.Leader] = append(byLeader[p.now.Leader], events.AlterPartitionRow{Topic: tp.Topic, Partition: tp.Partition,
				LeaderEpoch: p.now.LeaderEpoch, ZKVersion: p.now.ZKVersion, ISR: append(slices.Clip(p.now.ISR), id)})
		}
	}
	r.behind = map[kafka.TopicPartition]bool{}
	for _, id := range slices.Sorted(maps.Keys(byLeader)) {
		if r.opts.Settings.Version.Less(kafka.V2_7IV2) {
			r.writeISRs(byLeader[id])
		} else {
			r.proposeISRs(r.brokers[id], byLeader[id])
		}
	}
}

func partitionOf(row events.AlterPartitionRow) kafka.TopicPartition {
	return kafka.TopicPartition{Topic: row.Topic, Partition: row.Partition}
}

// proposeISRs sends AlterPartition. A refused row is repeated only if the state has changed.
func (r *rehearsal) proposeISRs(leader *sim.Broker, rows []events.AlterPartitionRow) {
	for _, row := range rows {
		r.proposed[partitionOf(row)] = true
	}
	reply := func(kafka.ErrorCode, []events.AlterPartitionResult) {
		for _, row := range rows {
			tp := partitionOf(row)
			delete(r.proposed, tp)
			if r.partition(tp).now.ZKVersion != row.ZKVersion {
				r.behind[tp] = true
			}
		}
	}
	r.queue.Put(cause.Wrap(events.AlterPartition{Broker: leader.ID, BrokerEpoch: leader.Epoch, Version: 1, Partitions: rows, Reply: reply},
		cause.Cause{Request: "AlterPartition", From: humanize.Broker(leader.ID)}))
}

// writeISRs writes and announces ISRs as leaders do before 2.7-IV2 (spec/broker.md §5.1).
func (r *rehearsal) writeISRs(rows []events.AlterPartitionRow) {
	var written []kafka.TopicPartition
	for _, row := range rows {
		tp := partitionOf(row)
		next := r.partition(tp).now.Leadership
		next.ISR = row.ISR
		if r.write(statemachine.SetState(tp, next, row.ZKVersion)) {
			written, r.behind[tp] = append(written, tp), true
		}
	}
	r.write(zkpaths.Write{Op: zkpaths.CreateSequential, Path: zkpaths.ISRNotificationPrefix, Data: zkpaths.EncodeISRNotification(written)})
}
