package narration

import (
	"fmt"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/groups"
	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/rules/isrreport"
	"github.com/zkcontroller/zkcontroller/isrnotify"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// BrokerReporter passes what one broker does to the Notes of its process.
type BrokerReporter struct {
	notes  *Notes
	id     kafka.BrokerID
	cutOff func() bool
}

// Broker returns the reporter of a broker. cutOff reports whether a fault keeps it from ZooKeeper.
func (n *Notes) Broker(id kafka.BrokerID, cutOff func() bool) *BrokerReporter {
	return &BrokerReporter{n, id, cutOff}
}

// FaultSet is called by the broker's loop.
func (b *BrokerReporter) FaultSet(r brokers.FaultRequest) {
	if r.Op == "answer" {
		b.notes.narrate(func(n *Narrator) { n.refusing.Store(r.Broker, true) })
	}
	b.notes.Accepted(r)
}

// GroupChanged is called by the broker's loop. Clients choose the group's id and part of the reason, so both are cut.
func (b *BrokerReporter) GroupChanged(t groups.Transition) {
	b.notes.noteRebalance(t)
	if b.notes.Ring != nil { // only a dashboard reads them
		b.notes.rebalances.note(b.id, t, time.Now())
	}
	var what string
	switch t.To {
	case groups.PreparingRebalance, groups.Assigning:
		what = fmt.Sprintf("rebalancing (%.300s)", t.Reason)
	case groups.Stable:
		counter := "generation"
		if t.From == groups.Assigning || t.From == groups.Reconciling {
			counter = "epoch"
		}
		what = fmt.Sprintf("%s %d is stable with %s", counter, t.Generation, humanize.Counted(t.Members, "member"))
	case groups.Empty:
		what = t.Reason
	default:
		return
	}
	b.notes.Add(timeline.GroupEvent, fmt.Sprintf("group %.255s: %s", t.Group, what), b.id)
}

// ISRProposed is called by the broker's loop.
func (b *BrokerReporter) ISRProposed(tp kafka.TopicPartition, result kafka.LeaderAndISR, change brokers.ISRChange) {
	if b.notes.isrOrder != nil {
		b.notes.isrOrder.propose(tp, isrProposal{result, change})
	}
}

// ISRConfirmed is called by the broker's loop.
func (b *BrokerReporter) ISRConfirmed(tp kafka.TopicPartition, result kafka.LeaderAndISR) {
	if b.notes.isrOrder != nil {
		b.notes.isrOrder.saw(tp, result)
	}
}

// ISRProposalEnded is called by the broker's loop. It adds a line to the event log and the ring, as far as the process
// has them.
func (b *BrokerReporter) ISRProposalEnded(end isrreport.End) {
	change := eventlog.ISRChange{Time: end.Time, Broker: b.id, Topic: end.Partition.Topic, Partition: end.Partition.Partition,
		From: end.From, To: end.To, Cause: end.Cause, Proposal: new(end.Proposal)}
	if b.notes.File != nil {
		b.notes.File.PutISRChange(change)
	}
	if b.notes.Ring != nil {
		b.notes.Ring.ISRChanged(change)
	}
	b.narrateStuckProposal(end)
}

// narrateStuckProposal adds a line for an ISR change that waits because of the cut. Other changes that take long get
// none, since tests would find other lines whenever their timing differs.
func (b *BrokerReporter) narrateStuckProposal(end isrreport.End) {
	if !end.Waits || !b.cutOff() {
		return
	}
	b.notes.narrate(func(n *Narrator) {
		n.Put("partition", "%s: broker %d still acts as leader, but cannot store the ISR %s while it is cut off from ZooKeeper, so acks=all waits",
			end.Partition, b.id, humanize.BrokerList(end.To))
	})
}

// ISRChangesAnnounced is called by the broker's loop.
func (b *BrokerReporter) ISRChangesAnnounced(changes int, by isrnotify.Rule, batch isrreport.Batch) {
	b.notes.announced(eventlog.Announcement{Time: time.Now(), Broker: b.id, Changes: changes, ReleasedBy: by, Batch: &batch})
	b.notes.narrate(func(n *Narrator) { n.ISRChangesAnnounced(b.id, changes, by) })
}

// CommittedRecordsDropped is called by the broker's loop.
func (b *BrokerReporter) CommittedRecordsDropped(tp kafka.TopicPartition, from, to int64) {
	id := b.id
	b.notes.addRecordsNote("partition", timeline.RecordsNote{Name: timeline.TruncationEvent, Partition: tp.String(), Brokers: []kafka.BrokerID{id},
		Sentence: fmt.Sprintf("%s: broker %d dropped committed records that the new leader lacks (its high watermark fell from %d to %d)", tp, id, from, to)})
}

// ReplacedLeaderTruncated is called by the broker's loop.
func (b *BrokerReporter) ReplacedLeaderTruncated(tp kafka.TopicPartition, from, to int64) {
	id := b.id
	b.notes.addRecordsNote("partition", timeline.RecordsNote{Name: timeline.ReplacedLeaderEvent, Partition: tp.String(), Brokers: []kafka.BrokerID{id},
		Sentence: fmt.Sprintf("%s: broker %d has learned that it was replaced, and truncated its log from offset %d to %d", tp, id, from, to)})
}

// CreatingTopic is called by the broker's port before it creates a topic for a client's request, and end afterwards.
func (b *BrokerReporter) CreatingTopic(topic, request, clientID string) (end func(created bool)) {
	began, by := time.Now(), fmt.Sprintf("by a %s request of client %.255q", request, clientID)
	narrated := func(bool) {}
	if narrator := b.notes.narrator.Load(); narrator != nil {
		narrated = narrator.creators.begin(topic, by)
	}
	return func(created bool) {
		narrated(created)
		if created {
			b.notes.addUnnarrated(eventlog.Note{Time: began, Event: timeline.AutoTopicEvent, Topic: topic,
				Sentence: fmt.Sprintf("topic %s was created %s", topic, by), Brokers: []kafka.BrokerID{b.id}})
		}
	}
}
