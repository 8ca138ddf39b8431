package timeline

import (
	"iter"

	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// elections has the controller's events that began a leader epoch, for the partitions with a note about records.
// See order.go.
type elections map[kafka.TopicPartition][]election

type election struct {
	by *placed
	id eventlog.LossElection
}

func findElections(events []placed, changesOf func(*placed) iter.Seq[*Change]) elections {
	all := elections{}
	for _, e := range events {
		if tp, ok := e.recordsOf(); ok {
			all[tp] = nil
		}
	}
	if len(all) == 0 { // unpacking changes takes time
		return nil
	}
	for i := range events {
		for c := range changesOf(&events[i]) {
			earlier, hasNote := all[c.Name()]
			if id, ok := c.Election(); ok && hasNote {
				all[c.Name()] = append(earlier, election{&events[i], id})
			}
		}
	}
	return all
}

// causeOf returns the election that led to a note about records, or nil. A loss names its leader epoch, which a topic
// that was created again can repeat. The other notes name none, so theirs is the last election that had begun.
func (all elections) causeOf(note *placed) (cause *placed) {
	tp, _ := note.recordsOf()
	lostIn, named := note.LostIn()
	for _, e := range all[tp] {
		age := note.Time.Sub(e.by.Time)
		fits := age >= 0
		if named {
			fits = e.id == lostIn
		}
		if fits && (cause == nil || age.Abs() < note.Time.Sub(cause.Time).Abs()) {
			cause = e.by
		}
	}
	return cause
}

// recordsOf returns the partition of a note about records.
func (e *Event) recordsOf() (kafka.TopicPartition, bool) {
	if !e.isAboutRecords() {
		return kafka.TopicPartition{}, false
	}
	tp, err := kafka.ParseTopicPartition(e.Partition)
	return tp, err == nil
}

// LostIn returns the election whose leader lacks the records of a RecordsLostEvent.
func (e *Event) LostIn() (eventlog.LossElection, bool) {
	if e.Name != RecordsLostEvent || len(e.Losses) == 0 {
		return eventlog.LossElection{}, false
	}
	return electionOf(e.Losses[0]), true
}

// Election identifies a change as LostIn does, if it begins a leader epoch that has a leader.
func (c *Change) Election() (eventlog.LossElection, bool) {
	begins := c.From != nil && c.To.Epoch > c.From.Epoch && c.To.Leader >= 0
	return eventlog.LossElection{Topic: c.Topic, Partition: c.Partition, LeaderEpoch: c.To.Epoch}, begins
}
