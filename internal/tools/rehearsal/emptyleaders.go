package rehearsal

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// checkEmptyLeaders reports the partitions whose leader may have come back with an empty disk, if a wiped broker is down.
// That broker has not truncated its log yet, so it may have the last copy. An unused partition looks the same, and the
// broker's disk may be lost already, so this is no error, but it leaves the answer incomplete.
func (r *rehearsal) checkEmptyLeaders(wiped []kafka.BrokerID) {
	absent := absentReplicas(r.cluster)
	stopped := slicesx.Filter(wiped, func(id kafka.BrokerID) bool { return slices.Contains(absent, id) })
	restarts := doctor.NewRestarts(r.cluster, absent, r.opts.LastBrokerChange)
	for _, replica := range r.state().ReplicasOn(stopped) {
		tp := replica.TopicPartition
		p := r.cluster.Partition(tp)
		if p == nil || r.exempt(r.partition(tp)) || r.report.Destroys[tp.String()] == Erased {
			continue
		}
		if restarts.MayHaveRestartedEmpty(r.cluster, p, p.Leader(), func() bool { return r.hasOlderRecords(p.Leader(), tp) }) {
			holders := humanize.Brokers(slicesx.Filter(stopped, func(id kafka.BrokerID) bool { return slices.Contains(p.Replicas, id) }))
			r.mayEraseLastCopy = true
			r.warn(wouldErase, tp.String(), "its leader may have come back with an empty disk, so the last copy may be on "+holders,
				"unless the disks are lost already, first check that the partition's .log files on "+holders+" are empty, as they are if it is unused; "+
					`if they are not, copy its folder, and follow "A leader came back empty" in docs/lost-disks.md`)
		}
	}
}

// hasOlderRecords reports whether a leader is known to have records from before its epoch.
// If it has told only the size of its log, any record counts as older.
func (r *rehearsal) hasOlderRecords(leader kafka.BrokerID, tp kafka.TopicPartition) bool {
	b := r.answers.Broker(leader)
	if b == nil {
		return false
	}
	if older, known := b.OlderRecords[tp]; known {
		return older
	}
	return b.LogDirs.Known && r.folders.on(leader).MayHaveRecords(tp)
}

// absentReplicas returns the unregistered brokers that have a replica of a partition with a state.
func absentReplicas(c *zkmeta.Cluster) (absent []kafka.BrokerID) {
	for _, t := range c.Topics {
		for _, p := range t.Partitions {
			for _, id := range p.Replicas {
				if p.State.Status == zkmeta.Present && c.Broker(id) == nil && !slices.Contains(absent, id) {
					absent = append(absent, id)
				}
			}
		}
	}
	return absent
}
