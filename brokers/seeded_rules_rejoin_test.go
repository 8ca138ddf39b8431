package brokers_test

import (
	"encoding/binary"
	"slices"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// checkAllRejoined checks rule 5.
func (r *seededRun) checkAllRejoined() {
	for _, tp := range r.controller.partitions() {
		l := r.controller.read(tp)
		for _, id := range r.controller.replicas(tp) {
			if !slices.Contains(l.ISR, id) && !r.cannotAppend[kafka.PartitionReplica{TopicPartition: tp, Broker: id}] {
				r.violate("rule 5", "broker %d is still outside the ISR %v of %s, which broker %d leads in epoch %d",
					id, l.ISR, tp, l.Leader, l.LeaderEpoch)
			}
		}
	}
}

// fetchServed notes the exception to rule 5. A log that has diverged may end within one of the leader's batches. The
// follower cannot append that batch, and stops fetching (spec/broker.md §8.6). Logs diverge after a loss of committed
// records, and before 2.0 also after a clean election (§8.3, §8.4).
func (r *seededRun) fetchServed(request *brokers.FetchRequest, results []brokers.FetchResult) {
	truncatesExactly := r.version.AtLeast(kafka.ProtocolVersion{Major: 2})
	for i, result := range results {
		tp := result.Partition
		withinBatch := len(result.Records) > 0 && int64(binary.BigEndian.Uint64(result.Records[0])) < request.Rows[i].Offset
		mayDiverge := !truncatesExactly || r.lostRecords[tp]
		r.cannotAppend[kafka.PartitionReplica{TopicPartition: tp, Broker: request.Replica}] = withinBatch && mayDiverge
	}
}
