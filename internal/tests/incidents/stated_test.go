package incidents

import (
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// A random walk meets known differences between "run" and Kafka's controller. Each has a cause that the steps of a
// round show, and excuses only the partitions that it concerns, in that round. Written scripts get no such allowance.

// statedCause returns the known cause of a difference, or "". Each case says why "run" cannot do as well as Kafka.
func (r round) statedCause(d difference) string {
	f, tp := r.Faults, d.partition
	if d.kind == "role" && f.anyReplicasApart() {
		// On an idle partition, this looks like a leader that does not reach "run".
		return "a follower is cut off from its leader"
	}
	if d.promise {
		return ""
	}
	losesAll, losesOne, delays := d.loses(acksAll), d.loses(acksOne), d.kind == "pause"
	losesWithDisk := (losesAll || losesOne) && r.lostDisk(tp)
	delaysOrLosesOne := delays || losesOne
	// If no broker that "run" reaches can be its witness, the failure of any other one waits too.
	waitsForCutOff := len(f.cutOff) > 0 && f.noWitness && f.hit(tp, f.failed)
	switch {
	case losesWithDisk && f.noWitness:
		// If the other brokers fail before the wait ends, the empty replica stays in its ISRs.
		return "a disk is lost while no witness answers"
	case delaysOrLosesOne && (f.hit(tp, f.cutOff) || waitsForCutOff):
		// Kafka's controller needs no such link, and "run" resigns only after a while.
		return "a broker is cut off from run"
	case (delaysOrLosesOne || losesWithDisk) && f.hit(tp, f.troubledStops):
		// It serves until its controlled shutdown ends, and the two controllers are not down at the same moments.
		return "a broker stops during another failure"
	case delaysOrLosesOne && f.failedWhileApart(tp):
		// Both sides still reached "run", so it could shrink an ISR. Kafka's controller is on one side of the cut.
		return "a broker fails while it is cut off from another"
	case losesWithDisk && f.roleLostAfterAll:
		// "run" has written the leader -1, so its successor does not know the last leader.
		return "run loses the role while all brokers are down"
	case delays && f.allFailed && (d.excess <= f.longestSession || f.failedAgain): // two pauses may then become one
		// A returning broker waits for the dead ones' registrations to end. Under Kafka it may be the controller at once.
		return "all brokers fail"
	case delays && f.denialWait > 0 && f.hit(tp, f.failed) && d.excess <= f.denialWait+f.outageWait():
		// A denial does not show that the other brokers still reach ZooKeeper.
		return "a broker loses ZooKeeper, and the others deny the question"
	}
	return ""
}

// statedLimit returns the known limit by which a play with the guard is worse than one without, or "". Each case says why.
func (r round) statedLimit(d difference) string {
	f, tp := r.Faults, d.partition
	if d.promise {
		return r.statedCause(d) // it shows without the guard too
	}
	cutOff, hung, failed := f.hit(tp, f.cutOff), f.hit(tp, f.hung), f.hit(tp, f.failed)
	switch {
	case d.loses(acksOne) && (cutOff || hung && failed):
		// Another member may lack its latest records, and a deposed leader gets no LeaderAndIsr.
		return "a broker that does not answer is not elected"
	case d.loses(acksAll) && cutOff && slices.Contains(r.Unclean, tp):
		// The new leader drops that broker from the ISR. Without the guard, the partition would have taken no writes.
		return "an unclean election erases what a leader took in place of a silent broker"
	case d.kind == "pause" && hung && (cutOff || failed): // it may also be elected in place of one that is cut off
		// A member that has yet to answer keeps its place, so writes with acks=all wait until the leader drops it.
		return "a broker that hangs stays in the ISR"
	case d.kind == "pause" && slices.Contains(r.NeverCreated, tp):
		// After a failure just after the creation, the replica looks lost, and the partition waits for the others.
		return "a folder was never created"
	}
	return ""
}

// withoutStated removes the stated differences of a random walk, and returns their causes.
func (v *verdict) withoutStated(s script) (causes []string) {
	if !strings.HasPrefix(s.Name, "seed-") {
		return nil
	}
	return v.without(round.statedCause)
}

// without removes the differences for which our first play has a cause, and returns those causes.
func (v *verdict) without(causeOf func(round, difference) string) (causes []string) {
	v.differences = slices.DeleteFunc(v.differences, func(d difference) bool {
		if d.round > len(v.ours.Rounds) {
			return false
		}
		cause := causeOf(v.ours.Rounds[d.round-1], d)
		if cause != "" {
			causes = including(causes, cause)
		}
		return cause != ""
	})
	return causes
}

// trustedLostDisks reports whether a reassignment has left a record only to replicas that had just lost it with their
// disks, while their registrations had yet to end. The guard cannot know of such a loss.
func (h *history) trustedLostDisks(lost []lostReplica, tp kafka.TopicPartition, value string) bool {
	return slices.ContainsFunc(h.ended, func(m endedMove) bool {
		isTrusted := func(id kafka.BrokerID) bool {
			since, registered := m.registered[id]
			return registered && slices.ContainsFunc(lost, func(l lostReplica) bool {
				inWindow := since.Before(l.at) && !m.at.Before(l.at)
				return l.replica == replica{m.partition, id} && l.records[value] && inWindow
			})
		}
		return m.partition == tp && !slices.ContainsFunc(m.remaining, func(id kafka.BrokerID) bool { return !isTrusted(id) })
	})
}
