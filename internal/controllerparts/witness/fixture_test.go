package witness_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/witness"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

type ids = []kafka.BrokerID

func idsOf(bs []kafka.Broker) ids {
	return slicesx.Map(bs, func(b kafka.Broker) kafka.BrokerID { return b.ID })
}

func brokers(list ...kafka.BrokerID) []kafka.Broker {
	return slicesx.Map(list, func(id kafka.BrokerID) kafka.Broker { return kafka.Broker{ID: id} })
}

// fakeBrokers answers when a test says so, and notes what it is asked.
type fakeBrokers struct {
	prompt  bool // a question is answered while the handler waits
	running ids  // for AllRunning

	calls      []string // "ask" and "withdraw"
	questions  int
	about      []kafka.TopicPartition
	open       bool // the last question has not been withdrawn
	answered   bool // the last question
	proven     int  // the number of the last question whose answer the Wait has seen
	by, absent ids  // of the last call of Witnessed
	unasked    bool // Witnessed was called without a question
}

func (f *fakeBrokers) Ask(about []kafka.TopicPartition) {
	f.calls = append(f.calls, "ask")
	f.questions++
	f.about, f.open, f.answered = about, true, false
}

func (f *fakeBrokers) Withdraw() {
	f.calls = append(f.calls, "withdraw")
	f.open = false
}

func (f *fakeBrokers) Witnessed(by []kafka.Broker, absent ids) bool {
	f.by, f.absent = idsOf(by), absent
	f.unasked = f.unasked || len(by) > 0 && !f.open
	f.answered = f.answered || f.prompt
	if f.answered {
		f.proven = f.questions
	}
	return f.answered
}

func (f *fakeBrokers) AllRunning(list ids) bool {
	f.absent = list
	return len(kafka.Without(list, f.running)) == 0
}

// fixture is a Wait with brokers 1 to 3, which are the ISR of partition t-0.
type fixture struct {
	*witness.Wait
	cfg     witness.Config
	state   *statemachine.Context
	brokers fakeBrokers
	byHand  ids
	waits   int // calls of OnWait
}

var quiet = logging.Discard(logrus.PanicLevel)

func newFixture() *fixture {
	f := &fixture{state: statemachine.NewContext(statemachine.Options{Deletion: true})}
	for _, b := range brokers(1, 2, 3) {
		f.state.SetBroker(b)
	}
	f.addPartition("t", 0, 1, 2, 3)
	f.cfg = witness.Config{
		Brokers: &f.brokers, State: f.state, Log: quiet,
		ByHand:   func(id kafka.BrokerID) bool { return slices.Contains(f.byHand, id) },
		Problems: problem.NewReporter(quiet, &logging.Repeats{}),
		OnWait:   func() { f.waits++ },
	}
	f.cfg.Problems.BeginTerm()
	f.Wait = witness.New(f.cfg)
	return f
}

func (f *fixture) addPartition(topic string, number int32, isr ...kafka.BrokerID) *statemachine.Partition {
	p := f.state.SetAssignment(f.state.AddTopic(topic), number, kafka.ReplicaAssignment{Replicas: isr})
	p.SetLeadership(kafka.Leadership{LeaderAndISR: kafka.LeaderAndISR{Leader: isr[0], ISR: isr}})
	return p
}

// event runs a handler, and returns the problems that have begun or ended.
func (f *fixture) event(name string, handle func()) []problem.Problem {
	f.cfg.Problems.BeginEvent(true)
	f.BeginEvent(name)
	handle()
	f.EndEvent()
	rows, _ := f.cfg.Problems.EndEvent()
	return rows
}

// brokerChange handles a BrokerChange that finds some brokers of memory dead.
func (f *fixture) brokerChange(dead ...kafka.BrokerID) (v witness.Verdict, rows []problem.Problem) {
	rows = f.event("BrokerChange", func() {
		f.AskEarly()
		v = f.CheckBrokerChange(brokers(dead...), brokers(dead...), brokers(kafka.Without(f.state.BrokerIDs(), dead)...))
	})
	return v, rows
}

func (f *fixture) wantCalls(t *testing.T, want string) {
	t.Helper()
	if got := strings.Join(f.brokers.calls, " "); got != want {
		t.Errorf("the brokers got %q, want %q", got, want)
	}
}

// wantProblems compares the rows as sentences, with the reason that they share shortened to an ellipsis.
func wantProblems(t *testing.T, rows []problem.Problem, want ...string) {
	t.Helper()
	got := slicesx.Map(rows, func(p problem.Problem) string {
		return strings.Replace(fmt.Sprint(p), "no broker has shown that it still reaches ZooKeeper", "…", 1)
	})
	if !slices.Equal(got, want) {
		t.Errorf("the problems are %q, want %q", got, want)
	}
}
