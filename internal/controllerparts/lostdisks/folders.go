package lostdisks

import (
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/rules/diskcheck"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// Inquiry has the guard's questions and the brokers' answers in one term.
type Inquiry struct {
	state    *statemachine.Context
	damage   *problem.Damage
	problems *problem.Reporter
	byHand   func(kafka.BrokerID) bool

	epochs     map[kafka.BrokerID]int64                     // of the registrations that were asked for their folders
	failedDirs map[kafka.BrokerID][]string                  // as of the answers about folders
	asked      map[kafka.BrokerID][]*statemachine.Partition // the open questions for records
	content    map[statemachine.Replica]content             // of the other replicas, while a partition waits
	awaited    map[*statemachine.Partition]bool             // see unclean.go
	outdated   map[*statemachine.Partition]bool             // see StateRead
	reported   []string                                     // the keys of the problems of ReportWaits
}

// New returns an Inquiry that has asked nothing. byHand reports whether a registration was written by hand. No process
// stands behind such a one, so it is never asked.
func New(state *statemachine.Context, damaged *problem.Damage, problems *problem.Reporter, byHand func(kafka.BrokerID) bool) *Inquiry {
	return &Inquiry{
		state: state, damage: damaged, problems: problems, byHand: byHand,
		epochs:     map[kafka.BrokerID]int64{},
		failedDirs: map[kafka.BrokerID][]string{},
		asked:      map[kafka.BrokerID][]*statemachine.Partition{},
		content:    map[statemachine.Replica]content{},
		awaited:    map[*statemachine.Partition]bool{},
		outdated:   map[*statemachine.Partition]bool{},
	}
}

// Registered makes new registrations unverified, and returns the brokers to ask for their folders.
func (q *Inquiry) Registered(brokers []kafka.Broker) (ask []kafka.Broker) {
	for _, b := range brokers {
		if epoch, asked := q.epochs[b.ID]; asked && epoch == b.Epoch {
			continue
		}
		q.epochs[b.ID] = b.Epoch
		q.Forget(b.ID)
		q.state.SetUnverified(b.ID, !q.byHand(b.ID))
		if !q.byHand(b.ID) {
			ask = append(ask, b)
		}
	}
	return ask
}

// Forget drops what an earlier registration of a broker has said.
func (q *Inquiry) Forget(id kafka.BrokerID) {
	delete(q.asked, id)
	delete(q.failedDirs, id)
	maps.DeleteFunc(q.content, func(r statemachine.Replica, _ content) bool { return r.Broker == id })
	for _, r := range q.state.MissingFolders() {
		if r.Broker == id {
			q.state.SetFolderMissing(r, false)
		}
	}
}

// FolderQuestion returns the partitions of which a broker should have folders. It returns false if the broker is
// verified, or if memory does not have the registration that was asked.
func (q *Inquiry) FolderQuestion(id kafka.BrokerID) (about []kafka.TopicPartition, open bool) {
	if b, _ := q.state.Broker(id); !q.state.Unverified(id) || b.Epoch != q.epochs[id] {
		return nil, false
	}
	about = []kafka.TopicPartition{}
	q.state.EachPartition(func(p *statemachine.Partition) {
		if slices.Contains(p.Assignment.Replicas, id) && q.mayBeWritten(p) {
			about = append(about, p.TopicPartition)
		}
	})
	return about, true
}

// SetFolders takes the answer to a FolderQuestion, which verifies the broker.
func (q *Inquiry) SetFolders(id kafka.BrokerID, about []kafka.TopicPartition, answer diskcheck.DiskAnswer) {
	q.state.SetUnverified(id, false)
	q.failedDirs[id] = answer.FailedDirs
	lacking := slices.DeleteFunc(q.lacking(answer), func(p *statemachine.Partition) bool { return q.isCreating(id, p) })
	for _, p := range lacking {
		q.state.SetFolderMissing(statemachine.Replica{Partition: p, Broker: id}, true)
	}
	q.reportMissing(id, lacking, len(about))
}

// isCreating reports whether a broker lacks the folder of p only because it has yet to create it, as at a takeover during
// a topic's creation. A broker that has run since before the partition's first state was written has lost no folder, unless
// a log directory has failed. A state that was changed or restored shows nothing: the folder may have been missing all along.
func (q *Inquiry) isCreating(id kafka.BrokerID, p *statemachine.Partition) bool {
	firstState := p.HasLeadership && p.ZKVersion == 0 && p.LeaderEpoch == kafka.InitialLeaderEpoch
	return firstState && p.StateCzxid > q.epochs[id] && len(q.failedDirs[id]) == 0
}

// lacking returns those partitions of an answer that still exist.
func (q *Inquiry) lacking(answer diskcheck.DiskAnswer) (ps []*statemachine.Partition) {
	for _, tp := range answer.Lacking {
		if p := q.state.Partition(tp); p != nil {
			ps = append(ps, p)
		}
	}
	return ps
}

// mayBeWritten reports whether a partition has ever had a leader. Before that, no replica has a folder.
func (q *Inquiry) mayBeWritten(p *statemachine.Partition) bool {
	return p.HasLeadership || q.damage.StateUnusable(p.TopicPartition)
}

// MissingOn returns the brokers' replicas that have no folder, except those of topics that are being deleted.
func (q *Inquiry) MissingOn(ids []kafka.BrokerID) []statemachine.Replica {
	return slicesx.Filter(q.state.MissingFolders(), func(r statemachine.Replica) bool {
		return slices.Contains(ids, r.Broker) && !q.state.Queued(r.TopicPartition.Topic)
	})
}

// AllowsEnd reports whether a reassignment may delete its old replicas, which may be the only ones with records if the
// target is offline or unverified. An unverified leader would not learn that it was replaced.
func (q *Inquiry) AllowsEnd(p *statemachine.Partition, a kafka.ReplicaAssignment) bool {
	if len(a.Removing) == 0 {
		return true
	}
	doubtful := func(id kafka.BrokerID) bool { return !q.state.Registered(id) || q.state.Withheld(p, id) }
	return !slices.ContainsFunc(a.Target(), doubtful) && !q.state.Unverified(p.Leader)
}
