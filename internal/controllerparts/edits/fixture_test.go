package edits_test

import (
	"strings"
	"testing"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/edits"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

var silent = logging.Discard(logrus.PanicLevel)

// fixture is a controller's term.
type fixture struct {
	t        *testing.T
	state    *statemachine.Context
	problems *problem.Reporter
	topics   *edits.Topics
	plan     *edits.Plan
	steps    []string // for the message of a failure
}

func newFixture(t *testing.T) *fixture {
	state, problems := statemachine.NewContext(statemachine.Options{Deletion: true}), problem.NewReporter(silent, new(logging.Repeats))
	problems.BeginTerm()
	problems.BeginEvent(true)
	return &fixture{t: t, state: state, problems: problems,
		topics: edits.NewTopics(state, problems), plan: edits.NewPlan(state, problems)}
}

func (f *fixture) failf(format string, args ...any) {
	f.t.Helper()
	f.t.Fatalf("after %q: "+format, append([]any{f.steps}, args...)...)
}

// rows ends the event, and returns its rows.
func (f *fixture) rows() []problem.Problem {
	rows, _ := f.problems.EndEvent()
	f.problems.BeginEvent(true)
	return rows
}

// expect ends the event. It must have one row for each pattern, whose parts between " … " appear in the row's
// sentence, remedy and path.
func (f *fixture) expect(patterns ...string) {
	f.t.Helper()
	rows := f.rows()
	if len(rows) != len(patterns) {
		f.failf("got %q, want %q", rows, patterns)
	}
	for i, row := range rows {
		text := row.String() + "; " + row.Remedy + "; at " + row.Path
		for part := range strings.SplitSeq(patterns[i], " … ") {
			if !strings.Contains(text, part) {
				f.failf("%q lacks %q", text, part)
			}
		}
	}
}

func replicas(ids ...kafka.BrokerID) kafka.ReplicaAssignment {
	return kafka.ReplicaAssignment{Replicas: ids}
}

// load puts a partition of the topic t into memory, as a failover does.
func (f *fixture) load(number int32, a kafka.ReplicaAssignment) *statemachine.Partition {
	return f.state.SetAssignment(f.state.AddTopic("t"), number, a)
}

// create is load for a new partition whose first election has failed.
func (f *fixture) create(number int32, a kafka.ReplicaAssignment) *statemachine.Partition {
	p := f.load(number, a)
	f.topics.Created([]*statemachine.Partition{p})
	return p
}

func lead(p *statemachine.Partition, epoch int32) *statemachine.Partition {
	p.SetLeadership(kafka.Leadership{LeaderAndISR: kafka.LeaderAndISR{Leader: 1, LeaderEpoch: epoch}})
	return p
}
