package rehearsal

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/diskcheck"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// folders is what the brokers have said about the replicas on their disks.
type folders struct {
	answers *brokermeta.Cluster
	disks   map[kafka.BrokerID]*diskcheck.Disks // filled on first use, since few rehearsals need it
}

func newFolders(answers *brokermeta.Cluster) folders {
	return folders{answers, map[kafka.BrokerID]*diskcheck.Disks{}}
}

// on returns nil for a broker that is down or has not answered.
func (f folders) on(id kafka.BrokerID) *diskcheck.Disks {
	if f.disks[id] == nil {
		f.disks[id] = f.answers.Broker(id).Disks(func(kafka.TopicPartition) bool { return true })
	}
	return f.disks[id]
}

func (f folders) failedDirs(id kafka.BrokerID) []string { return f.answers.Broker(id).FailedLogDirs() }

// holders returns those of the brokers that may have records of tp, sorted.
func (f folders) holders(ids []kafka.BrokerID, tp kafka.TopicPartition) []kafka.BrokerID {
	return slices.Sorted(slices.Values(slicesx.Filter(ids, func(id kafka.BrokerID) bool { return f.on(id).MayHaveRecords(tp) })))
}
