package timeline

import (
	"slices"
	"time"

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

	in lossElection
}

// lossElection identifies the election in which records were lost. A RecordsBackEvent names the same one.
type lossElection struct {
	topic            string
	partition, epoch int32
}

type lossTotal struct {
	in      lossElection
	records int64
}

func totalsOf(losses []acked.Loss) (totals []lossTotal) {
	for _, l := range losses {
		in := lossElection{l.Topic, l.Partition, l.Election.LeaderEpoch}
		i := slices.IndexFunc(totals, func(t lossTotal) bool { return t.in == in })
		if i < 0 {
			i, totals = len(totals), append(totals, lossTotal{in: in})
		}
		totals[i].records += l.Records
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
			*all = append(kept, LostRecords{RingSeq: e.RingSeq, Time: e.Time, Sentence: e.Because, Missing: t.records, in: t.in})
		case RecordsBackEvent:
			all.bringBack(t, e)
		}
	}
	if len(*all) == 0 {
		return
	}
	for _, w := range e.Writes {
		if topic, ok := zkpaths.ParseTopicPath(w.Path); ok && w.Op == "delete" {
			*all = slices.DeleteFunc(*all, func(l LostRecords) bool { return l.in.topic == topic })
		}
	}
}

// bringBack may find several losses of one election, because a deposed leader can go on acknowledging.
func (all *lostRecords) bringBack(t lossTotal, by *Event) {
	for i := range *all {
		l := &(*all)[i]
		if n := min(l.Missing, t.records); n > 0 && l.in == t.in {
			l.Missing, l.Back, t.records = l.Missing-n, l.Back+n, t.records-n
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
