package lostdisks_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/lostdisks"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/rules/diskcheck"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

type (
	ids       = []kafka.BrokerID
	partition = *statemachine.Partition
)

const none = kafka.NoLeader

// fixture is an Inquiry with the memory of a controller around it.
type fixture struct {
	*lostdisks.Inquiry
	state    *statemachine.Context
	problems *problem.Reporter
	damage   *problem.Damage
	byHand   ids
	zxid     int64
	configs  map[string]zkpaths.Node // by path
}

var quiet = logging.Discard(logrus.PanicLevel)

// newFixture starts with verified brokers that lack nothing.
func newFixture(brokers ...kafka.BrokerID) *fixture {
	f := &fixture{state: statemachine.NewContext(statemachine.Options{Deletion: true}), problems: problem.NewReporter(quiet, &logging.Repeats{}), zxid: 100}
	f.problems.BeginTerm()
	f.damage = problem.NewDamage(f.problems, quiet)
	f.Inquiry = lostdisks.New(f.state, f.damage, f.problems, func(id kafka.BrokerID) bool { return slices.Contains(f.byHand, id) })
	for _, id := range brokers {
		f.restartWithout(id)
	}
	return f
}

func (f *fixture) addPartition(topic string, number int32, replicas ids, leader kafka.BrokerID, isr ...kafka.BrokerID) partition {
	p := f.state.SetAssignment(f.state.AddTopic(topic), number, kafka.ReplicaAssignment{Replicas: replicas})
	lead(p, leader, isr...)
	return p
}

func lead(p partition, leader kafka.BrokerID, isr ...kafka.BrokerID) {
	p.SetLeadership(kafka.Leadership{LeaderAndISR: kafka.LeaderAndISR{Leader: leader, ISR: isr}})
}

func (f *fixture) nextRegistration(id kafka.BrokerID) kafka.Broker {
	f.zxid++
	return kafka.Broker{ID: id, Epoch: f.zxid}
}

// register gives a broker a new registration, and reports whether it is to be asked for its folders.
func (f *fixture) register(id kafka.BrokerID) bool {
	b := f.nextRegistration(id)
	ask := f.Registered([]kafka.Broker{b})
	f.state.SetBroker(b)
	return len(ask) == 1
}

func (f *fixture) remove(id kafka.BrokerID) {
	f.state.RemoveBroker(id)
	f.Forget(id)
}

func lacks(id kafka.BrokerID, ps ...partition) diskcheck.DiskAnswer {
	return diskcheck.DiskAnswer{Broker: id, Lacking: slicesx.Map(ps, func(p partition) kafka.TopicPartition { return p.TopicPartition })}
}

// restartWithout registers a broker, which answers that it lacks the folders of some partitions.
func (f *fixture) restartWithout(id kafka.BrokerID, ps ...partition) {
	f.register(id)
	about, _ := f.FolderQuestion(id)
	f.SetFolders(id, about, lacks(id, ps...))
}

// outcome is that of one pass over the missing folders.
type outcome struct {
	asked                ids
	reads                []zkpaths.Read
	released, startEmpty []statemachine.Replica
}

func (f *fixture) review() (o outcome) {
	review := f.Review()
	configs := slicesx.Map(review.Reads, func(r zkpaths.Read) zkpaths.Node {
		if n, ok := f.configs[r.Path]; ok {
			return n
		}
		return zkpaths.Node{Code: zkpaths.NoNode}
	})
	o.asked = slicesx.Map(review.Ask, func(b kafka.Broker) kafka.BrokerID { return b.ID })
	o.reads = review.Reads
	o.released, o.startEmpty = f.Release(review, configs)
	return o
}

// event returns the problems that begin or end in a handler.
func (f *fixture) event(handle func()) []problem.Problem {
	f.problems.BeginEvent(true)
	handle()
	rows, _ := f.problems.EndEvent()
	return rows
}

// wantReplicas takes names such as "t-0@1".
func wantReplicas(t *testing.T, what string, rs []statemachine.Replica, want ...string) {
	t.Helper()
	got := slicesx.Map(rs, func(r statemachine.Replica) string { return fmt.Sprintf("%v@%d", r.TopicPartition, r.Broker) })
	if !slices.Equal(got, want) {
		t.Errorf("%s: got %q, want %q", what, got, want)
	}
}

func wantBrokers(t *testing.T, what string, got ids, want ...kafka.BrokerID) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}
