package rehearsal

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/rules/health"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// listStuck lists the moves and deletions that are left, including those that
// began before the change.
func (r *rehearsal) listStuck() {
	for _, tp := range r.state().MovingPartitions() {
		if p := r.state().Partition(tp); p != nil {
			r.report.Stuck = append(r.report.Stuck, r.stuckMove(p))
		}
	}
	for _, name := range r.state().QueuedTopics() {
		r.report.Stuck = append(r.report.Stuck, r.stuckDeletion(name))
	}
	maps.DeleteFunc(r.lagging, func(replica kafka.PartitionReplica, _ bool) bool {
		now := r.partition(replica.TopicPartition).now
		return !slices.Contains(now.Replicas, replica.Broker) || slices.Contains(now.ISR, replica.Broker)
	})
	if n := len(r.lagging); n > 0 {
		r.limit("followers that are out of sync now (%d) stay out of sync, unless you give --catch-up all", n)
	}
}

// waitFor explains why the replicas of tp on some brokers are not in its ISR.
func (r *rehearsal) waitFor(tp kafka.TopicPartition, ids []kafka.BrokerID) Stuck {
	return r.explain(tp.String(), ids, func(id kafka.BrokerID) bool { return r.offline[id][tp] })
}

func (r *rehearsal) explain(about string, ids []kafka.BrokerID, offline func(kafka.BrokerID) bool) Stuck {
	ids = slicesx.SortedSet(ids)
	var words []string
	for _, id := range ids {
		switch {
		case !r.running(id):
			words = append(words, humanize.Broker(id)+" is not registered")
		case offline(id) && r.folders.failedDirs(id) == nil && r.mayGuard():
			words = append(words, "the guard against lost disks holds back the empty replica on "+humanize.Broker(id))
		case offline(id):
			words = append(words, strings.TrimSpace(humanize.Broker(id)+" has a failed log directory "+humanize.List(r.answers.Broker(id).FailedLogDirs())))
		default:
			words = append(words, humanize.Broker(id)+" is out of sync")
		}
	}
	return Stuck{About: about, WaitsFor: notNil(ids), Why: cmp.Or(strings.Join(words, ", "), "the controller cannot read or write its znodes")}
}

func (r *rehearsal) stuckMove(p *statemachine.Partition) Stuck {
	name := p.TopicPartition.String()
	if why := health.WhyNotResumable(p); why != "" {
		return Stuck{About: name, WaitsFor: notNil(nil), Why: why}
	}
	if r.running(p.Leader) {
		return r.waitFor(p.TopicPartition, kafka.Without(p.Assignment.Target(), p.ISR))
	}
	if p.Emptied() {
		return Stuck{About: name, WaitsFor: notNil(nil), Why: "there is no leader to copy from: the ISR is empty"}
	}
	s := r.waitFor(p.TopicPartition, p.ISR)
	s.Why = "there is no leader to copy from: " + s.Why
	return s
}

func (r *rehearsal) stuckDeletion(name string) Stuck {
	var down []kafka.BrokerID
	if t := r.state().Topic(name); t != nil {
		for _, p := range t.Partitions() {
			for _, id := range p.Assignment.Replicas {
				if !r.running(id) || r.offline[id][p.TopicPartition] {
					down = append(down, id)
				}
			}
		}
	}
	return r.explain(name, down, r.running)
}
