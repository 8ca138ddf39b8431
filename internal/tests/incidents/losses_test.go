package incidents

import (
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// A partition loses no record with acks=all unless it has lost a disk or had an unclean election. This file finds those
// causes, and counts the losses with and without one. A log that loses its end would be a third cause, but no step does that.

// lostReplica is a folder with records that was on a lost disk.
type lostReplica struct {
	replica
	at      time.Time // in ZooKeeper's resolution
	records map[string]bool
}

// noteLostDisk precedes the removal of a broker's log directories.
func (p *play) noteLostDisk(id kafka.BrokerID, dirs ...string) {
	for _, tp := range p.partitions("") {
		if records := stored(foldersIn(dirs, tp)...); len(records) > 0 {
			lost := lostReplica{replica{tp, id}, time.Now().Truncate(time.Millisecond), records}
			p.round.LostReplicas = append(p.round.LostReplicas, lost)
		}
	}
}

func (r round) lostDisk(tp kafka.TopicPartition) bool {
	return slices.ContainsFunc(r.LostReplicas, func(l lostReplica) bool { return l.TopicPartition == tp })
}

const uncleanKey = "unclean.leader.election.enable"

// allowsUnclean reports whether a topic's settings allow unclean elections after a step.
func (s script) allowsUnclean(topic string, step int) bool {
	ofBrokers, ofTopic := slices.Contains(s.File, uncleanKey+"=true"), ""
	for _, words := range s.steps()[:step+1] {
		value, sets := strings.CutPrefix(words[len(words)-1], uncleanKey+"=")
		switch {
		case sets && words[0] == "set-brokers":
			ofBrokers = value == "true"
		case sets && words[0] == "set-topic" && words[1] == topic:
			ofTopic = value
		}
	}
	return ofTopic == "true" || ofTopic == "" && ofBrokers
}

// notePermissions follows every step. A setting that ends before the round's first incident permits nothing.
func (p *play) notePermissions(words []string) {
	r := &p.round
	r.Disturbed = r.Disturbed || verbs[words[0]].incident
	for _, tp := range p.partitions("") {
		asks := words[0] == "unclean" && words[1] == tp.Topic
		if asks {
			r.Asked = including(r.Asked, tp)
		}
		if asks || r.Disturbed && p.script.allowsUnclean(tp.Topic, p.step) {
			r.Permitted = including(r.Permitted, tp)
		}
	}
}

// noteUncleanElections finds those of this round. One that was neither allowed nor asked for is a fault of the
// controller, and explains no loss.
func (p *play) noteUncleanElections() {
	r := &p.round
	if len(r.Permitted) == 0 {
		return
	}
	h, began := p.readHistory(), p.began.Add(p.outcome.Cues.begins[len(p.outcome.Rounds)])
	r.Unclean = slicesx.Filter(r.Permitted, func(tp kafka.TopicPartition) bool { return h.electedUncleanly(tp, began) })
	if p.elected.Swap(0) > 0 {
		r.Obeyed = slicesx.Filter(r.Asked, func(tp kafka.TopicPartition) bool { return slices.Contains(r.Unclean, tp) })
	}
}

// whereabouts says where the records of a partition are at the end of a round.
type whereabouts struct {
	served   map[string]bool   // by the leader
	onDisk   map[string]bool   // of any broker
	replicas []map[string]bool // on the disk of each assigned one
}

func (w whereabouts) isSafe(value string) bool {
	return w.served[value] && !slices.ContainsFunc(w.replicas, func(has map[string]bool) bool { return !has[value] })
}

// count adds the records of a partition to the round's losses. A cause explains any loss of its partition in its own
// round. After that it concerns only the records that the cluster has yet to serve and replicate again.
func (r *round) count(tp kafka.TopicPartition, entries []*entry, found whereabouts) {
	hadCause := r.lostDisk(tp) || slices.Contains(r.Unclean, tp)
	var unexplained unexplained
	for _, e := range entries {
		s, explained := stream{tp, e.acks}, hadCause || e.atRisk
		promised := e.acks == acksAll && !explained
		if !e.lost {
			e.lost = !found.served[e.value]
			r.Lost[s] = r.Lost[s].with(e.lost)
			if e.lost && promised {
				unexplained.lost++
			}
		}
		if !e.erased {
			e.erased = !found.onDisk[e.value]
			r.Erased[s] = r.Erased[s].with(e.erased)
			if e.erased && promised {
				unexplained.erased++
			}
		}
		e.atRisk = explained && !found.isSafe(e.value)
	}
	if unexplained.lost+unexplained.erased > 0 {
		unexplained.partition = tp
		r.Unexplained = append(r.Unexplained, unexplained)
	}
}

// unexplained counts the records with acks=all that a partition has lost without a cause.
type unexplained struct {
	partition    kafka.TopicPartition
	lost, erased int
}
