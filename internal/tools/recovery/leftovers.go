package recovery

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// leftovers looks for folders of an earlier topic of the same name. They are decided for the whole
// topic, because some may be the only folder of their partition.
func (t *topic) leftovers() (o Obstacle, found bool) {
	const recreated = ", so it was probably deleted and created again while a broker kept old folders, or created again after ZooKeeper's data was lost"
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
	var kinds [][]replica
	switch ids := t.ids(); {
	case len(ids) > 1:
		o.Cause = "has the topic ids " + humanize.List(ids) + recreated
		for _, id := range ids {
			kinds = append(kinds, slicesx.Filter(all, func(r replica) bool { return r.TopicID == id }))
		}
	case oldUntil > 0:
		o.Cause = "has replicas whose records are too old for their offsets or epochs" + recreated
		kinds = split(func(r replica) bool { return 0 < r.LastTime && r.LastTime <= oldUntil })
	default:
		return o, false
	}
	o.Cause, o.Candidates = "topic "+t.name+" "+o.Cause, candidates(all)
	slices.SortStableFunc(kinds, func(a, b []replica) int { return cmp.Compare(lastTime(b), lastTime(a)) })
	for i, keep := range kinds {
		when := "no records"
		if last := lastTime(keep); last > 0 {
			when = fmt.Sprintf("about %s, the last of %s", humanize.Counted(records(keep), "record"), formatTime(last))
		}
		o.Choices = append(o.Choices, Choice{fmt.Sprintf("to keep the one on %s (%s)", humanize.Brokers(slicesx.SortedSet(brokersOf(keep))), when),
			ignoreFlags(t.selectors(slices.Concat(slices.Delete(slices.Clone(kinds), i, i+1)...))...)})
	}
	return o, true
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

func lastTime(replicas []replica) (last int64) {
	for _, r := range replicas {
		last = max(last, r.LastTime)
	}
	return last
}

// records estimates the number of records from the offsets of each partition's longest replica.
func records(replicas []replica) (sum int) {
	longest := map[int32]int{}
	for _, r := range replicas {
		longest[r.Partition] = max(longest[r.Partition], int(r.End-r.Start))
	}
	for _, n := range longest {
		sum += n
	}
	return sum
}

// selectors returns values of --ignore for some replicas of a topic. A single one stands for all that
// a broker has.
func (t *topic) selectors(some []replica) (list []string) {
	named := map[kafka.BrokerID]int{}
	for _, r := range some {
		named[r.broker]++
	}
	for _, r := range some {
		if named[r.broker] == t.perBroker[r.broker] {
			list = append(list, r.brokerSelector())
		} else {
			list = append(list, r.selector())
		}
	}
	return slicesx.SortedSet(list)
}
