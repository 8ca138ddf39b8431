package eventlog

import (
	"time"

	"github.com/zkcontroller/zkcontroller/internal/rules/acked"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Note is a sentence of emulated brokers about something that no controller sees, such as an injected fault.
// Package timeline has the names of its events.
type Note struct {
	Time       time.Time        `json:"time"`
	Sentence   string           `json:"note"` // second, so that CheckAppend knows a log that begins with a note
	Event      string           `json:"event"`
	Brokers    []kafka.BrokerID `json:"brokers,omitempty"`
	Topic      string           `json:"topic,omitempty"`     // of a note about a whole topic
	Partition  string           `json:"partition,omitempty"` // such as "orders-0"
	Fault      *Fault           `json:"fault,omitempty"`     // of a fault on one broker
	Losses     []acked.Loss     `json:"losses,omitempty"`
	MoreLosses int              `json:"omitted_losses,omitempty"`
	LossTotals []LossTotal      `json:"loss_totals,omitempty"` // also of the omitted ones
	Run        string           `json:"run"`
}

// Fault is the part of a brokers.FaultRequest that the dashboard's drawing needs.
type Fault struct {
	Op         string   `json:"op"`
	Partitions []string `json:"partitions,omitempty"` // to which it is limited, if they are at most FaultPartitions
}

// FaultPartitions is the most partitions that a Fault names.
const FaultPartitions = 16

// LossTotal counts the records that one election has lost, or brought back.
type LossTotal struct {
	LossElection
	Records int64 `json:"records"`
}

// LossElection identifies the election in which records were lost. A note that they are back names the same one.
type LossElection struct {
	Topic       string `json:"topic"`
	Partition   int32  `json:"partition"`
	LeaderEpoch int32  `json:"leader_epoch"`
}

// PutNote is like PutEvent for a note. It sets n.Run.
func (w *Writer) PutNote(n Note) {
	n.Run = w.run
	w.putLine(n)
}
