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

// LossOptions are the options of [Cluster.LostRecordsWith].
type LossOptions struct {
	// Strict makes an empty list a proof: the call fails if it cannot check every acknowledged record. The list is then
	// what a read_committed consumer finds missing. It leaves out aborted transactions, and records whose answer a fault
	// has kept from their producer.
	Strict bool
}

// LostRecords is [Cluster.LostRecordsWith] without options.
func (c *Cluster) LostRecords(ctx context.Context) ([]Loss, error) {
	return c.LostRecordsWith(ctx, LossOptions{})
}

// LostRecordsWith returns the acknowledged records that are lost, by partition, election and offset. It waits for
// elections that are under way, as after a Crash. Retention, compaction and deletions on request are no loss.
//
// It fails if the list may be wrong, as when the memory limit has dropped records. If a partition can get no leader, it
// warns in the test's log, or fails with Strict. See docs/reference/lost-records.md.
func (c *Cluster) LostRecordsWith(ctx context.Context, o LossOptions) ([]Loss, error) {
	list, err := c.checked(ctx).LostRecords(ctx, o.Strict)
	c.warn(list.Warning)
	return slicesx.Map(list.Losses, func(l acked.Loss) Loss {
		return Loss{Topic: l.Topic, Partition: l.Partition, FirstOffset: l.FirstOffset, LastOffset: l.LastOffset, Records: l.Records,
			Acks: l.Acks, ClientID: l.ClientID, Leader: l.Election.Leader, LeaderEpoch: l.Election.LeaderEpoch, Merged: l.Merged}
	}), named(err)
}
