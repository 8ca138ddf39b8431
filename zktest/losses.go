package zktest

import (
	"context"
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/rules/acked"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Loss is a range of records that were acknowledged to one client, and that their partition's leader lacks.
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

// LostRecords returns the acknowledged records that are lost now, by partition, election and offset.
// Retention, compaction and deletions on request are no loss, and a partition without a leader has not lost
// anything yet. It fails if the list may be wrong; docs/reference/lost-records.md says when that is.
func (c *Cluster) LostRecords(ctx context.Context) ([]Loss, error) {
	losses, err := c.checked(ctx).LostRecords(ctx)
	if err != nil {
		err = fmt.Errorf("zktest: %w", err)
	}
	return slicesx.Map(losses, func(l acked.Loss) Loss {
		return Loss{Topic: l.Topic, Partition: l.Partition, FirstOffset: l.FirstOffset, LastOffset: l.LastOffset, Records: l.Records,
			Acks: l.Acks, ClientID: l.ClientID, Leader: l.Election.Leader, LeaderEpoch: l.Election.LeaderEpoch, Merged: l.Merged}
	}), err
}
