package timeline

import (
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/rules/acked"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// keptLosses is how many losses a ring remembers beyond their events.
const keptLosses = 10_000

// LostRecords is a RecordsLostEvent, and what has become of its records.
type LostRecords struct {
	RingSeq  uint64
	Time     time.Time
	Sentence string

	Missing, Back int64  // numbers of records
	BackSeq       uint64 // of the latest event that brought some back
	BackAt        time.Time

	in eventlog.LossElection
}

func electionOf(l acked.Loss) eventlog.LossElection {
	return eventlog.LossElection{Topic: l.Topic, Partition: l.Partition, LeaderEpoch: l.Election.LeaderEpoch}
}

func totalsOf(losses []acked.Loss) (totals []eventlog.LossTotal) {
	for _, l := range losses {
		in := electionOf(l)
		i := slices.IndexFunc(totals, func(t eventlog.LossTotal) bool { return t.LossElection == in })
		if i < 0 {
			i, totals = len(totals), append(totals, eventlog.LossTotal{LossElection: in})
		}
		totals[i].Records += l.Records
	}
	return totals
}

// lostRecords follows the losses of the topics that exist, oldest first. It takes events in order.
type lostRecords []LostRecords

func (all *lostRecords) apply(e *Event) {
	for _, t := range e.lossTotals {
		switch e.Name {
		case RecordsLostEvent:
			kept := (*all)[max(len(*all)+1-keptLosses, 0):]
			*all = append(kept, LostRecords{RingSeq: e.RingSeq, Time: e.Time, Sentence: e.Because, Missing: t.Records, in: t.LossElection})
		case RecordsBackEvent:
			all.bringBack(t, e)
		}
	}
	if len(*all) == 0 {
		return
	}
	for _, w := range e.Writes {
		if topic, ok := zkpaths.ParseTopicPath(w.Path); ok && w.Op == "delete" {
			*all = slices.DeleteFunc(*all, func(l LostRecords) bool { return l.in.Topic == topic })
		}
	}
}

// bringBack may find several losses of one election, because a deposed leader can go on acknowledging.
func (all *lostRecords) bringBack(t eventlog.LossTotal, by *Event) {
	for i := range *all {
		l := &(*all)[i]
		if n := min(l.Missing, t.Records); n > 0 && l.in == t.LossElection {
			l.Missing, l.Back, t.Records = l.Missing-n, l.Back+n, t.Records-n
			l.BackSeq, l.BackAt = by.RingSeq, by.Time
		}
	}
}

// LostRecords returns the losses so far, oldest first. A loss outlasts its event, and ends with its topic.
func (r *Ring) LostRecords() []LostRecords {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.lost)
}
