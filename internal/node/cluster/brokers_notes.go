package cluster

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/brokers/groups"
	"github.com/zkcontroller/zkcontroller/internal/admin/readers"
	"github.com/zkcontroller/zkcontroller/internal/admin/refusal"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/rules/acked"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// notes passes the faults, rebalances, refusals and lost records of a process to its ring, its Narrator and
// its event log.
//
// A fault must come before its effects, but only if it is accepted. A broker reports a fault when it
// accepts it, which is too late if the controller has first moved out of its way, and an operation on the
// whole cluster is reported by no broker. So a fault is expected from when it is requested, and noted by
// whichever comes first: the broker's report, any other event, or the operation's success. Its note has the time of
// the request, because the readers of an event log sort by time.
type notes struct {
	ring    *timeline.Ring   // may be nil
	cluster *Cluster         // may be nil
	file    *eventlog.Writer // may be nil

	refusals   refusal.Reports
	rebalances rebalances
	ledger     *acked.Ledger // nil outside a Cluster, where leaders may be in other processes
	readers    *readers.Set  // likewise

	mu       sync.Mutex
	expected []*expectedFault
}

type expectedFault struct {
	brokers.FaultRequest
	asked    time.Time
	doubtful bool // it may well be refused, so another event is no sign of it
	noted    bool
}

func newNotes(ring *timeline.Ring, c *Cluster) *notes {
	n := &notes{ring: ring, cluster: c}
	n.refusals.Note = func(by kafka.BrokerID, sentence string) { n.add(timeline.RefusalEvent, sentence, by) }
	if c != nil {
		n.ledger = acked.New(acked.MaxRanges, n.lossChanged)
		n.readers = new(readers.Set)
	}
	if ring != nil && c != nil { // only in a Cluster does anything react before the broker
		ring.Before(n.flush)
	}
	return n
}

// narrator returns nil if there is none.
func (n *notes) narrator() *Narrator {
	if n.cluster == nil {
		return nil
	}
	return n.cluster.narrator.Load()
}

// keep adds a note to the ring and the event log. It needs n.mu.
func (n *notes) keep(note eventlog.Note) {
	if n.ring != nil {
		n.ring.Noted(note)
	}
	aboutClients := note.Event == timeline.GroupEvent || note.Event == timeline.RefusalEvent
	if n.file != nil && !aboutClients { // a restless client must not fill the disk
		n.file.PutNote(note)
	}
}

// put needs n.mu.
func (n *notes) put(note eventlog.Note) {
	n.keep(note)
	if narrator := n.narrator(); narrator != nil {
		narrator.Put((&timeline.Event{Name: note.Event}).Subject(), "%s", note.Sentence)
	}
}

// addUnnarrated is like add for a note that has no line of its own in the Narrator.
func (n *notes) addUnnarrated(note eventlog.Note) {
	n.flush()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.keep(note)
}

// add notes a timeline.FaultEvent, GroupEvent or RefusalEvent.
func (n *notes) add(event, sentence string, ids ...kafka.BrokerID) {
	n.flush()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.put(eventlog.Note{Time: time.Now(), Event: event, Sentence: sentence, Brokers: ids})
}

// announced adds a leader's announcement to the ring and the event log.
func (n *notes) announced(a eventlog.Announcement) {
	if n.file != nil {
		n.file.PutAnnouncement(a)
	}
	if n.ring != nil {
		n.ring.Announced(a)
	}
}

// putFault notes f unless that was done before. It needs n.mu.
func (n *notes) putFault(f *expectedFault) {
	if f.noted {
		return
	}
	f.noted = true
	sentence := DescribeFault(f.FaultRequest)
	if f.Op == "stop" { // the events of its controlled shutdown are still to come
		sentence = humanize.Broker(f.Broker) + " is stopping"
	}
	fault := &eventlog.Fault{Op: f.Op}
	if len(f.Partitions) <= eventlog.FaultPartitions {
		fault.Partitions = slices.Clone(f.Partitions)
	}
	n.put(eventlog.Note{Time: f.asked, Event: timeline.FaultEvent, Sentence: sentence, Brokers: []kafka.BrokerID{f.Broker}, Fault: fault})
}

// expect is called before a fault is applied, and end afterwards, with the reason if it failed.
func (n *notes) expect(r brokers.FaultRequest, doubtful bool) (end func(failure string)) {
	f := &expectedFault{FaultRequest: r, asked: time.Now(), doubtful: doubtful}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.expected = append(n.expected, f)
	return func(failure string) {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.expected = slices.DeleteFunc(n.expected, func(other *expectedFault) bool { return other == f })
		if failure == "" {
			n.putFault(f)
		} else if f.noted {
			n.put(eventlog.Note{Time: time.Now(), Event: timeline.FaultEvent, Sentence: failure, Brokers: []kafka.BrokerID{f.Broker}})
		}
	}
}

// flush notes the expected faults, because what happens next may be their effect.
func (n *notes) flush() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, f := range n.expected {
		if !f.doubtful {
			n.putFault(f)
		}
	}
}

// accepted notes a fault that a broker is about to perform.
func (n *notes) accepted(r brokers.FaultRequest) {
	n.mu.Lock()
	defer n.mu.Unlock()
	i := slices.IndexFunc(n.expected, func(f *expectedFault) bool { return f.Broker == r.Broker && f.Op == r.Op })
	if i < 0 {
		n.putFault(&expectedFault{FaultRequest: r, asked: time.Now()})
		return
	}
	if !n.expected[i].noted { // of two requests at once, the broker may have taken the other first
		n.expected[i].FaultRequest = r
	}
	n.putFault(n.expected[i])
	n.expected = slices.Delete(n.expected, i, i+1)
}

// NoteFault adds a fault that does not pass through Fault to the history of c. Call it before the fault is applied.
func NoteFault(c *Cluster, sentence string, ids ...kafka.BrokerID) {
	c.brokers.o.notes.add(timeline.FaultEvent, sentence, ids...)
}

// FaultSet is called by the broker's loop.
func (e *brokerNode) FaultSet(r brokers.FaultRequest) {
	if r.Op == "answer" && e.handover != nil {
		e.handover.narrate(func(n *Narrator) { n.refusing.Store(r.Broker, true) })
	}
	e.notes.accepted(r)
}

// GroupChanged is called by the broker's loop. Clients choose the group's id and part of the reason, so both are cut.
func (e *brokerNode) GroupChanged(t groups.Transition) {
	e.notes.noteRebalance(t)
	if e.notes.ring != nil { // only a dashboard reads them
		e.notes.rebalances.note(e.node.ID(), t, time.Now())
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
	e.notes.add(timeline.GroupEvent, fmt.Sprintf("group %.255s: %s", t.Group, what), e.node.ID())
}
