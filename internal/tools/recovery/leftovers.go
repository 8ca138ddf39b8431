package recovery

import (
	"cmp"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
)

// leftovers looks for folders of an earlier topic of the same name. They are decided for the whole
// topic, because some may be the only folder of their partition.
func (t *topic) leftovers() (c conflict, found bool) {
	all := t.replicas()
	split := func(isOld func(replica) bool) [][]replica {
		return [][]replica{slices.DeleteFunc(slices.Clone(all), isOld), slicesx.Filter(all, isOld)}
	}
	var oldUntil int64
	for _, replicas := range t.partitions {
		for _, a := range replicas {
			for _, b := range replicas {
				if (a.TopicID == "" || b.TopicID == "") && a.predates(b) {
					oldUntil = max(oldUntil, a.LastTime)
				}
			}
		}
	}
	c = conflict{topic: t, replicas: all, ofTopic: true}
	var kinds [][]replica
	switch ids := t.ids(); {
	case len(ids) > 1:
		c.cause = "has the topic ids " + humanize.List(ids)
		for _, id := range ids {
			kinds = append(kinds, slicesx.Filter(all, func(r replica) bool { return r.TopicID == id }))
		}
	case oldUntil > 0:
		c.cause = "has replicas whose records are too old for their offsets or epochs"
		kinds = split(func(r replica) bool { return 0 < r.LastTime && r.LastTime <= oldUntil })
	default:
		return c, false
	}
	slices.SortStableFunc(kinds, func(a, b []replica) int { return cmp.Compare(lastWritten(b), lastWritten(a)) })
	for i, keep := range kinds {
		s := side{kept: keep, losers: slices.Concat(slices.Delete(slices.Clone(kinds), i, i+1)...)}
		for j, other := range kinds {
			if j != i {
				s.price = s.price.plus(priceOfAll(other))
			}
		}
		if i > 0 { // the earlier topic may have been deleted
			s.price.Revived = offsets(keep)
		}
		c.sides = append(c.sides, s)
	}
	return c, true
}

// predates reports whether all records of r are older than all of other, although a replica of the
// same topic would then be harmlessly behind, and r is not.
func (r replica) predates(other replica) bool {
	if r.LastTime == 0 || max(r.FirstTime, r.LastTime) >= min(other.FirstTime, other.LastTime) {
		return false
	}
	// A former leader whose records were all replaced in later epochs drops them when it follows.
	replaced := len(other.Epochs) > 0 && other.Epochs[0].Epoch > r.LastEpoch
	return r.leads(other) || r.End > other.Start && !replaced && !other.Compacted
}

func (r replica) leads(other replica) bool { return newestByEpoch([]replica{r, other}) == r }
