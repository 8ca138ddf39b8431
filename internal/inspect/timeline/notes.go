package timeline

import (
	"fmt"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/isrnotify"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Names of the events that emulated brokers note as a sentence, which is in Because.
const (
	FaultEvent   = "Fault"         // a fault was injected, or has hit
	GroupEvent   = "GroupChange"   // a consumer group began or ended a rebalance
	RefusalEvent = "ClientRefused" // a client asked for something that no retry will get
)

// IsNote reports whether the event is one of those, or a leader's announcement.
func (e *Event) IsNote() bool {
	return e.Name == FaultEvent || e.Name == GroupEvent || e.Name == RefusalEvent || e.Name == eventlog.AnnouncementEvent
}

func announcementEvent(a *eventlog.Announcement, source string) Event {
	return Event{Source: source, Run: a.Run, Time: a.Time, Name: eventlog.AnnouncementEvent, Controller: unknown,
		Because: AnnouncementText(a.Broker, a.Changes, a.ReleasedBy), Brokers: []kafka.BrokerID{a.Broker}}
}

// AnnouncementText says that a leader has announced its ISR changes, and which rule released them.
func AnnouncementText(leader kafka.BrokerID, changes int, by isrnotify.Rule) string {
	cause := "the linger ended"
	if by == isrnotify.ByMaxDelay {
		cause = "the maximum delay had passed"
	}
	return fmt.Sprintf("broker %d announced %s (%s)", leader, humanize.Counted(changes, "ISR change"), cause)
}

// Note adds a FaultEvent, GroupEvent or RefusalEvent that concerns the given brokers.
func (r *Ring) Note(name, sentence string, brokers ...kafka.BrokerID) {
	e := Event{Source: FromAdmin, Time: time.Now(), Name: name, Controller: unknown, Because: sentence, Brokers: brokers}
	r.store(&Kept{event: e, worded: true})
}

// Before makes r call f before it adds any event but a note, so that f can first note a cause.
// It must be called before r is used.
func (r *Ring) Before(f func()) { r.before = f }
