package reassignment

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// Policy selects one of Kafka's two procedures for reassignments. They differ in what the znodes store, and when.
type Policy uint8

const (
	// KIP455 is the procedure of Kafka 2.4 and later. The topic znode lists the adding and removing replicas, and a
	// move can be replaced or canceled (spec/controller.md §7.9).
	KIP455 Policy = iota
	// TwelveSteps is the procedure of Kafka 0.10 to 2.3, whose controller took twelve steps for a move. Only
	// /admin/reassign_partitions has the target, and a running move cannot be replaced (spec/controller.md §7.10).
	TwelveSteps
)

// PolicyOf returns the policy for an inter.broker.protocol.version.
func PolicyOf(v kafka.ProtocolVersion) Policy {
	if v.Less(kafka.V2_4IV0) {
		return TwelveSteps
	}
	return KIP455
}

// TopicVersion returns the format version of the topic znodes that a policy writes. Version 1 has no fields for adding
// and removing replicas.
func (p Policy) TopicVersion() int {
	if p == TwelveSteps {
		return 1
	}
	return 3
}

// Strict reports whether an unknown field in /admin/reassign_partitions is an error. TwelveSteps ignores such a
// field as Kafka 0.10 does, although Kafka 2.3 is strict already (docs/differences.md).
func (p Policy) Strict() bool { return p == KIP455 }

// Refusal is the reason why a reassignment is rejected. Every error of this package is one.
type Refusal struct {
	Code   kafka.ErrorCode
	Reason string
}

// Error returns the code and the reason.
func (r *Refusal) Error() string { return fmt.Sprintf("%s: %s", r.Code, r.Reason) }

// Unwrap returns the code, so that errors.Is matches it.
func (r *Refusal) Unwrap() error { return r.Code }

// RefusalOf returns what a client is told about err, which must not be nil: the Refusal in it, or else its text as an
// UNKNOWN_SERVER_ERROR.
func RefusalOf(err error) Refusal {
	if r, ok := errors.AsType[*Refusal](err); ok {
		return *r
	}
	return Refusal{kafka.UnknownServerError, err.Error()}
}

// Refuse returns a Refusal with a formatted reason.
func Refuse(code kafka.ErrorCode, format string, args ...any) error {
	return &Refusal{code, fmt.Sprintf(format, args...)}
}

// CheckTarget refuses a replica list that is empty or has a duplicate or negative id (spec/controller.md §7.9).
// Unlike in Kafka, this also applies to /admin/reassign_partitions (docs/differences.md).
func CheckTarget(target []kafka.BrokerID) error {
	if len(target) == 0 {
		return Refuse(kafka.InvalidReplicaAssignment, "the replica list is empty")
	}
	seen := map[kafka.BrokerID]bool{}
	for _, id := range target {
		if id < 0 {
			return Refuse(kafka.InvalidReplicaAssignment, "the replica list %s has a negative broker id", brokerList(target))
		}
		if seen[id] {
			return Refuse(kafka.InvalidReplicaAssignment, "the replica list %s names broker %d twice", brokerList(target), id)
		}
		seen[id] = true
	}
	return nil
}

// CheckLive refuses a target whose added replicas are not all live. Existing
// replicas may be dead.
func CheckLive(c *statemachine.Context, current kafka.ReplicaAssignment, target []kafka.BrokerID) error {
	for _, id := range current.ReassignTo(target).Adding {
		if !c.Live(id) {
			return Refuse(kafka.InvalidReplicaAssignment, "replica %d would be added, but that broker is not alive", id)
		}
	}
	return nil
}

// CheckLeader refuses an assignment that would drop all in-sync replicas, or all live ones. Kafka has no such
// check (docs/differences.md).
func CheckLeader(c *statemachine.Context, p *statemachine.Partition, next kafka.ReplicaAssignment) error {
	if !p.HasLeadership {
		return nil
	}
	if len(p.ISR) == 0 { // also beside a leader, as after an edit by hand
		return checkEmptied(p, next)
	}
	kept := keptAtOnce(next, p.ISR)
	live := func(id kafka.BrokerID) bool { return c.Online(p, id) }
	inSync := func(id kafka.BrokerID) bool { return slices.Contains(p.ISR, id) }
	if !slices.ContainsFunc(kept, inSync) {
		return Refuse(kafka.InvalidReplicaAssignment, "it would remove every in-sync replica (ISR %s, replicas kept %s)", brokerList(p.ISR), brokerList(kept))
	}
	if slices.ContainsFunc(p.ISR, live) && !slices.ContainsFunc(kept, func(id kafka.BrokerID) bool { return inSync(id) && live(id) }) {
		return Refuse(kafka.InvalidReplicaAssignment, "it would remove every live in-sync replica (ISR %s, replicas kept %s)",
			brokerList(p.ISR), brokerList(kept))
	}
	return nil
}

// keptAtOnce returns the replicas that a partition has right after the controller has accepted next.
func keptAtOnce(next kafka.ReplicaAssignment, isr []kafka.BrokerID) []kafka.BrokerID {
	if Complete(next, isr) {
		return next.Target()
	}
	return next.Replicas
}

// checkEmptied refuses an assignment that would delete a replica at once, since any of them may have the last copy.
// No move ends while the ISR is empty.
func checkEmptied(p *statemachine.Partition, next kafka.ReplicaAssignment) error {
	dropped := kafka.Without(p.Assignment.Replicas, next.Replicas)
	if len(dropped) == 0 {
		return nil
	}
	return Refuse(kafka.InvalidReplicaAssignment, "the ISR is empty, so the replicas %s that it would delete may have the last copy of the records", brokerList(dropped))
}

// Complete is Kafka's rule for the end of a move: it reports whether every target replica of a is in the ISR. It is
// also true if a is not being reassigned. It ignores whether the replicas are online; see [MayEnd].
func Complete(a kafka.ReplicaAssignment, isr []kafka.BrokerID) bool {
	if !a.Reassigning() {
		return true
	}
	for _, id := range a.Target() {
		if !slices.Contains(isr, id) {
			return false
		}
	}
	return true
}

// MayEnd is [Complete] with a check that the partition keeps a leader. It is false if the leader is online and would
// be removed, while no in-sync replica of the target is online to take over.
func MayEnd(c *statemachine.Context, p *statemachine.Partition, a kafka.ReplicaAssignment, zk kafka.Leadership) bool {
	if !Complete(a, zk.ISR) {
		return false
	}
	target := a.Target()
	if !c.Online(p, zk.Leader) || slices.Contains(target, zk.Leader) {
		return true
	}
	return slices.ContainsFunc(target, func(id kafka.BrokerID) bool { return c.Online(p, id) && slices.Contains(zk.ISR, id) })
}

// Stored returns an assignment as the topic znode stores it. TwelveSteps keeps only the replica list.
func (p Policy) Stored(a kafka.ReplicaAssignment) kafka.ReplicaAssignment {
	if p == TwelveSteps {
		return kafka.ReplicaAssignment{Replicas: a.Replicas}
	}
	return a
}

// brokerList returns "[1,2]", as humanize.BrokerList does, which this package may not import.
func brokerList(ids []kafka.BrokerID) string { return strings.ReplaceAll(fmt.Sprint(ids), " ", ",") }
