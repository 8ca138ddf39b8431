package timeline

import (
	"fmt"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/rules/acked"
	"github.com/zkcontroller/zkcontroller/isrnotify"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Names of the events that emulated brokers note as a sentence, which is in Because.
const (
	FaultEvent     = "Fault"            // a fault was injected, or has hit
	GroupEvent     = "GroupChange"      // a consumer group began or ended a rebalance
	RefusalEvent   = "ClientRefused"    // a client asked for something that no retry will get
	AutoTopicEvent = "TopicAutoCreated" // a broker created a topic because a client asked about it

	RecordsLostEvent     = "RecordsLost"             // a leader lacks acknowledged records
	RecordsBackEvent     = "RecordsBack"             // a later leader has them
	LossesUncertainEvent = "LossesUncertain"         // the list of lost records may be wrong from now on
	TruncationEvent      = "CommittedRecordsDropped" // a follower truncated its log below its high watermark
	ReplacedLeaderEvent  = "ReplacedLeaderTruncated" // a leader that was cut off from ZooKeeper truncated its log
)

// IsNote reports whether the event is one of those, or a leader's announcement.
func (e *Event) IsNote() bool { return isNote(e.Name) || e.Name == eventlog.AnnouncementEvent }

func isNote(name string) bool {
	return name == FaultEvent || name == GroupEvent || name == RefusalEvent || name == AutoTopicEvent || isAboutRecords(name)
}

func (e *Event) isAboutRecords() bool { return isAboutRecords(e.Name) }

func isAboutRecords(name string) bool {
	switch name {
	case RecordsLostEvent, RecordsBackEvent, LossesUncertainEvent, TruncationEvent, ReplacedLeaderEvent:
		return true
	}
	return false
}

func noteEvent(n *eventlog.Note, source string) Event {
	return Event{Source: source, Run: n.Run, Time: n.Time, Name: n.Event, Controller: unknown, Because: n.Sentence, Brokers: n.Brokers,
		Topic: n.Topic, Partition: n.Partition, Fault: n.Fault, Losses: n.Losses, MoreLosses: n.MoreLosses, lossTotals: n.LossTotals}
}

func announcementEvent(a *eventlog.Announcement, source string) Event {
	return Event{Source: source, Run: a.Run, Time: a.Time, Name: eventlog.AnnouncementEvent, Controller: unknown,
		Because: AnnouncementText(a.Broker, a.Changes, a.ReleasedBy), Brokers: []kafka.BrokerID{a.Broker}, Announcement: a}
}

// AnnouncementText says that a leader has announced its ISR changes, and which rule released them.
func AnnouncementText(leader kafka.BrokerID, changes int, by isrnotify.Rule) string {
	cause := "the linger ended"
	if by == isrnotify.ByMaxDelay {
		cause = "the maximum delay had passed"
	}
	return fmt.Sprintf("broker %d announced %s (%s)", leader, humanize.Counted(changes, "ISR change"), cause)
}

// Noted adds a note.
func (r *Ring) Noted(n eventlog.Note) { r.store(&Kept{event: noteEvent(&n, FromAdmin), worded: true}) }

// RecordsNote is an event about lost records.
type RecordsNote struct {
	Name, Sentence string
	Partition      string // such as "orders-0"; "" if it concerns all
	Brokers        []kafka.BrokerID
	Losses         []acked.Loss
}

// listedLosses is how many ranges of records an event lists.
const listedLosses = 100

// Note returns n as a note of the present moment.
func (n RecordsNote) Note() eventlog.Note {
	listed := min(len(n.Losses), listedLosses)
	return eventlog.Note{Time: time.Now(), Event: n.Name, Sentence: n.Sentence, Brokers: n.Brokers,
		Partition: n.Partition, Losses: slices.Clone(n.Losses[:listed]), MoreLosses: len(n.Losses) - listed, LossTotals: totalsOf(n.Losses)}
}

// Before makes r call f before it adds any event but a note, so that f can first note a cause.
// It must be called before r is used.
func (r *Ring) Before(f func()) { r.before = f }
