package rehearsal

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/rules/decide"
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
		r.limit("followers that are out of sync now stay so (%d; see --catch-up)", n)
	}
}

// waitFor explains why brokers are not in an ISR.
func (r *rehearsal) waitFor(about string, ids []kafka.BrokerID) Stuck {
	ids = slicesx.SortedSet(ids)
	var words []string
	for _, id := range ids {
		if r.running(id) {
			words = append(words, humanize.Broker(id)+" is out of sync")
		} else {
			words = append(words, humanize.Broker(id)+" is not registered")
		}
	}
	return Stuck{About: about, WaitsFor: notNil(ids), Why: cmp.Or(strings.Join(words, ", "), "the controller cannot read or write its znodes")}
}

func (r *rehearsal) stuckMove(p *statemachine.Partition) Stuck {
	name := p.TopicPartition.String()
	if why := decide.WhyNotResumable(p); why != "" {
		return Stuck{About: name, WaitsFor: notNil(nil), Why: why}
	}
	if r.running(p.Leader) {
		return r.waitFor(name, kafka.Without(p.Assignment.Target(), p.ISR))
	}
	s := r.waitFor(name, p.ISR)
	s.Why = "there is no leader to copy from: " + s.Why
	return s
}

func (r *rehearsal) stuckDeletion(name string) Stuck {
	var down []kafka.BrokerID
	if t := r.state().Topic(name); t != nil {
		for _, p := range t.Partitions() {
			down = append(down, slices.DeleteFunc(slices.Clone(p.Assignment.Replicas), r.running)...)
		}
	}
	return r.waitFor(name, down)
}
