package dedicated

import (
	"context"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/rules/topicplan"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// A topic keeps the size that it was created with, and a guessed replication factor of 1 shows only when a broker fails.
// So the controller refuses a topic that needs a default which neither the user nor a broker has given.

// defaultPoll is how often a waiting request checks whether its default has become known.
const defaultPoll = 10 * time.Millisecond

// updateUnknown lists the defaults for new topics that would be a guess. Kafka's own apply if all registrations so far
// were written by hand, so that there is no broker to contradict them. Unlike a deletion, a request for a topic cannot
// wait until those registrations have been asked.
func (a *adoption) updateUnknown(brokers []brokerFacts) {
	a.unknown = nil
	if onlyByHand := len(brokers) > 0 && !a.sawProcess; onlyByHand {
		return
	}
	for _, key := range []string{topicplan.PartitionsKey, topicplan.FactorKey} {
		if !a.knows(key) {
			a.unknown = append(a.unknown, key)
		}
	}
}

// AwaitDefault returns when the controller knows the value of a default for new topics, when no broker is likely to
// report it, or when ctx ends. A broker registers a moment before it answers, and a request in between must not fail.
func (f *Preflight) AwaitDefault(ctx context.Context, key string) {
	unknown := func() bool { return slices.Contains(f.inForce.Load().unknown, key) }
	if !unknown() {
		return
	}
	// The controller may have read a registration before the Preflight has. A standby has read none.
	registered, err := onLoop(ctx, f.o, (*statemachine.Context).BrokerIDs)
	for err == nil && unknown() && f.mayAnswer(registered) {
		err = ctxtime.Sleep(ctx, defaultPoll)
	}
}

// mayAnswer reports whether the settings of one of the brokers can still be expected.
func (f *Preflight) mayAnswer(ids []kafka.BrokerID) bool {
	brokers := f.o.Brokers.facts()
	return slices.ContainsFunc(ids, func(id kafka.BrokerID) bool {
		return !slices.ContainsFunc(brokers, func(b brokerFacts) bool { return b.ID == id && b.silent })
	})
}
