package transcript

import (
	"context"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/diskcheck"
	"github.com/zkcontroller/zkcontroller/internal/rules/transition"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Each type in this file wraps the controller's port of the same name. Arguments and results have separate lines,
// because a call may queue events or panic.

type store interface {
	Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error)
	Write(ctx context.Context, fence int32, writes []zkpaths.Write) ([]zkpaths.Outcome, error)
	Transact(ctx context.Context, writes []zkpaths.Write) ([]zkpaths.Outcome, error)
}

// Store transcribes the calls to Port.
type Store struct{ Port store }

func (s Store) Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	Line("store.Read", reads)
	nodes, err := s.Port.Read(ctx, reads)
	Line("returns", nodes, err)
	return nodes, err
}

func (s Store) Write(ctx context.Context, fence int32, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	Line("store.Write", fence, writes)
	outcomes, err := s.Port.Write(ctx, fence, writes)
	Line("returns", outcomes, err)
	return outcomes, err
}

func (s Store) Transact(ctx context.Context, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	Line("store.Transact", writes)
	outcomes, err := s.Port.Transact(ctx, writes)
	Line("returns", outcomes, err)
	return outcomes, err
}

// WrapStore wraps a store only once, although the controller passes its own to SetStore again.
func WrapStore(s store) Store {
	if wrapped, ok := s.(Store); ok {
		return wrapped
	}
	return Store{s}
}

type channels interface {
	Add(broker kafka.Broker)
	Remove(id kafka.BrokerID)
	Send(id kafka.BrokerID, request control.Request)
	Clear()
}

// Channels transcribes the calls to Port.
type Channels struct{ Port channels }

func (c Channels) Add(broker kafka.Broker) {
	Line("channels.Add", broker)
	c.Port.Add(broker)
}

func (c Channels) Remove(id kafka.BrokerID) {
	Line("channels.Remove", id)
	c.Port.Remove(id)
}

func (c Channels) Send(id kafka.BrokerID, request control.Request) {
	Line("channels.Send", id, request)
	c.Port.Send(id, request)
}

func (c Channels) Clear() {
	Line("channels.Clear")
	c.Port.Clear()
}

type timers interface {
	After(d time.Duration, ev events.Event) (stop func())
}

// Timers transcribes the calls to Port.
type Timers struct{ Port timers }

func (t Timers) After(d time.Duration, ev events.Event) func() {
	Line("timers.After", d.String(), ev)
	stop := t.Port.After(d, ev)
	return func() {
		Line(timerStopped, d.String(), ev)
		stop()
	}
}

type witnesses interface {
	Ask(about []kafka.TopicPartition)
	Witnessed(by []kafka.Broker, absent []kafka.BrokerID) bool
	Withdraw()
	AllRunning(ids []kafka.BrokerID) bool
}

// Witnesses transcribes the calls to Port.
type Witnesses struct{ Port witnesses }

func (w Witnesses) Ask(about []kafka.TopicPartition) {
	Line("witnesses.Ask", about)
	w.Port.Ask(about)
}

func (w Witnesses) Witnessed(by []kafka.Broker, absent []kafka.BrokerID) bool {
	Line("witnesses.Witnessed", by, absent)
	witnessed := w.Port.Witnessed(by, absent)
	Line("returns", witnessed)
	return witnessed
}

func (w Witnesses) Withdraw() {
	Line("witnesses.Withdraw")
	w.Port.Withdraw()
}

func (w Witnesses) AllRunning(ids []kafka.BrokerID) bool {
	Line("witnesses.AllRunning", ids)
	running := w.Port.AllRunning(ids)
	Line("returns", running)
	return running
}

type disks interface {
	AskDisks(broker kafka.Broker, question diskcheck.DiskQuestion, late events.Event)
	AwaitDisks(ids []kafka.BrokerID)
	DiskAnswer(id kafka.BrokerID, about []kafka.TopicPartition) (diskcheck.DiskAnswer, bool)
}

// Disks transcribes the calls to Port.
type Disks struct{ Port disks }

func (d Disks) AskDisks(broker kafka.Broker, question diskcheck.DiskQuestion, late events.Event) {
	Line("disks.AskDisks", broker, question, late)
	d.Port.AskDisks(broker, question, late)
}

func (d Disks) AwaitDisks(ids []kafka.BrokerID) {
	Line("disks.AwaitDisks", ids)
	d.Port.AwaitDisks(ids)
}

func (d Disks) DiskAnswer(id kafka.BrokerID, about []kafka.TopicPartition) (diskcheck.DiskAnswer, bool) {
	Line("disks.DiskAnswer", id, about)
	answer, ok := d.Port.DiskAnswer(id, about)
	Line("returns", answer, ok)
	return answer, ok
}

type reassignments interface {
	ReassignmentStored(tp kafka.TopicPartition, from, to kafka.ReplicaAssignment)
	ReassignmentCompleted(tp kafka.TopicPartition, replicas []kafka.BrokerID)
}

// Reassignments transcribes the calls to Port, which may be nil.
type Reassignments struct{ Port reassignments }

func (r Reassignments) ReassignmentStored(tp kafka.TopicPartition, from, to kafka.ReplicaAssignment) {
	Line("reassignments.ReassignmentStored", tp, from, to)
	if r.Port != nil {
		r.Port.ReassignmentStored(tp, from, to)
	}
}

func (r Reassignments) ReassignmentCompleted(tp kafka.TopicPartition, replicas []kafka.BrokerID) {
	Line("reassignments.ReassignmentCompleted", tp, replicas)
	if r.Port != nil {
		r.Port.ReassignmentCompleted(tp, replicas)
	}
}

type transitions interface {
	Transitioned(list *transition.List)
}

// Transitions transcribes the calls to Port, which may be nil.
type Transitions struct{ Port transitions }

func (t Transitions) Transitioned(list *transition.List) {
	Line("transitions.Transitioned", list)
	if t.Port != nil {
		t.Port.Transitioned(list)
	}
}
