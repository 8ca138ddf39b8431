package recovery

import (
	"cmp"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/logscan"
)

// newestByEpoch returns the replica that has all committed records if the epochs can be trusted. It
// only orders the choices of an Obstacle.
func newestByEpoch(replicas []replica) replica {
	latest := slices.MaxFunc(replicas, func(a, b replica) int {
		return cmp.Or(cmp.Compare(a.reachedEpoch(), b.reachedEpoch()), cmp.Compare(a.End, b.End))
	})
	// A longer log that ends in the same epoch has the same records and more. It may be a later
	// leader's, since a broker forgets an epoch without records when it starts.
	return slices.MaxFunc(slicesx.Filter(replicas, func(r replica) bool { return r.LastEpoch == latest.LastEpoch }),
		func(a, b replica) int { return cmp.Compare(a.End, b.End) })
}

// reachedEpoch returns the last epoch whose start r has reached. A leader commits the records of
// earlier epochs even if it writes none, so the last batch does not tell. A log that never had a
// record gets -1: it has nothing to save, and may be left from an earlier topic.
func (r replica) reachedEpoch() int32 {
	if r.End == 0 {
		return r.LastEpoch
	}
	return max(r.LastEpoch, r.epochAt(r.End))
}

// epochAt returns the last epoch that starts by an offset, or -1.
func (r replica) epochAt(offset int64) int32 {
	epoch := int32(-1)
	for _, e := range r.Epochs {
		if e.Start <= offset {
			epoch = max(epoch, e.Epoch)
		}
	}
	return epoch
}

// epochStart returns the first offset of an epoch that r has.
func (r replica) epochStart(epoch int32) int64 {
	return r.Epochs[slices.IndexFunc(r.Epochs, func(e logscan.Epoch) bool { return e.Epoch == epoch })].Start
}

// maxEpoch returns the highest leader epoch that r knows of, with or without records.
func (r replica) maxEpoch() int32 {
	highest := r.LastEpoch
	for _, e := range r.Epochs {
		highest = max(highest, e.Epoch)
	}
	return highest
}

// knowsEpoch reports whether r has an epoch, or may have deleted it with its first records.
func (r replica) knowsEpoch(epoch int32) bool {
	mayBeDeleted := r.Start > 0 && epoch < r.Epochs[0].Epoch
	return mayBeDeleted || slices.ContainsFunc(r.Epochs, func(e logscan.Epoch) bool { return e.Epoch == epoch })
}

// commonEnd returns the offset up to which the epochs say that two replicas have the same records.
// Within an epoch that both know, one leader has written them all.
func commonEnd(a, b replica) (end int64) {
	ends := b.epochEnds()
	for epoch, inA := range a.epochEnds() {
		if inB, ok := ends[epoch]; ok {
			end = max(end, min(inA, inB))
		}
	}
	return end
}

func (r replica) epochEnds() map[int32]int64 {
	ends, next := map[int32]int64{}, r.End
	for _, e := range slices.Backward(r.Epochs) {
		ends[e.Epoch], next = next, min(next, e.Start)
	}
	return ends
}
