package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/rules/acked"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// lossEvents has the timeline's name for each kind of change.
var lossEvents = map[acked.Kind]string{acked.Lost: timeline.RecordsLostEvent, acked.LostLate: timeline.RecordsLostEvent,
	acked.Back: timeline.RecordsBackEvent, acked.MarkerLost: timeline.RecordsLostEvent, acked.MarkerBack: timeline.RecordsBackEvent,
	acked.Uncertain: timeline.LossesUncertainEvent}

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

// StartFromSnapshot says that the znodes come from a snapshot. Unlike an earlier run, that brings no acknowledged records.
func StartFromSnapshot(o *ClusterOptions) { o.loaded = true }

// LossList is the answer of LostRecords.
type LossList struct {
	Losses []acked.Loss `json:"losses"`
	// Warning says what could not be checked, if anything.
	Warning string `json:"warning,omitempty"`
}

// LostRecords returns the acknowledged records that are lost. It first waits until each partition that has any has a
// leader that has shown its log, or cannot get one. If strict is set, it returns [acked.Ledger.StrictLosses], also waits
// for the markers of decided transactions, and fails instead of warning. A StateError comes with a list that may be wrong.
func (in Inside) LostRecords(ctx context.Context, strict bool) (list LossList, err error) {
	ledger := in.brokers.o.notes.ledger
	partitions := func() []kafka.TopicPartition { return slices.DeleteFunc(ledger.Partitions(), in.beingDeleted) }
	unready := func(leader) string { return "" }
	if strict {
		unready = unmarked
	}
	leaders, err := in.awaitLeaders(ctx, partitions, unready)
	if err != nil {
		return list, err
	}
	if strict {
		list.Losses, err = ledger.StrictLosses(leaders.blocked())
	} else {
		list.Losses, err = ledger.Losses()
	}
	if err != nil {
		return list, notNow("%v", err)
	}
	unchecked := leaders.missing()
	if unchecked == "" && in.resumed {
		unchecked = "the cluster has started on the data of an earlier run, whose acknowledgments it does not know; use a new cluster"
	}
	switch {
	case unchecked == "":
	case strict:
		return list, notNow("lost records cannot be ruled out: %s", unchecked)
	default:
		list.Warning = "the list of lost records may be incomplete: " + unchecked
	}
	return list, nil
}

// beingDeleted reports whether a partition's topic is gone, or its deletion has been asked for.
func (in Inside) beingDeleted(tp kafka.TopicPartition) bool {
	return !in.exists(zkpaths.TopicPath(tp.Topic)) || in.DeletesTopics() && in.exists(zkpaths.DeleteTopicPath(tp.Topic))
}
