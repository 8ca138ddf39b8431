// Package explain tells users why the controller does not do what they may expect: typos in znodes, brokers' refusals,
// unusable deletion markers, and work that waits for a broker. Kafka's controller passes over most of these without a
// word. The package only reports, and changes no decision. [Reporters] joins it with all else that only reports.
package explain

import (
	"cmp"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/edits"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// Explainer reports the problems of one term.
type Explainer struct {
	state     *statemachine.Context
	damage    *problem.Damage
	edits     *edits.Topics
	problems  *problem.Reporter
	principal string

	toReview    map[string]bool // topics that are checked for waits at the end of the event
	reviewedAll bool            // all topics have been checked in this term
	deleted     map[string]bool // the latest topics that were forgotten
}

// Config has what an Explainer reads, and where it reports.
type Config struct {
	State     *statemachine.Context
	Damage    *problem.Damage
	Edits     *edits.Topics
	Problems  *problem.Reporter
	Principal string // who the controller is to brokers; "" is User:ANONYMOUS
}

// New returns an Explainer for a new term.
func New(cfg Config) *Explainer {
	return &Explainer{state: cfg.State, damage: cfg.Damage, edits: cfg.Edits, problems: cfg.Problems,
		principal: cfg.Principal, deleted: map[string]bool{}}
}

// TopicGone notes that a topic leaves the controller's memory. Its waits end, and its leaders' last notifications are
// no mistake.
func (x *Explainer) TopicGone(name string) {
	const remembered = 10_000
	if len(x.deleted) == remembered {
		clear(x.deleted)
	}
	x.deleted[name] = true
	x.Review(name)
}

// absence says why brokers cannot serve their replicas.
func (x *Explainer) absence(ids []kafka.BrokerID) string {
	verb, state := " is ", ""
	if len(ids) > 1 {
		verb = " are "
	}
	if slices.ContainsFunc(ids, x.state.Registered) {
		state = "down, shutting down or without a log directory"
	}
	return humanize.Brokers(ids) + verb + cmp.Or(state, "not registered")
}
