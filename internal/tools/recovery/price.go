package recovery

import (
	"cmp"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
)

// Price is what a choice costs. It counts offsets, so it is an upper bound for a compacted log.
type Price struct {
	// These are given up: the rebuilt cluster does not serve them.
	Committed int64 `json:"committed"` // below a saved high watermark
	// MaybeCommitted are above it, but brokers save it only every few seconds.
	MaybeCommitted int64 `json:"maybe_committed"`
	Uncommitted    int64 `json:"uncommitted"` // a later leader has replaced them
	// Revived are served, although they may have been deleted.
	Revived int64 `json:"revived"`
}

func (p Price) plus(q Price) Price {
	return Price{p.Committed + q.Committed, p.MaybeCommitted + q.MaybeCommitted, p.Uncommitted + q.Uncommitted, p.Revived + q.Revived}
}

// lost counts the records that a producer may have had acknowledged.
func (p Price) lost() int64 { return p.Committed + p.MaybeCommitted }

// String completes a sentence such as "This ...".
func (p Price) String() string {
	var lost []string
	say(&lost, p.Committed > 0, "%s", humanize.Counted(int(p.Committed), "committed record"))
	say(&lost, p.MaybeCommitted > 0, "%s that may have been committed", humanize.Counted(int(p.MaybeCommitted), "record"))
	text := "gives up no committed record"
	if len(lost) > 0 {
		say(&lost, p.Uncommitted > 0, "%d uncommitted", p.Uncommitted)
		text = "gives up " + humanize.Series(lost)
	} else if p.Uncommitted > 0 {
		text += ", and " + humanize.Number(int(p.Uncommitted)) + " uncommitted"
	}
	if p.Revived > 0 {
		text += ", and serves " + humanize.Counted(int(p.Revived), "record") + " that may have been deleted"
	}
	return text
}

// priceBeside returns the price of leaving out some replicas of the partition that leader leads.
func priceBeside(leader replica, out []replica) (p Price) {
	var tails, longest int64
	overtaken := true
	for _, r := range out {
		c := compare(leader, r)
		from := max(c.commonEnd(), r.Start)
		committed := max(r.committed()-from, 0)
		if c.ofStarts() != "" || c.forkBelowStart(out) < leader.Start {
			committed += min(leader.Start, from) - r.Start
		}
		if from < r.End {
			tails, overtaken = tails+1, overtaken && c.overtaken(from)
		}
		p.Committed, longest = max(p.Committed, committed), max(longest, r.End-from)
		if r.isEmpty() || r.erased() {
			p.Revived = max(p.Revived, min(r.Start, leader.End)-leader.Start)
		}
	}
	if rest := max(longest-p.Committed, 0); tails == 1 && overtaken {
		p.Uncommitted = rest
	} else {
		p.MaybeCommitted = rest
	}
	return p
}

// priceOfAll returns the price of leaving out replicas of whose records no other has any.
func priceOfAll(out []replica) (p Price) {
	for _, replicas := range grouped(out, func(r replica) string { return r.TopicPartition().String() }) {
		p = p.plus(priceBeside(emptyReplica(replicas[0].TopicPartition(), -1), replicas))
	}
	return p
}

// offsets counts those of the longest replica of each partition.
func offsets(replicas []replica) int64 { return priceOfAll(replicas).lost() }

// commonEnd returns the offset from which on the follower's records are not known to be the leader's.
// Unlike shared, it does not rely on epochs where other evidence contradicts them.
func (c comparison) commonEnd() int64 {
	l, f := c.leader, c.follower
	switch {
	case l.TopicID != "" && f.TopicID != "" && l.TopicID != f.TopicID:
		return f.Start
	case c.contained:
		return min(f.End, c.fork())
	case c.doubt() == "":
		return c.shared
	}
	if end := commonEnd(l, f); c.epochsHold() && end > max(l.Start, f.Start) {
		return min(end, c.shared)
	}
	end, parted := f.Start, min(c.differs, c.fork())
	for _, b := range f.batches() {
		if has, _ := l.has(b); has && b.Offset < parted {
			end = max(end, b.Offset+1)
		}
	}
	return end
}

// epochsHold reports whether nothing speaks against one history of leader epochs for both logs.
func (c comparison) epochsHold() bool {
	l, f := c.leader, c.follower
	beginAlike := l.FirstBatch != nil && f.FirstBatch != nil && *l.FirstBatch == *f.FirstBatch // producers may set any time later
	timesFit := beginAlike || !c.hasOtherTimes() && !l.endsLaterWithin(f, c.shared) && !f.endsLaterWithin(l, c.shared)
	return c.hasEpochs() && !l.EpochFell && !f.EpochFell && c.differs >= c.shared && c.ofEpochStarts() == "" && c.ofFork() == "" && timesFit
}

// endsLaterWithin reports whether r ends at or below an offset that the other log has too, and yet has the later last
// record. Epochs begin at 0 again when a topic is created again, and compacted logs have no first batch to show that.
func (r replica) endsLaterWithin(other replica, shared int64) bool {
	return r.End <= shared && r.End < other.End && r.LastTime > other.lastWrite()
}

// overtaken reports whether the follower's records from an offset on are those of a deposed leader: they
// are above its high watermark, and a later epoch has replaced them. Epochs go back with a restored backup,
// so the brokers' clocks must agree.
func (c comparison) overtaken(from int64) bool {
	l, f := c.leader, c.follower
	if !c.epochsHold() || f.Unlisted || f.committed() > from || f.Modified == 0 {
		return false
	}
	return from == commonEnd(l, f) && l.knowsEpoch(f.LastEpoch) && l.reachedEpoch() > f.reachedEpoch() && l.Modified >= f.Modified
}

// rank puts the priced choices in the order of the committed records that they give up. It recommends the first if
// that alone is harmless.
func rank(choices []Choice) []Choice {
	slices.SortStableFunc(choices, func(a, b Choice) int {
		return cmp.Or(cmp.Compare(a.Price.Committed, b.Price.Committed), cmp.Compare(a.Price.lost(), b.Price.lost()), cmp.Compare(a.Price.Revived, b.Price.Revived))
	})
	choices[0].Recommended = harmless(slicesx.Map(choices, func(c Choice) Price { return *c.Price })) == 0
	return choices
}

// harmless returns the index of the only price that neither loses nor revives a record, or -1.
func harmless(prices []Price) int {
	isFree := func(p Price) bool { return p.lost() == 0 && p.Revived == 0 }
	if len(slicesx.Filter(prices, isFree)) != 1 {
		return -1
	}
	return slices.IndexFunc(prices, isFree)
}
