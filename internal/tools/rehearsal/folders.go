package rehearsal

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// folders is what the brokers have said about the replicas on their disks. A broker that is down or has not answered
// may have any replica, with records.
type folders struct {
	answers *brokermeta.Cluster
	listed  map[kafka.BrokerID]map[kafka.TopicPartition]folder // filled on first use, since few rehearsals need it
}

type folder struct{ exists, hasRecords bool }

func newFolders(answers *brokermeta.Cluster) folders {
	return folders{answers, map[kafka.BrokerID]map[kafka.TopicPartition]folder{}}
}

// of returns a replica's folder. A future log is no folder to lead from, but its records count.
func (f folders) of(id kafka.BrokerID, tp kafka.TopicPartition) folder {
	b := f.answers.Broker(id)
	if b == nil || !b.LogDirs.Known {
		return folder{exists: true, hasRecords: true}
	}
	if f.listed[id] == nil {
		listed := map[kafka.TopicPartition]folder{}
		for _, dir := range b.LogDirs.Value {
			for _, log := range dir.Replicas {
				other := listed[log.TopicPartition]
				listed[log.TopicPartition] = folder{other.exists || !log.Future, other.hasRecords || log.Size != 0}
			}
		}
		f.listed[id] = listed
	}
	return f.listed[id][tp]
}

func (f folders) failedDirs(id kafka.BrokerID) []string { return f.answers.Broker(id).FailedLogDirs() }

func (f folders) missing(id kafka.BrokerID, tp kafka.TopicPartition) bool {
	return !f.of(id, tp).exists
}

// mayHaveRecords is also true for a replica that may be in a failed log directory.
func (f folders) mayHaveRecords(id kafka.BrokerID, tp kafka.TopicPartition) bool {
	found := f.of(id, tp)
	mayBeHidden := !found.exists && f.failedDirs(id) != nil
	return found.hasRecords || mayBeHidden
}

// holders returns those of the brokers that may have records of tp, sorted.
func (f folders) holders(ids []kafka.BrokerID, tp kafka.TopicPartition) []kafka.BrokerID {
	return slices.Sorted(slices.Values(slicesx.Filter(ids, func(id kafka.BrokerID) bool { return f.mayHaveRecords(id, tp) })))
}
