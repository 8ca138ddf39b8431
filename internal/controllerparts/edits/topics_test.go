package edits_test

import (
	"testing"

	"github.com/sirupsen/logrus/hooks/test"

	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/edits"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/tests/choices"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// topicWorld follows topics of one name through a term, and what the brokers have of them.
type topicWorld struct {
	*fixture
	topic   *statemachine.Topic // nil while there is no znode
	created bool                // the controller has seen its partitions appear
	led     [2]bool

	epochs int32         // that brokers have seen; 0 if they have no replicas
	id     kafka.TopicID // under which they have them
}

func (w *topicWorld) exists() bool { return w.topic != nil }
func (w *topicWorld) absent() bool { return w.topic == nil }

// appear reads a new topic znode, and gives it an id, in the order of the controller.
func (w *topicWorld) appear(created bool) {
	id, kept := w.topics.KeptID("t")
	if kept != (w.epochs > 0) || (kept && id != w.id) {
		w.failf("KeptID returns %v, %t", id, kept)
	}
	if !kept {
		w.id[0]++
	}
	w.load(0, replicas(1))
	w.topic = w.load(1, replicas(1)).Topic
	w.state.SetTopicID(w.topic, w.id)
	if restored := w.topics.Restore(w.topic); restored != kept || w.topic.UsedEpochs != w.epochs {
		w.failf("Restore returns %t with %d epochs, but brokers have seen %d", restored, w.topic.UsedEpochs, w.epochs)
	}
	if created {
		w.topics.Created(w.topic.Partitions())
	}
	w.created, w.led = created, [2]bool{}
}

func (w *topicWorld) elect(number int) {
	p, epoch := w.topic.Partitions()[number], w.topic.UsedEpochs
	if p.HasLeadership {
		epoch = p.LeaderEpoch + 1
	}
	lead(p, epoch)
	w.led[number] = true
	w.epochs = max(w.epochs, epoch+1)
}

func (w *topicWorld) remove() {
	w.topics.Removed(w.topic)
	w.topics.ForgetCreation(w.topic)
	w.state.ForgetTopic("t")
	w.topic = nil
}

type topicStep struct {
	name     string
	possible func(*topicWorld) bool
	take     func(*topicWorld)
}

var topicSteps = []topicStep{
	{"created", (*topicWorld).absent, func(w *topicWorld) { w.appear(true) }},
	{"loaded without states", (*topicWorld).absent, func(w *topicWorld) { w.appear(false) }},
	{"election of t-0", (*topicWorld).exists, func(w *topicWorld) { w.elect(0) }},
	{"election of t-1", (*topicWorld).exists, func(w *topicWorld) { w.elect(1) }},
	{"removed by hand", (*topicWorld).exists, (*topicWorld).remove},
	{"removed while brokers delete it", (*topicWorld).exists, func(w *topicWorld) {
		w.state.SetDeletionStarted("t")
		w.remove()
		w.epochs = 0
	}},
	{"led by another controller", (*topicWorld).exists, func(w *topicWorld) {
		w.topics.ForgetCreation(w.topic)
		w.created = false
	}},
}

// A partition counts as never led only if no broker can have records of it. A topic that comes back continues with
// the id and above the epochs that brokers know, since they would refuse anything else.
func TestNothingThatBrokersKeepIsForgotten(t *testing.T) {
	for path := range choices.All() {
		w := &topicWorld{fixture: newFixture(t)}
		for range 6 {
			possible := slicesx.Filter(topicSteps, func(s topicStep) bool { return s.possible(w) })
			step := possible[path.Pick(len(possible))]
			w.steps = append(w.steps, step.name)
			step.take(w)

			if got := w.topics.BrokersKeep("t"); got != (w.absent() && w.epochs > 0) {
				w.failf("BrokersKeep is %t", got)
			}
			if w.absent() {
				continue
			}
			for i, p := range w.topic.Partitions() {
				want := w.created && !w.led[i] && w.topic.UsedEpochs == 0
				if w.topics.NeverLed(p) != want {
					w.failf("NeverLed(%v) is %t", p.TopicPartition, !want)
				}
			}
		}
		if w.absent() {
			w.appear(true)
		}
	}
}

func TestPartitionThatGotALeaderAtOnceStaysLedWithoutItsState(t *testing.T) {
	f := newFixture(t)
	led, unled := lead(f.load(0, replicas(1)), 0), f.load(1, replicas(2))
	f.topics.Created(led.Topic.Partitions())
	led.ClearLeadership()
	if f.topics.NeverLed(led) || !f.topics.NeverLed(unled) {
		t.Errorf("NeverLed is %t for the led partition, and %t for the other", f.topics.NeverLed(led), f.topics.NeverLed(unled))
	}
}

func TestRestoredTopicIsLoggedWithItsNextEpoch(t *testing.T) {
	log, hook := test.NewNullLogger()
	f := newFixture(t)
	topics := edits.NewTopics(f.state, problem.NewReporter(log, new(logging.Repeats)))
	topics.Removed(lead(f.load(0, replicas(1)), 4).Topic)
	f.state.ForgetTopic("t")
	topics.Restore(f.state.AddTopic("t"))
	if last := hook.LastEntry(); len(hook.Entries) != 2 || last.Data["topic"] != "t" || last.Data["leader_epoch"] != int32(5) {
		t.Errorf("got %v, want a line for the removal, and one with the epoch 5 of t", hook.Entries)
	}
}

func TestKeptIDIsNeitherZeroNorThatOfAnotherTopic(t *testing.T) {
	for name, c := range map[string]struct {
		id, other kafka.TopicID
		want      bool
	}{
		"free":  {kafka.TopicID{1}, kafka.TopicID{2}, true},
		"taken": {kafka.TopicID{1}, kafka.TopicID{1}, false},
		"no id": {kafka.TopicID{}, kafka.TopicID{2}, false},
	} {
		f := newFixture(t)
		topic := lead(f.load(0, replicas(1)), 0).Topic
		f.state.SetTopicID(topic, c.id)
		f.topics.Removed(topic)
		f.state.ForgetTopic("t")
		f.state.SetTopicID(f.state.AddTopic("other"), c.other)
		if _, got := f.topics.KeptID("t"); got != c.want || !f.topics.BrokersKeep("t") || f.topics.BrokersKeep("other") {
			t.Errorf("%s: the id is kept: %t; the replicas: %t", name, got, f.topics.BrokersKeep("t"))
		}
	}
}
