// Package isrreport has what an emulated leader reports about its ISR changes and their announcements.
// The JSON is part of the event log's format.
package isrreport

import (
	"encoding/json"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// End is a proposal that has ended, unless it Waits. It was confirmed if it has no Result.
type End struct {
	Time      time.Time
	Partition kafka.TopicPartition
	From, To  []kafka.BrokerID
	Cause     string
	Proposal
}

// The two ways to change an ISR.
const (
	ViaZnode          = "znode"           // the leader writes the state znode, and announces that later
	ViaAlterPartition = "alter-partition" // it asks the controller
)

// Proposal says how a leader tried to change an ISR. From Began until its result, the high watermark waits for the
// members of both the old and the new ISR, which Kafka calls the maximal ISR from 2.7 on.
type Proposal struct {
	Began       time.Time `json:"began"`
	Via         string    `json:"via"`
	LeaderEpoch int32     `json:"leader_epoch"`
	// Version is that of the state znode on which the proposal is based. It orders the proposal among the events of
	// other processes, whose clocks may differ.
	Version int32 `json:"version"`
	// Result says why a proposal was not confirmed, such as "the controller answered NEW_LEADER_ELECTED".
	Result string `json:"result,omitempty"`
	// Waits marks an interim report of a proposal that takes long. Another follows when it ends.
	Waits bool `json:"waits,omitempty"`
	// Clocks is set if the leader has written the znode, and has yet to announce that.
	Clocks *Clocks `json:"clocks,omitempty"`
	// Offsets are those at Began, and LaterOffsets those at this report. A broker without records has neither, and
	// one that no longer leads has no LaterOffsets.
	Offsets      PackedOffsets `json:"offsets,omitempty"`
	LaterOffsets PackedOffsets `json:"later_offsets,omitempty"`
}

// Clocks has the two timers of a broker's batch of ISR changes; see package isrnotify.
type Clocks struct {
	LastChange       time.Time     `json:"last_change"`       // the linger runs from here
	LastAnnouncement time.Time     `json:"last_announcement"` // the max delay runs from here; at first it is the broker's start
	Linger           time.Duration `json:"linger_nanos"`
	MaxDelay         time.Duration `json:"max_delay_nanos"`
	CheckPeriod      time.Duration `json:"check_period_nanos"`
}

// ListedInBatch is how many partitions a Batch names.
const ListedInBatch = 20

// Batch is what an Announcement has written.
type Batch struct {
	Znodes     []string   `json:"znodes"`     // their paths, by which the controller's event is found
	Partitions Partitions `json:"partitions"` // the first ListedInBatch
	Clocks     Clocks     `json:"clocks"`     // at the check that released it
}

// Covers reports whether the batch has the change whose Clocks have this LastChange. All these times are of one broker.
func (b *Batch) Covers(changed time.Time) bool {
	return !changed.Before(b.Clocks.LastAnnouncement) && !changed.After(b.Clocks.LastChange)
}

// Partitions are names such as "orders-0" in JSON, like those of a request in the event log.
type Partitions []kafka.TopicPartition

// MarshalJSON implements json.Marshaler.
func (p Partitions) MarshalJSON() ([]byte, error) {
	return json.Marshal(slicesx.Map(p, kafka.TopicPartition.String))
}

// UnmarshalJSON implements json.Unmarshaler.
func (p *Partitions) UnmarshalJSON(data []byte) error {
	var names []string
	if err := json.Unmarshal(data, &names); err != nil {
		return err
	}
	*p = nil
	for _, name := range names {
		tp, err := kafka.ParseTopicPartition(name)
		if err != nil {
			return err
		}
		*p = append(*p, tp)
	}
	return nil
}
