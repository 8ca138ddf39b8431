package acked

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Election is the start of a leader epoch, as the new leader saw it.
type Election struct {
	Leader      kafka.BrokerID `json:"leader"`
	LeaderEpoch int32          `json:"leader_epoch"`
	Time        time.Time      `json:"time"`
}

// Log describes a new leader's log, before its own epoch is added.
type Log struct {
	Start, End int64
	Epochs     []Epoch // ascending
	// GapBefore returns where the offsets without a batch that end at offset begin, or offset if there are none.
	GapBefore func(offset int64) int64

	trimmed int64 // see Account.trimmed
}

// Epoch is a leader epoch and its first offset in a log.
type Epoch struct {
	Epoch int32
	Start int64
}

type finding int

const (
	has finding = iota
	lacks
	cannotTell // retention or compaction has removed whatever was there
)

// find looks for the record of an epoch at an offset. The finding holds for the offsets below until too.
func (l Log) find(epoch int32, offset int64) (f finding, until int64) {
	// The log's records of the epoch are from begin to end.
	i, present := slices.BinarySearchFunc(l.Epochs, epoch, func(e Epoch, epoch int32) int { return int(e.Epoch) - int(epoch) })
	begin := l.startOf(i)
	end := begin
	if present {
		end = l.startOf(i + 1)
	}
	switch {
	case offset < min(l.Start, l.trimmed) && i == 0: // epochs only rise, so a log that begins with an older one never had it
		return cannotTell, min(l.Start, l.trimmed)
	case offset < l.Start: // what leaders have deleted is no longer in the account
		return lacks, l.Start
	case offset >= end:
		return lacks, math.MaxInt64
	case offset >= begin:
		return has, end
	}
	// A follower that copies a compacted log never sees the first batches of an epoch, or any of them.
	gap := begin
	if l.GapBefore != nil {
		gap = l.GapBefore(begin)
	}
	if offset >= gap {
		return cannotTell, begin
	}
	return lacks, gap
}

func (l Log) startOf(i int) int64 {
	if i < len(l.Epochs) {
		return min(l.Epochs[i].Start, l.End)
	}
	return l.End
}

// Elected compares a new leader's log with what was acknowledged, reports what is lost or back, and returns the
// account for the leader's acknowledgments. A leader that hears of its election after a later one changes nothing.
func (l *Ledger) Elected(tp kafka.TopicPartition, topic kafka.TopicID, e Election, log Log) *Account {
	l.mu.Lock()
	defer l.mu.Unlock()
	id := partitionID{tp, topic}
	a := l.open[id]
	if a == nil {
		a = &Account{ledger: l, partition: tp}
		l.open[id] = a
	} else if e.LeaderEpoch < a.election.LeaderEpoch {
		return a
	}
	l.reportLate()
	a.dropDeleted()
	a.election, log.trimmed = &e, a.trimmed[e.Leader]
	a.compare(log)
	a.compareMarkers(log)
	a.checkReuse(log)
	log.GapBefore = nil // only the leader's loop may read its log
	a.log, a.deleted = log, log.Start
	a.checkTransactions()
	l.makeRoom()
	return a
}

// reuse is a leader that has restarted within its epoch, and lacked records of that epoch from an offset on.
// It gives the same epoch and offsets to other records, and not even its followers can tell the two apart.
type reuse struct {
	Election
	from int64
}

// checkReuse keeps such a leader's losses from being mixed up with its new records. It gives up if another
// broker is elected that may have either.
func (a *Account) checkReuse(log Log) {
	e := *a.election
	a.reuses = slices.DeleteFunc(a.reuses, func(r reuse) bool {
		i := slices.IndexFunc(log.Epochs, func(x Epoch) bool { return x.Epoch == r.LeaderEpoch })
		ambiguous := r.Leader != e.Leader && i >= 0 && log.startOf(i+1) > r.from
		if ambiguous {
			a.ledger.giveUp(Change{Partition: a.partition, Election: e, Reason: fmt.Sprintf(
				"broker %d lost the end of %s and wrote other records in the same leader epoch %d, and the new leader %d may have either",
				r.Leader, a.partition, r.LeaderEpoch, e.Leader)})
		}
		return ambiguous
	})
	if a.closeLosses(func(s span) bool { return s.epoch == e.LeaderEpoch && !s.inLog() }) {
		a.reuses = append(a.reuses, reuse{e, log.End})
	}
}

func (a *Account) compare(log Log) {
	var all, lost, back []span
	for _, rest := range a.ranges {
		for rest.first < rest.next {
			found, until := log.find(rest.epoch, rest.first)
			s := rest
			s.next = min(s.next, until)
			rest.first = s.next
			switch {
			case found == lacks && s.lostIn == nil:
				s.lostIn = a.election
				lost = append(lost, s)
			case found == lacks:
				s.uncommitted = false // no marker can bring it back now
			case found == has && !s.inLog():
				back = append(back, s)
				s.lostIn = nil
			}
			all = appendSpan(all, s)
		}
	}
	a.setRanges(all)
	a.reportChange(Back, back)
	a.reportChange(Lost, lost)
}
