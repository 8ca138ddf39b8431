package explain_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/edits"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/explain"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

var silent = logging.Discard(logrus.PanicLevel)

// fixture is a controller's term in which brokers 1 and 2 are registered.
type fixture struct {
	*explain.Explainer
	t        *testing.T
	state    *statemachine.Context
	damage   *problem.Damage
	edits    *edits.Topics
	problems *problem.Reporter
	facts    explain.Facts
}

func newFixture(t *testing.T) *fixture {
	f := &fixture{t: t, state: statemachine.NewContext(statemachine.Options{Deletion: true}), problems: problem.NewReporter(silent, new(logging.Repeats))}
	f.damage = problem.NewDamage(f.problems, silent)
	f.edits = edits.NewTopics(f.state, f.problems)
	f.Explainer = explain.New(explain.Config{State: f.state, Damage: f.damage, Edits: f.edits, Problems: f.problems})
	f.problems.BeginTerm()
	f.problems.BeginEvent(true)
	f.start(1)
	f.start(2)
	return f
}

func (f *fixture) start(id kafka.BrokerID) { f.state.SetBroker(kafka.Broker{ID: id}) }

// load adds a partition that has no state, as a failover does.
func (f *fixture) load(topic string, number int32, replicas ...kafka.BrokerID) *statemachine.Partition {
	p := f.state.SetAssignment(f.state.AddTopic(topic), number, kafka.ReplicaAssignment{Replicas: replicas})
	p.State, p.Topic.Czxid = statemachine.NewPartition, 1
	return p
}

// unled adds a new partition whose first election has failed.
func (f *fixture) unled(topic string, number int32, replicas ...kafka.BrokerID) *statemachine.Partition {
	p := f.load(topic, number, replicas...)
	f.edits.Created([]*statemachine.Partition{p})
	return p
}

// led adds a partition that has a leader.
func (f *fixture) led(topic string, number int32, replicas ...kafka.BrokerID) *statemachine.Partition {
	p := f.load(topic, number, replicas...)
	p.State = statemachine.OnlinePartition
	p.SetLeadership(kafka.Leadership{})
	return p
}

// expect ends the event, which must have one row for each pattern. A pattern has parts between " … ". The row's text
// must begin with the first, and have each other one, unless that begins with "!". The text is:
//
//	sentence; remedy; path=P topic=T partitions=[0 1] brokers=[1 2]
func (f *fixture) expect(patterns ...string) {
	f.t.Helper()
	rows, _ := f.problems.EndEvent()
	f.problems.BeginEvent(true)
	if len(rows) != len(patterns) {
		f.t.Fatalf("got %q, want %q", rows, patterns)
	}
	for i, p := range rows {
		text := fmt.Sprintf("%s; %s; path=%s topic=%s partitions=%v brokers=%v", p, p.Remedy, p.Path, p.Topic, p.Partitions, p.Brokers)
		parts := strings.Split(patterns[i], " … ")
		if !strings.HasPrefix(text, parts[0]) {
			f.t.Errorf("%q does not begin with %q", text, parts[0])
		}
		for _, part := range parts[1:] {
			if words, unwanted := strings.CutPrefix(part, "!"); strings.Contains(text, words) == unwanted {
				f.t.Errorf("%q does not match %q", text, part)
			}
		}
	}
}

// situation is a row of a table test.
type situation struct {
	name    string
	arrange func(*fixture)
	want    []string // see expect
}

func rows(patterns ...string) []string { return patterns }

// try arranges each situation in a term of its own, acts, and checks the rows.
func try(t *testing.T, act func(*fixture), situations []situation) {
	for _, s := range situations {
		t.Run(s.name, func(t *testing.T) {
			f := newFixture(t)
			s.arrange(f)
			act(f)
			f.expect(s.want...)
		})
	}
}
