package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/rules/acked"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// lossEvents has the timeline's name for each kind of change.
var lossEvents = map[acked.Kind]string{acked.Lost: timeline.RecordsLostEvent, acked.LostLate: timeline.RecordsLostEvent,
	acked.Back: timeline.RecordsBackEvent, acked.Uncertain: timeline.LossesUncertainEvent}

// LossLine is the Event of a Narrator's lines about those changes.
const LossLine = "loss"

// IsLossLine reports whether the Narrator has a LossLine for each of the ring's events with this name.
func IsLossLine(event string) bool {
	return slices.Contains(slices.Collect(maps.Values(lossEvents)), event)
}

// lossChanged is called by the ledger.
func (n *notes) lossChanged(c acked.Change) {
	note := timeline.RecordsNote{Name: lossEvents[c.Kind], Sentence: c.String(), Losses: c.Losses}
	if c.Partition.Topic != "" {
		note.Partition, note.Brokers = c.Partition.String(), []kafka.BrokerID{c.Election.Leader}
	}
	n.addRecordsNote(LossLine, note)
}

// CommittedRecordsDropped is called by the broker's loop.
func (e *brokerNode) CommittedRecordsDropped(tp kafka.TopicPartition, from, to int64) {
	id := e.node.ID()
	e.notes.addRecordsNote("partition", timeline.RecordsNote{Name: timeline.TruncationEvent, Partition: tp.String(), Brokers: []kafka.BrokerID{id},
		Sentence: fmt.Sprintf("%s: broker %d dropped committed records that the new leader lacks (its high watermark fell from %d to %d)", tp, id, from, to)})
}

// addRecordsNote is like add. kind is the Event of the Narrator's line.
func (n *notes) addRecordsNote(kind string, note timeline.RecordsNote) {
	n.flush()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.keep(note.Note())
	if narrator := n.narrator(); narrator != nil {
		narrator.putEffect(kind, note.Sentence)
	}
}

// LostRecords returns the acknowledged records that the newest leaders of their partitions lack. It first waits
// until the brokers know of the elections so far. A StateError means that the list may be wrong.
func (in Inside) LostRecords(ctx context.Context) ([]acked.Loss, error) {
	if err := in.AwaitMetadata(ctx); err != nil {
		return nil, fmt.Errorf("wait until the brokers know their leaders: %w", err)
	}
	losses, err := in.brokers.o.notes.ledger.Losses()
	if err != nil {
		return losses, notNow("%v", err)
	}
	return losses, nil
}
