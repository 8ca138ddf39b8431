package rehearsal

import (
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/views"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// A broker that is dead or hangs stays registered and in its ISRs until its session expires. The simulated controller
// takes it for a good replica, so a change that takes the other replicas away would look safe.

const notCompared = "broker-not-compared"

// noneAnswered reports whether the brokers of a live cluster were asked in vain.
func (r *rehearsal) noneAnswered() bool {
	return r.opts.ReadAgain != nil && r.answers.NoneAnswered() != nil
}

// judgeSilentBrokers reports the brokers of a live cluster that have not answered. Call it after the change.
func (r *rehearsal) judgeSilentBrokers(change Change, stalls []views.Difference) {
	if r.opts.ReadAgain == nil || r.noneAnswered() {
		return
	}
	for _, b := range r.cluster.Brokers {
		answer, name := r.answers.Broker(b.ID), humanize.Broker(b.ID)
		if !answer.Silent() {
			continue
		}
		stalled := slicesx.Filter(stalls, func(d views.Difference) bool { return slices.Contains(d.Awaited, b.ID) })
		if tps := r.reliesOn(b.ID, change); tps != nil {
			r.fail(notCompared, name, fmt.Sprintf("it may be down or hang, and the change relies on it as an in-sync replica of %s (%v)", humanize.List(tps), answer.Err),
				"run doctor with the same flags, and rehearse again when the broker answers or has left the ISRs")
		} else if len(stalled) > 0 {
			r.warn(notCompared, name, fmt.Sprintf("it may be down or hang (%v), and writes to %s with acks=all wait for it", answer.Err, humanize.List(slicesx.Map(stalled, subjectOf))),
				"run doctor with the same flags")
		} else {
			r.warn(notCompared, name, fmt.Sprintf("it may be down or hang (%v)", answer.Err), "run doctor with the same flags")
		}
	}
}

// checkKeepers makes the check of "reassign execute" and "cancel" that no controller can make. Call it before the move.
func (r *rehearsal) checkKeepers(row events.ReassignmentRow) {
	if r.opts.ReadAgain == nil {
		return
	}
	p := r.state().Partition(row.Partition)
	if err := reassignment.CheckKeepers(reassignment.Keepers(p.Assignment, p.ISR, row.Target), r.state().Live, r.answers.Down); err != nil {
		r.fail("would-lose-leader", row.Partition.String(), err.Error(), "rehearse again when one of them answers, or keep a replica on a broker that does")
	}
}

// movesOff reports whether the change takes a partition's replica off a broker, while another in-sync one answers.
func (r *rehearsal) movesOff(id kafka.BrokerID, tp kafka.TopicPartition, isr []kafka.BrokerID) bool {
	answers := func(other kafka.BrokerID) bool { b := r.answers.Broker(other); return b != nil && b.Err == nil }
	now := r.partition(tp).now
	return len(now.Replicas) > 0 && !slices.Contains(now.Replicas, id) && slices.ContainsFunc(isr, answers)
}

// reliesOn returns the partitions that the change affects while it counts on a broker as an in-sync replica.
func (r *rehearsal) reliesOn(id kafka.BrokerID, change Change) (tps []kafka.TopicPartition) {
	leaving := leavingBrokers(change)
	position := slices.Index(leaving, id)
	if _, rolling := change.(Restart); rolling && position >= 0 {
		leaving = leaving[:position] // only these stop before the broker has had its own restart
	} else if position >= 0 {
		return nil
	}
	for _, t := range r.cluster.Topics {
		for _, p := range t.Partitions {
			if !slices.Contains(p.State.Payload.ISR, id) {
				continue
			}
			tp := kafka.TopicPartition{Topic: t.Name, Partition: p.Partition}
			losesReplica := slices.ContainsFunc(p.Replicas, func(replica kafka.BrokerID) bool { return slices.Contains(leaving, replica) })
			changes := position < 0 && r.report.Moves[tp.String()] != nil && !r.movesOff(id, tp, p.State.Payload.ISR)
			if losesReplica || changes {
				tps = append(tps, tp)
			}
		}
	}
	return tps
}

// leavingBrokers returns the brokers that a change takes down, in that order.
func leavingBrokers(change Change) []kafka.BrokerID {
	switch c := change.(type) {
	case Stop:
		return c.Brokers
	case Lose:
		return c.Brokers
	case Restart:
		return c.Brokers
	case Wipe:
		return c.Brokers
	}
	return nil
}
