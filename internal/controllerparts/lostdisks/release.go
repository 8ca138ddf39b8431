package lostdisks

import (
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/rules/diskcheck"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// content is what a broker has said about the records of a replica.
type content uint8

const (
	notAsked content = iota
	beingAsked
	mayHaveRecords
	noRecords
)

// Review is one pass over the missing folders. The caller asks its questions and makes its reads, and then calls Release.
type Review struct {
	// Ask has the brokers to ask whether they have records; see RecordQuestion.
	Ask []kafka.Broker
	// Reads has the configurations of the topics that may start empty.
	Reads []zkpaths.Read

	following   []statemachine.Replica // out of sync, behind a verified leader
	lastCopy    []statemachine.Replica // in sync without a leader, and no other replica has records
	lastMembers []statemachine.Replica // alone in the ISR, without a leader
	topics      []string               // of Reads
}

// Review finds the missing folders that can do no harm any more.
func (q *Inquiry) Review() Review {
	var review Review
	var leaderless []statemachine.Replica
	for _, r := range q.state.MissingFolders() {
		switch inISR := mayBeInSync(r); {
		case !slices.Contains(r.Assignment.Replicas, r.Broker) || !q.mayBeWritten(r.Partition):
			q.state.SetFolderMissing(r, false)
		case q.state.Queued(r.TopicPartition.Topic) || !r.HasLeadership:
		case !inISR && q.state.Verified(r.Partition, r.Leader):
			review.following = append(review.following, r)
		case inISR && !q.state.Online(r.Partition, r.Leader):
			leaderless = append(leaderless, r)
		}
	}
	var inDoubt []statemachine.Replica
	for _, r := range leaderless {
		inDoubt = append(inDoubt, others(r)...)
	}
	for _, p := range q.stillAwaited() {
		inDoubt = append(inDoubt, statemachine.Replicas(p, p.Assignment.Replicas)...)
	}
	review.Ask = q.askForRecords(inDoubt)
	lost := slicesx.Filter(leaderless, func(r statemachine.Replica) bool { return len(q.failedDirs[r.Broker]) == 0 })
	review.lastCopy = slicesx.Filter(lost, q.othersAreEmpty)
	review.lastMembers = slicesx.Filter(lost, func(r statemachine.Replica) bool { return slices.Equal(r.ISR, []kafka.BrokerID{r.Broker}) })
	review.topics = slices.Compact(slicesx.Map(review.lastCopy, func(r statemachine.Replica) string { return r.TopicPartition.Topic }))
	for _, topic := range review.topics {
		review.Reads = append(review.Reads, zkpaths.Read{Op: zkpaths.GetData, Path: zkpaths.TopicConfigPath(topic)})
	}
	return review
}

// mayBeInSync reports whether r is in the ISR, or may have been its last member. If an earlier controller has emptied the
// ISR, that is true of all replicas.
func mayBeInSync(r statemachine.Replica) bool {
	return slices.Contains(r.InSync(r.ISR), r.Broker) || r.LastMemberUnknown()
}

// others returns the other replicas of r's partition.
func others(r statemachine.Replica) (rs []statemachine.Replica) {
	for _, id := range r.Assignment.Replicas {
		if id != r.Broker {
			rs = append(rs, statemachine.Replica{Partition: r.Partition, Broker: id})
		}
	}
	return rs
}

// othersAreEmpty is also true for an only replica.
func (q *Inquiry) othersAreEmpty(r statemachine.Replica) bool {
	return !slices.ContainsFunc(others(r), func(o statemachine.Replica) bool { return q.content[o] != noRecords })
}

// askForRecords opens the questions whether the replicas rs have records. An answer holds only while the
// partition has no leader, so those about other partitions are dropped.
func (q *Inquiry) askForRecords(rs []statemachine.Replica) (ask []kafka.Broker) {
	if len(rs) == 0 {
		clear(q.content)
		return nil
	}
	waiting := map[*statemachine.Partition]bool{}
	for _, r := range rs {
		waiting[r.Partition] = true
	}
	maps.DeleteFunc(q.content, func(r statemachine.Replica, _ content) bool { return !waiting[r.Partition] })

	questions := map[kafka.BrokerID][]*statemachine.Partition{}
	for _, r := range rs {
		if q.canBeAsked(r.Broker) && q.content[r] == notAsked {
			q.content[r] = beingAsked
			questions[r.Broker] = append(questions[r.Broker], r.Partition)
		}
	}
	for _, id := range slices.Sorted(maps.Keys(questions)) {
		b, _ := q.state.Broker(id)
		q.asked[id] = questions[id]
		ask = append(ask, b)
	}
	return ask
}

// canBeAsked reports whether a broker runs and has no open question. A new question would replace that one.
func (q *Inquiry) canBeAsked(id kafka.BrokerID) bool {
	return q.state.Registered(id) && !q.byHand(id) && !q.state.Unverified(id) && q.asked[id] == nil
}

// RecordQuestion returns the partitions of which a broker is being asked whether it has records, and whether it is.
func (q *Inquiry) RecordQuestion(id kafka.BrokerID) (about []kafka.TopicPartition, open bool) {
	about = slicesx.Map(q.asked[id], func(p *statemachine.Partition) kafka.TopicPartition { return p.TopicPartition })
	return about, len(about) > 0
}

// SetRecords takes the answer to a RecordQuestion.
func (q *Inquiry) SetRecords(id kafka.BrokerID, answer diskcheck.DiskAnswer) {
	empty := map[*statemachine.Partition]bool{}
	for _, p := range q.lacking(answer) {
		empty[p] = true
	}
	for _, p := range q.asked[id] {
		switch r := (statemachine.Replica{Partition: p, Broker: id}); {
		case q.content[r] != beingAsked: // the partition has had a leader since the question
		case empty[p]:
			q.content[r] = noRecords
		default:
			q.content[r] = mayHaveRecords
		}
	}
	delete(q.asked, id)
}

// Release ends a Review, given the answers to its Reads. It returns the replicas whose folders may be created now, and
// those among them that will lead their partitions without any record.
func (q *Inquiry) Release(review Review, configs []zkpaths.Node) (released, startEmpty []statemachine.Replica) {
	tiered := map[string]bool{}
	for i, n := range configs {
		tiered[review.topics[i]] = mayBeTiered(review.Reads[i].Path, n)
	}
	for _, r := range review.lastCopy {
		if tiered[r.TopicPartition.Topic] && len(r.Assignment.Replicas) > 1 {
			// An empty folder does not show that there are no records then, so it counts as one with records.
			for _, o := range others(r) {
				q.content[o] = mayHaveRecords
			}
			continue
		}
		if !mayBeInSync(r) {
			continue // another replica has just been chosen
		}
		if r.LastMemberUnknown() {
			r.SetLastMember(r.Broker) // no replica has records, so any may lead
		}
		startEmpty = append(startEmpty, r)
	}
	released = slices.Concat(review.following, startEmpty)
	for _, r := range released {
		q.state.SetFolderMissing(r, false)
	}
	return released, startEmpty
}

// LeavingISRs returns the last members that must leave their ISRs, because another replica has said that it may have
// records. It follows Release. Without such an answer they stay, or brokers that keep their records in memory could not
// return one by one.
func (q *Inquiry) LeavingISRs(review Review) []statemachine.Replica {
	mayHave := func(o statemachine.Replica) bool { return q.content[o] == mayHaveRecords }
	return slicesx.Filter(review.lastMembers, func(r statemachine.Replica) bool {
		return slices.ContainsFunc(others(r), mayHave) && !q.damage.StateUnusable(r.TopicPartition)
	})
}

// mayBeTiered reports whether a topic's configuration turns tiered storage on, or cannot be read.
func mayBeTiered(path string, n zkpaths.Node) bool {
	config, err := zkpaths.DecodeConfig(path, n.Data)
	enabled, _ := kafka.ParseBool(config[kafka.RemoteStorage])
	decoded := n.Code == zkpaths.OK && err == nil
	unknown := !decoded && n.Code != zkpaths.NoNode
	return enabled || unknown
}
