package timeline

import (
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Names of the events that emulated brokers note as a sentence, which is in Because.
const (
	FaultEvent = "Fault"       // a fault was injected, or has hit
	GroupEvent = "GroupChange" // a consumer group began or ended a rebalance
)

// IsNote reports whether the event is a FaultEvent or a GroupEvent.
func (e *Event) IsNote() bool { return e.Name == FaultEvent || e.Name == GroupEvent }

// Note adds a FaultEvent or a GroupEvent that concerns the given brokers.
func (r *Ring) Note(name, sentence string, brokers ...kafka.BrokerID) {
	e := Event{Source: FromAdmin, Time: time.Now(), Name: name, Controller: unknown, Because: sentence, Brokers: brokers}
	r.store(&Kept{event: e, worded: true})
}

// Before makes r call f before it adds any event but a note, so that f can first note a cause.
// It must be called before r is used.
func (r *Ring) Before(f func()) { r.before = f }
