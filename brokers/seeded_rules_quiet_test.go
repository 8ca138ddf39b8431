package brokers_test

import (
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// checkQuiet checks rules 8 and 9. It stops the writes, which would end prolonged fetches that the leader has forgotten.
func (r *seededRun) checkQuiet() {
	r.writesPause = true
	before := map[kafka.TopicPartition]kafka.Leadership{}
	for _, tp := range r.controller.partitions() {
		before[tp] = r.controller.read(tp)
	}
	if r.storage == seededNoRecords {
		r.pass(2 * r.lag)
	} else {
		r.pass(2 * time.Second) // the followers have all, and wait
		r.deleteCommitted()
		r.checkFollowersKnowOffsets()
		r.pass(r.lag)
		for _, b := range r.brokers {
			b.appendAtShrinkCheck()
		}
		r.pass(r.lag + time.Second)
		r.checkAllCommitted()
		r.checkFollowersKnowOffsets()
	}
	for _, tp := range r.replicatedPartitions() {
		if l := r.controller.read(tp); l.ZKVersion != before[tp].ZKVersion {
			r.violate("rule 8", "the ISR of %s changes without a fault: it was %v in version %d, and is %v in version %d",
				tp, before[tp].ISR, before[tp].ZKVersion, l.ISR, l.ZKVersion)
		}
	}
}

// replicatedPartitions leaves out those with a follower that cannot append: see fetchServed.
func (r *seededRun) replicatedPartitions() []kafka.TopicPartition {
	return slices.DeleteFunc(r.controller.partitions(), func(tp kafka.TopicPartition) bool {
		return slices.ContainsFunc(r.controller.replicas(tp), func(id kafka.BrokerID) bool {
			return r.cannotAppend[kafka.PartitionReplica{TopicPartition: tp, Broker: id}]
		})
	})
}

// deleteCommitted moves the leaders' log starts, of which no record tells the followers.
func (r *seededRun) deleteCommitted() {
	for _, tp := range r.controller.partitions() {
		leader := r.controller.read(tp).Leader
		offsets := map[kafka.TopicPartition]int64{tp: r.logOf(leader, tp).HighWatermark}
		r.broker(leader).step(brokers.DeleteRecords{Offsets: offsets, Reply: func(map[kafka.TopicPartition]brokers.LowWatermark) {}})
	}
}

// appendAtShrinkCheck appends to all that b leads, in the step of a shrink check. The followers are then behind, and
// only the time of their last fetch keeps them in the ISR (spec/broker.md §3.2).
func (b *seededBroker) appendAtShrinkCheck() {
	r := b.r
	r.after(r.lag-(r.zk.Now-b.rules.start)%r.lag, func() {
		request := &brokers.ProduceRequest{Acks: brokers.AcksLeader}
		for _, tp := range r.controller.partitions() {
			if r.controller.read(tp).Leader == b.ID() {
				record := commitlog.Record{Timestamp: r.zk.Millis(), Value: []byte("last")}
				request.Rows = append(request.Rows, brokers.ProduceRow{Partition: tp, Records: commitlog.Encode(record)})
			}
		}
		b.step(brokers.Produce{Request: request, Reply: func(results []brokers.ProduceResult) { r.transcript.add("reply", results) }})
	})
}

func (r *seededRun) checkAllCommitted() {
	for _, tp := range r.replicatedPartitions() {
		leader := r.controller.read(tp).Leader
		if log := r.logOf(leader, tp); log.End == 0 || log.HighWatermark != log.End {
			r.violate("rule 9", "broker %d has the high watermark %d of %s, which ends at %d", leader, log.HighWatermark, tp, log.End)
		}
	}
}

// checkFollowersKnowOffsets gives the followers a second to learn what their leaders have now.
func (r *seededRun) checkFollowersKnowOffsets() {
	leaders := map[kafka.TopicPartition]*brokers.LogSnapshot{}
	for _, tp := range r.controller.partitions() {
		leaders[tp] = r.logOf(r.controller.read(tp).Leader, tp)
	}
	r.pass(time.Second)
	for _, tp := range r.replicatedPartitions() {
		for _, id := range r.controller.replicas(tp) {
			got, want := r.logOf(id, tp), leaders[tp]
			// A follower's own retention may have raised its start further. Before 0.11 a fetch does not carry the leader's.
			startLags := got.Start < want.Start && r.version.AtLeast(kafka.V0_11_0IV0)
			if startLags || got.End != want.End || got.HighWatermark != want.HighWatermark {
				r.violate("rule 9", "broker %d has the start %d, high watermark %d and end %d of %s, but its leader %d, %d and %d",
					id, got.Start, got.HighWatermark, got.End, tp, want.Start, want.HighWatermark, want.End)
			}
		}
	}
}

func (r *seededRun) logOf(id kafka.BrokerID, tp kafka.TopicPartition) *brokers.LogSnapshot {
	if id != kafka.NoLeader {
		for _, p := range r.broker(id).Snapshot().Partitions {
			if p.Partition == tp && p.Log != nil {
				return p.Log
			}
		}
	}
	r.abort("broker %d has no log of %s", id, tp)
	return nil
}
