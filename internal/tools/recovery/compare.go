package recovery

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/logscan"
)

// comparison is what the scans say of a replica that would follow a given leader.
type comparison struct {
	leader, follower replica
	// shared is the offset below which the follower has nothing but the leader's records, and those
	// that the leader has deleted.
	shared int64
	// differs is the first offset at which the checksums differ, or math.MaxInt64.
	differs int64
	// contained says that the leader has the follower's last batch, and that no checksums differ.
	contained bool
}

func compare(leader, follower replica) comparison {
	c := comparison{leader: leader, follower: follower, differs: min(firstDifference(leader, follower), firstDifference(follower, leader))}
	if last := len(follower.LastBatches) - 1; last >= 0 && c.differs == math.MaxInt64 {
		c.contained, _ = leader.has(follower.LastBatches[last])
	}
	if c.shared = min(leader.End, follower.End); c.contained || !c.hasEpochs() {
		return c
	}
	if !c.epochWasCompactedAway() {
		c.shared = min(c.shared, max(commonEnd(leader, follower), leader.Start))
	}
	return c
}

// epochWasCompactedAway reports whether the leader lacks the follower's last epoch only because it fetched a log
// in which the cleaner had left no batch of it. A third folder must show that: it has the follower's whole log by its
// epochs, is compacted that far, and is the leader's log by its checksums.
func (c comparison) epochWasCompactedAway() bool {
	l, f := c.leader, c.follower
	if l.Cleaned < f.End || l.epochAt(f.End-1) >= f.LastEpoch || l.EpochFell {
		return false
	}
	return slices.ContainsFunc(*f.folders, func(r *logscan.Replica) bool {
		source := replica{Replica: r}
		return r.Cleaned >= f.End && !r.EpochFell && commonEnd(source, f) == f.End && (l.hasEndOf(source) || source.hasEndOf(l))
	})
}

// hasEndOf reports whether r has the other's last batch, in the same epoch.
func (r replica) hasEndOf(other replica) bool {
	last := len(other.LastBatches) - 1
	return last >= 0 && slices.Contains(r.LastBatches, other.LastBatches[last]) && r.epochAt(other.End-1) == other.LastEpoch
}

// doubt returns the first evidence that the follower may have something newer than the leader, or "".
// Missing evidence counts too: each kind alone has chosen a stale log on real brokers.
func (c comparison) doubt() string {
	switch {
	case c.follower.End == 0:
		return ""
	case c.follower.gone && c.leader.lastWrite() == 0 && c.follower.End <= c.leader.Start:
		return c.ofEpochs() // it has missed the retention, and whatever else it may have is not truncated
	case c.follower.isEmpty():
		return c.ofEmptied()
	}
	return cmp.Or(c.ofChecksums(), c.ofEpochs(), c.ofFork(), c.ofEnds(), c.ofStarts(), c.ofHighWatermarks(), c.ofTimes())
}

// hasTail reports whether the follower has records at offsets where the leader has others, or none.
// A former leader has such a tail, and truncates it.
func (c comparison) hasTail() bool { return max(c.shared, c.follower.Start) < c.follower.End }

// looksBehind reports whether offsets, epochs and checksums fit a follower that has only fetched less.
func (c comparison) looksBehind() bool {
	return c.follower.End <= c.leader.End && c.hasEpochs() && !c.hasTail() && c.differs == math.MaxInt64 && c.ofEpochs() == ""
}

// unproved reports whether nothing but epochs, timestamps or high watermarks says that the follower has
// the leader's records. It is too far behind for the checksums.
func (c comparison) unproved() bool {
	return !c.contained && c.shared > max(c.leader.Start, c.follower.Start)
}

// equal reports whether the follower is proved to be as complete as the leader.
func (c comparison) equal() bool {
	l, f := c.leader, c.follower
	bothEmpty := l.isEmpty() && f.isEmpty()
	sameHistory := c.contained && l.LastEpoch == f.LastEpoch
	return l.End == f.End && !c.lacksHead() && !c.lacksCleaned() && (bothEmpty || sameHistory)
}

// lacksHead reports whether the follower lacks the leader's first records. It never fetches them, and if
// it leads, the others delete them too. Mostly retention has run on one broker and not yet on the other.
func (c comparison) lacksHead() bool { return c.follower.firstOffset() > c.leader.firstOffset() }

// lacksCleaned reports whether only the follower has been compacted, perhaps by a restored backup's outdated policy.
func (c comparison) lacksCleaned() bool { return c.follower.Cleaned > 0 && !c.leader.Compacted }

// firstOffset is the start of a log, including what only tiered storage has.
func (r replica) firstOffset() int64 {
	if r.StartNotRaised && len(r.Epochs) > 0 {
		return min(r.Start, r.Epochs[0].Start)
	}
	return r.Start
}

// hasEpochs is false if a log ends in a message format before 0.11.
func (c comparison) hasEpochs() bool {
	return min(c.leader.LastEpoch, c.follower.LastEpoch) >= 0 && min(len(c.leader.Epochs), len(c.follower.Epochs)) > 0
}

// ofEmptied judges a follower whose records were all deleted. It may as well be
// left from an earlier life of the partition.
func (c comparison) ofEmptied() string {
	l, f := c.leader, c.follower
	switch {
	case f.End > l.End:
		return fmt.Sprintf("has no records, but has reached offset %d", f.End)
	case l.Start < f.End && f.End < l.End && !c.startWasDropped():
		return fmt.Sprintf("has deleted its records, and would never fetch those below offset %d", f.End)
	}
	return ""
}

// startWasDropped reports whether the follower has deleted all its records, and the cluster went on without that
// start: the leader's log is older, has never accepted it, and has later records of a later epoch.
func (c comparison) startWasDropped() bool {
	l, f := c.leader, c.follower
	if !f.isEmpty() || f.End <= l.Start || l.End <= f.End || !c.hasEpochs() || l.EpochFell {
		return false
	}
	wentOn := l.LastEpoch > f.maxEpoch() && f.Modified < min(l.Modified, l.LastTime)
	return wentOn && l.Epochs[0].Start <= l.Start && 0 < l.FirstTime && l.FirstTime <= f.Modified
}

// ofChecksums finds differences that brokers do not: a follower truncates only where the epochs differ.
func (c comparison) ofChecksums() string {
	if c.differs < c.shared && c.shared > c.leader.Start {
		return fmt.Sprintf("has other records, for example at offset %d", c.differs)
	}
	return ""
}

func (c comparison) ofEpochs() string {
	l, f := c.leader, c.follower
	switch {
	case !c.hasEpochs():
		return ""
	case c.contained && f.LastEpoch == l.epochAt(f.End-1): // later epochs have added nothing to the follower
		return ""
	case f.LastEpoch > l.LastEpoch, f.LastEpoch < l.LastEpoch && f.reachedEpoch() > l.reachedEpoch():
		if c.contained {
			return fmt.Sprintf("has reached the later leader epoch %d, although the other has its last batch too", f.reachedEpoch())
		}
		return fmt.Sprintf("has reached the later leader epoch %d", f.reachedEpoch())
	case c.contained: // a producer may have sent the same batches to two leaders
		return ""
	case f.EpochFell || l.EpochFell && c.hasTail():
		return "cannot be ranked by leader epochs, because those have gone back"
	case c.hasTail() && !l.knowsEpoch(f.LastEpoch) && !c.tailWasResent():
		return fmt.Sprintf("has records of leader epoch %d, of which the other has none", f.LastEpoch)
	}
	return c.ofEpochStarts()
}

// tailWasResent reports whether a producer has sent the first batch of the follower's tail again, to the
// leader in a later epoch. The follower had then not committed it, nor anything after it. Times alone
// cannot show this: after a restored backup, the stale replica also writes later, and in a later epoch.
func (c comparison) tailWasResent() bool {
	l, f := c.leader, c.follower
	first := slices.IndexFunc(f.LastBatches, func(b logscan.Batch) bool { return b.Offset >= c.shared })
	isFirst := first > 0 || first == 0 && f.FirstBatch != nil && *f.FirstBatch == f.LastBatches[0]
	inLaterEpoch := f.epochAt(c.shared) == f.LastEpoch && l.epochAt(c.shared) > f.LastEpoch
	if !isFirst || !inLaterEpoch || f.Modified == 0 || l.Modified <= f.Modified { // epochs may have begun again
		return false
	}
	return slices.ContainsFunc(l.LastBatches, func(b logscan.Batch) bool { return b.Offset >= c.shared && b.Checksum == f.LastBatches[first].Checksum })
}

func (c comparison) ofEpochStarts() string {
	l, f := c.leader, c.follower
	if l.Compacted || f.Compacted {
		return cmp.Or(c.ofBatchEpochs(l, f), c.ofBatchEpochs(f, l))
	}
	for _, e := range slices.Concat(l.Epochs, f.Epochs) {
		if at := max(e.Start, l.Epochs[0].Start, f.Epochs[0].Start); at < c.shared && l.epochAt(at) != f.epochAt(at) {
			return fmt.Sprintf("has offset %d in another leader epoch", at)
		}
	}
	return ""
}

// ofBatchEpochs compares the epochs of compacted logs. A replica begins an epoch with the first batch that it
// fetched, which may be late. But b cannot have begun a later epoch where a has a batch of an earlier one.
func (c comparison) ofBatchEpochs(a, b replica) string {
	for _, batch := range a.LastBatches {
		if at := batch.Offset; max(a.Epochs[0].Start, b.Epochs[0].Start) <= at && at < c.shared && a.epochAt(at) < b.epochAt(at) {
			return fmt.Sprintf("has offset %d in another leader epoch", at)
		}
	}
	return ""
}

// ofFork finds logs that parted and then took the same batches again, as after a restored backup, where
// compaction has left no checksums to show it.
func (c comparison) ofFork() string {
	if at := c.fork(); at < math.MaxInt64 {
		return fmt.Sprintf("has offset %d in another leader epoch", at)
	}
	return ""
}

// fork returns the offset at which such logs part, or math.MaxInt64.
func (c comparison) fork() int64 {
	if !c.hasEpochs() {
		return math.MaxInt64
	}
	return min(forkBelowCleaner(c.leader, c.follower), forkBelowCleaner(c.follower, c.leader))
}

// forkBelowCleaner compares the epochs of a's batches with those that b has at the offsets that it has compacted.
// b may have begun an epoch late because it fetched a compacted log, but then some replica must have that log.
func forkBelowCleaner(a, b replica) int64 {
	if b.Cleaned <= a.Cleaned {
		return math.MaxInt64
	}
	from, to := max(a.Epochs[0].Start, b.Epochs[0].Start), min(b.Cleaned, commonEnd(a, b))
	for _, batch := range a.LastBatches {
		at := batch.Offset
		inA, inB := a.epochAt(at), b.epochAt(at)
		isSource := func(r *logscan.Replica) bool { return r.Cleaned > at && replica{Replica: r}.epochAt(at) == inA }
		switch {
		case at < from || at >= to:
		case inA < inB:
			return b.epochStart(inB)
		case inA > inB && !slices.ContainsFunc(*b.folders, isSource):
			return a.epochStart(inA)
		}
	}
	return math.MaxInt64
}

// ofEnds accepts a longer follower only if the epochs show where it was overtaken.
func (c comparison) ofEnds() string {
	l, f := c.leader, c.follower
	if f.End > l.End && (!c.hasEpochs() || f.LastEpoch == l.LastEpoch) {
		return fmt.Sprintf("is longer, and ends at offset %d", f.End)
	}
	return ""
}

// ofStarts does not let a leader delete the follower's first records by a start that only its checkpoint
// has. The checkpoint may be from before the log was truncated and written again.
func (c comparison) ofStarts() string {
	l, f := c.leader, c.follower
	if f.Start < l.Start && !l.isOfOldScan() && (len(l.Epochs) > 0 && l.Epochs[0].Start < l.firstOffset() || l.startsPastItsBatches()) {
		return fmt.Sprintf("has records below offset %d, which only a checkpoint of the other calls deleted", l.Start)
	}
	if f.Start < min(l.Start, f.End) && l.StartRaised && len(l.Epochs) == 0 {
		return fmt.Sprintf("has records below offset %d, and no leader epochs show that the other's start is that of its present log", l.Start)
	}
	if f.Start < min(l.Start, f.End) && (l.EpochFell || f.EpochFell || c.forgotEpochs()) {
		return fmt.Sprintf("has records below offset %d, and epochs have gone back, so the other's start may be from an earlier log", l.Start)
	}
	return ""
}

// forgotEpochs reports whether the follower's epochs begin later than any start that the leader has accepted. A broker
// that is told to lead in an old epoch drops the later ones, so they no longer show which starts it has accepted.
func (c comparison) forgotEpochs() bool {
	l, f := c.leader, c.follower
	return c.hasEpochs() && !f.Compacted && f.Epochs[0].Start > max(l.Start, l.Epochs[0].Start)
}

// startsPastItsBatches reports whether the checkpoint has a start that the log never reached. The broker
// deletes all segments of such a log when it opens it.
func (r replica) startsPastItsBatches() bool {
	return len(r.LastBatches) > 0 && r.LastBatches[len(r.LastBatches)-1].Offset+1 < r.Start
}

// ofHighWatermarks requires that a tail is not known to be committed. Without epochs no tail can be
// found, and a longer log may be a deposed leader's, unless it has committed more than the follower has.
func (c comparison) ofHighWatermarks() string {
	l, f := c.leader, c.follower
	blind := !c.hasEpochs() && !c.contained
	switch {
	case f.committed() > c.shared:
		return fmt.Sprintf("has committed the records from offset %d to %d, which the other lacks", max(c.shared, f.Start), f.committed()-1)
	case f.Unlisted && c.hasTail():
		return "has records that the other lacks, and its broker has dropped its high watermark"
	case c.hasOldScan() && (c.hasTail() || blind && (f.End != l.End || f.LastTime != l.LastTime)):
		return "cannot be compared without high watermarks and checksums"
	case !c.hasOldScan() && blind && l.HighWatermark < f.End:
		return "cannot be compared by leader epochs or checksums, and the other has not committed as much"
	}
	return ""
}

// committed returns the offset below which r's records were committed. The cleaner leaves later ones alone.
func (r replica) committed() int64 { return max(r.HighWatermark, r.Cleaned) }

func (c comparison) hasOldScan() bool { return c.leader.isOfOldScan() || c.follower.isOfOldScan() }

// ofTimes is not asked where checksums prove the answer, since producers' clocks differ, and a batch that is sent
// again keeps its timestamp.
func (c comparison) ofTimes() string {
	l, f := c.leader, c.follower
	switch {
	case c.contained, c.hasEpochs() && c.tailWasResent():
		return ""
	case l.lastWrite() == 0 || f.LastTime == 0:
		return "has records, and no timestamp shows that they are older than the other's"
	case f.LastTime > l.lastWrite():
		return "has the later last record, of " + formatTime(f.LastTime)
	case c.hasOtherTimes():
		return "has records of other times at the same offsets"
	}
	return ""
}

func (c comparison) hasOtherTimes() bool {
	l, f := c.leader, c.follower
	if l.Compacted || f.Compacted || f.End <= l.Start {
		return c.beganLater()
	}
	return c.shared > l.Start && (f.LastTime < l.FirstTime || l.Start+f.Start == 0 && f.FirstTime != l.FirstTime)
}

// batchSpan allows for a batch whose timestamp fell because the cleaner removed its last records.
const batchSpan = 5 * time.Second

// beganLater reports whether the follower's offset 0 is later than a record of a leader that has compacted or deleted its own, as when
// the partition was started empty. The leader's first segment may be empty, so replicas of its log count too.
// Without epochs, a compacted follower counts as well if the leader is compacted past its end, and so has kept no more of it.
func (c comparison) beganLater() bool {
	l, f := c.leader, c.follower
	if f.Compacted && (c.hasEpochs() || l.Cleaned < f.End) || f.Start > 0 || f.End == 0 {
		return false
	}
	return slices.ContainsFunc(*f.folders, func(r *logscan.Replica) bool {
		ofLeader := r == l.Replica || len(r.LastBatches) > 0 && slices.Contains(l.LastBatches, r.LastBatches[len(r.LastBatches)-1])
		return ofLeader && r.FirstTime > 0 && r.FirstTime+batchSpan.Milliseconds() < f.FirstTime
	})
}

// lastWrite returns the time of the last record, also if that was deleted, or 0.
func (r replica) lastWrite() int64 {
	if r.End == 0 {
		return 0
	}
	return cmp.Or(r.LastTime, r.ProducerTime)
}

// has reports whether r has a batch, and whether its scan can tell.
func (r replica) has(b logscan.Batch) (has, known bool) {
	if r.FirstBatch != nil && r.FirstBatch.Offset == b.Offset {
		return *r.FirstBatch == b, true
	}
	if len(r.LastBatches) == 0 || b.Offset < r.LastBatches[0].Offset || b.Offset >= r.End {
		return false, false
	}
	return slices.Contains(r.LastBatches, b), true
}

// batches returns those that the scan has, in order.
func (r replica) batches() []logscan.Batch {
	if r.FirstBatch == nil {
		return r.LastBatches
	}
	return append([]logscan.Batch{*r.FirstBatch}, r.LastBatches...)
}

// firstDifference returns the offset of the first batch of a that b is known to lack, or math.MaxInt64.
func firstDifference(a, b replica) int64 {
	for _, batch := range slices.Concat(a.SparedBatches, a.batches()) {
		has, known := b.has(batch)
		isOther := func(spared logscan.Batch) bool { return spared.Offset == batch.Offset && spared != batch }
		if known && !has || slices.ContainsFunc(b.SparedBatches, isOther) {
			return batch.Offset
		}
	}
	return math.MaxInt64
}
