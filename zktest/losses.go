package zktest

import (
	"context"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/rules/acked"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Loss is a range of records that were acknowledged to one client, and that their partition's leader lacks,
// or has without the marker that committed them.
type Loss struct {
	Topic                   string
	Partition               int32
	FirstOffset, LastOffset int64
	Records                 int64
	// Acks is 1, or -1 for acks=all.
	Acks     int16
	ClientID string
	// Leader is the broker that was elected without the records, and LeaderEpoch is the epoch of that election.
	Leader      kafka.BrokerID
	LeaderEpoch int32
	// Merged is set if the cluster has joined ranges to save memory. Records is then an upper bound, and Acks
	// and ClientID are zero if they differed.
	Merged bool
}

// LostRecords returns the acknowledged records that a read_committed consumer finds missing, by partition, election
// and offset. It waits for elections that are under way, as after a Crash. Retention, compaction, deletions on request
// and aborted transactions are no loss, and neither are records whose answer a fault has kept from their producer.
//
// An empty list is a proof: the call fails if it cannot check every acknowledged record, as when a partition can get
// no leader. See docs/libraries.md.
func (c *Cluster) LostRecords(ctx context.Context) ([]Loss, error) {
	list, err := c.limited(ctx).LostRecords(ctx)
	return slicesx.Map(list.Losses, func(l acked.Loss) Loss {
		return Loss{Topic: l.Topic, Partition: l.Partition, FirstOffset: l.FirstOffset, LastOffset: l.LastOffset, Records: l.Records,
			Acks: l.Acks, ClientID: l.ClientID, Leader: l.Election.Leader, LeaderEpoch: l.Election.LeaderEpoch, Merged: l.Merged}
	}), named(err)
}
