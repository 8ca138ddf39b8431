package doctor

import (
	"cmp"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// A broker that comes back with an empty disk leads if it was the last member of the ISR. Each follower that starts then
// truncates its log and joins that ISR, so a follower that is still down may have the last copy. This file has the signs
// of that. An empty log alone is none, since many partitions never get a record.

// cameBackEmpty returns the members of an empty partition's ISR that seem to have lost what they had when a follower left.
func (c *check) cameBackEmpty(p partition, follower kafka.BrokerID) ids {
	if len(p.isr()) == 0 || !c.wholeISRRestarted(p) {
		return nil
	}
	if _, known := c.leftBehind[follower]; !known {
		c.leftBehind[follower] = c.whatIsLeftOf(follower)
	}
	left := c.leftBehind[follower]
	emptied := slicesx.Filter(p.isr(), func(id kafka.BrokerID) bool { return left.aloneSinceStart[id] && !left.aloneWithRecords[id] })
	othersMayHaveJoined := len(p.Replicas) > 2
	if emptied != nil || !othersMayHaveJoined || left.anyRecords {
		return emptied
	}
	first := c.firstToReturn(p)
	if _, known := left.ownRecords[first]; !known {
		left.ownRecords[first] = c.hasOwnRecords(first)
	}
	if left.ownRecords[first] {
		return nil
	}
	return ids{first}
}

// remainder is what the live brokers have of a stopped broker's partitions.
//
// Once a second replica has joined, an ISR looks as it does after a rolling restart. So it is a sign only if a member is
// still alone in other ISRs and has no record there, or if no record is left at all, and its first member has none elsewhere.
type remainder struct {
	anyRecords       bool
	aloneSinceStart  map[kafka.BrokerID]bool // in some ISR
	aloneWithRecords map[kafka.BrokerID]bool
	ownRecords       map[kafka.BrokerID]bool // the results of hasOwnRecords so far
}

func (c *check) whatIsLeftOf(stopped kafka.BrokerID) remainder {
	left := remainder{aloneSinceStart: map[kafka.BrokerID]bool{}, aloneWithRecords: map[kafka.BrokerID]bool{}, ownRecords: map[kafka.BrokerID]bool{}}
	for _, p := range c.exposure().onBroker[stopped] {
		for _, id := range p.brokers() {
			if c.aloneSinceStart(p, id) {
				left.aloneSinceStart[id] = true
			}
			if c.logOf(p, id) != someRecords {
				continue
			}
			left.anyRecords = true
			if slices.Equal(p.isr(), ids{id}) {
				left.aloneWithRecords[id] = true
			}
		}
	}
	return left
}

// hasOwnRecords reports whether a broker has any records, except those that it may have copied from one that kept running.
func (f *facts) hasOwnRecords(id kafka.BrokerID) bool {
	for _, r := range f.answers.Broker(id).Replicas() {
		for _, p := range f.existing([]kafka.TopicPartition{r.TopicPartition}) {
			mayHaveCopied := f.restarted(id, p) && !f.wholeISRRestarted(p)
			if r.Size > 0 && !mayHaveCopied {
				return true
			}
		}
	}
	return false
}

// restarted reports whether a broker has registered since a partition was created.
func (f *facts) restarted(id kafka.BrokerID, p partition) bool {
	b := f.cluster.Broker(id)
	return b != nil && b.Stat.Czxid > p.State.Stat.Czxid
}

func (f *facts) wholeISRRestarted(p partition) bool {
	return !slices.ContainsFunc(p.isr(), func(id kafka.BrokerID) bool { return !f.restarted(id, p) })
}

// aloneSinceStart reports whether a leader has restarted, and no follower has been in sync with it since. Only its logs
// can show whether it still has the disks that it had when its followers left.
func (f *facts) aloneSinceStart(p partition, leader kafka.BrokerID) bool {
	const electedAtStart = time.Minute
	if !slices.Equal(p.isr(), ids{leader}) || !f.wholeISRRestarted(p) {
		return false
	}
	return p.State.Stat.Mtime-f.cluster.Broker(leader).Stat.Mtime <= electedAtStart.Milliseconds()
}

// firstToReturn returns the member of a restarted ISR that the others have copied. One of those may lead by now.
func (f *facts) firstToReturn(p partition) kafka.BrokerID {
	return slices.MinFunc(p.isr(), func(a, b kafka.BrokerID) int {
		return cmp.Compare(f.cluster.Broker(a).Stat.Czxid, f.cluster.Broker(b).Stat.Czxid)
	})
}

// emptiedBrokers returns the working brokers whose answers suggest that they have lost what a stopped follower may have.
func (c *check) emptiedBrokers(risks []risk) (all ids) {
	behindConsumers := c.leadersBehindConsumers()
	for _, r := range risks {
		lacksRecords := behindConsumers[r.leader] || c.logOf(r.partition, r.leader).nothing()
		if r.kind != mayHaveMore || r.leader != r.Leader() || !lacksRecords {
			continue
		}
		for _, follower := range slicesx.Filter(r.holders, c.absent) {
			emptied := c.cameBackEmpty(r.partition, follower)
			if emptied == nil { // the sign was another
				emptied = ids{r.leader}
			}
			all = append(all, emptied...)
		}
	}
	return slicesx.SortedSet(all)
}
