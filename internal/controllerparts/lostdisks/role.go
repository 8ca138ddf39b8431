package lostdisks

import (
	"slices"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/rules/diskcheck"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// The guard ends with the role, so the controller must not give that up while the guard is needed. It is needed for a
// partition with several replicas if nobody is known to lead it and a registered member of its ISR may be empty. A
// successor would let that member lead, and the others would truncate their logs to match. An ISR that the guard has
// emptied has no such member; package dedicated looks out for unclean elections there.

// StateRead takes the read of a state znode, and remembers a leader that has registered again since that was written.
// Only a failover finds one: within a term, the end of a registration ends its leaderships.
//
// Any later write counts as an election. So if a predecessor has shrunk the ISR while that leader was unverified, the
// guard seems unneeded, and the controller may yield because of the silent broker.
func (q *Inquiry) StateRead(p *statemachine.Partition, state zkpaths.Stat) {
	if q.state.Unverified(p.Leader) && state.Mzxid < q.epochs[p.Leader] {
		q.outdated[p] = true
	}
}

// hasSoundLeader reports whether p's leader has its folder, or was elected since it registered.
func (q *Inquiry) hasSoundLeader(p *statemachine.Partition) bool {
	if !q.state.OnlineOrShutting(p, p.Leader) {
		return false
	}
	leader, _ := q.state.Broker(p.Leader)
	if !q.state.Unverified(leader.ID) {
		return true
	}
	returned := leader.Epoch != q.epochs[leader.ID] // while its failure waits for a witness
	return !returned && !q.outdated[p]
}

// DoubtfulMembers returns, for each broker that makes the guard needed, one partition for which it does.
func (q *Inquiry) DoubtfulMembers() (members []diskcheck.DoubtfulMember) {
	if len(q.state.MissingFolders()) == 0 && !slices.ContainsFunc(q.state.BrokerIDs(), q.state.Unverified) {
		return nil
	}
	listed := map[kafka.BrokerID]bool{}
	q.state.EachPartition(func(p *statemachine.Partition) {
		if len(p.Assignment.Replicas) < 2 || q.state.Queued(p.TopicPartition.Topic) || q.hasSoundLeader(p) {
			return
		}
		for _, id := range p.ISR {
			if !listed[id] && q.state.Registered(id) && q.state.Withheld(p, id) {
				listed[id] = true
				members = append(members, diskcheck.DoubtfulMember{Broker: id, Partition: p.TopicPartition, Empty: !q.state.Unverified(id)})
			}
		}
	})
	return members
}

// WarnOfLeaving names the partitions that a successor without the guard would give to an empty replica.
func (q *Inquiry) WarnOfLeaving() {
	inISR := slicesx.Filter(q.state.MissingFolders(), func(r statemachine.Replica) bool {
		return len(r.Assignment.Replicas) > 1 && slices.Contains(r.ISR, r.Broker) && q.waitsBecauseOf(r)
	})
	if len(inISR) > 0 {
		tps := slicesx.Map(inISR, func(r statemachine.Replica) kafka.TopicPartition { return r.TopicPartition })
		line := problem.Failure("leaving the role: unless the next controller has the guard too, it elects an empty replica, which erases the others",
			logrus.Fields{"partitions": humanize.List(tps)})
		q.problems.Report(line, problem.Problem{Subject: "the controller's shutdown", Outcome: problem.Accepted,
			Reason: "a successor without the guard elects an empty replica of " + humanize.List(tps) + ", which erases the others",
			Remedy: "next time, start another run with the guard and --take-over first"})
	}
}
