package controller_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/diskcheck"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

var kept0 = kafka.TopicPartition{Topic: "kept"}

// scriptedDisks differs from fakeDisks in that an answer needs a question, takes time, and can be taken only once.
type scriptedDisks struct {
	lostGone   map[kafka.BrokerID]bool // has no folder for gone-0
	hasRecords map[kafka.BrokerID]bool
	slow       map[kafka.BrokerID]bool // does not answer while the controller waits
	failedDirs map[kafka.BrokerID][]string
	refusal    string

	questions map[kafka.BrokerID]diskcheck.DiskQuestion
	answers   map[kafka.BrokerID]diskcheck.DiskAnswer
	late      events.Event
	onAwait   func()
}

func (d *scriptedDisks) AskDisks(b kafka.Broker, q diskcheck.DiskQuestion, late events.Event) {
	d.questions[b.ID], d.late = q, late
	delete(d.answers, b.ID)
}

func (d *scriptedDisks) AwaitDisks(ids []kafka.BrokerID) {
	d.onAwait()
	for _, id := range ids {
		if !d.slow[id] {
			d.answer(id)
		}
	}
}

func (d *scriptedDisks) DiskAnswer(id kafka.BrokerID, _ []kafka.TopicPartition) (diskcheck.DiskAnswer, bool) {
	answer, ok := d.answers[id]
	delete(d.answers, id)
	return answer, ok
}

// answer lets a broker answer its question, if it has one.
func (d *scriptedDisks) answer(id kafka.BrokerID) {
	question, asked := d.questions[id]
	if !asked {
		return
	}
	delete(d.questions, id)
	lacks := d.lostGone[id]
	if question == diskcheck.WhichLackRecords {
		lacks = !d.hasRecords[id]
	}
	answer := diskcheck.DiskAnswer{Broker: id, FailedDirs: d.failedDirs[id], Refusal: d.refusal}
	if lacks {
		answer.Lacking = []kafka.TopicPartition{gone0}
	}
	d.answers[id] = answer
}

// scriptedWitnesses answers the question whether a broker reaches ZooKeeper.
type scriptedWitnesses struct {
	silent    bool
	absentRun bool // the brokers without a registration still run
	asked     bool // a question has not been withdrawn
}

func (w *scriptedWitnesses) Ask([]kafka.TopicPartition)       { w.asked = true }
func (w *scriptedWitnesses) Withdraw()                        { w.asked = false }
func (w *scriptedWitnesses) AllRunning([]kafka.BrokerID) bool { return w.absentRun }

func (w *scriptedWitnesses) Witnessed(by []kafka.Broker, _ []kafka.BrokerID) bool {
	return len(by) > 0 && !w.silent
}

// scripted is a simulated cluster in which the test decides when and what the brokers answer. Broker 1 leads both
// partitions, and the controller has the guard against lost disks.
type scripted struct {
	simulated
	disks     *scriptedDisks
	witnesses *scriptedWitnesses

	// Of the last controller.
	records []record.Record
}

func newScripted(t *testing.T) *scripted {
	s := &scripted{simulated: newSimulated(t, controller.Options{}), witnesses: &scriptedWitnesses{}}
	s.disks = &scriptedDisks{
		lostGone:   map[kafka.BrokerID]bool{},
		hasRecords: map[kafka.BrokerID]bool{},
		slow:       map[kafka.BrokerID]bool{},
		failedDirs: map[kafka.BrokerID][]string{},
		questions:  map[kafka.BrokerID]diskcheck.DiskQuestion{},
		answers:    map[kafka.BrokerID]diskcheck.DiskAnswer{},
		onAwait:    func() {},
	}
	s.Options.Disks, s.Options.Witnesses = s.disks, s.witnesses
	s.failOver()
	return s
}

// replaceController crashes the controller, and returns a new one that has yet to handle its start. Until then, no
// controller sees what happens to the brokers.
func (s *scripted) replaceController() *sim.Candidate {
	const id = 100
	s.Crash(id)
	s.Brokers[id] = sim.NewBroker(id) // the simulation brings its own witnesses for a controller that is no broker
	c := s.Candidate(id)
	delete(s.Brokers, id)
	s.records, s.Notes = nil, nil
	c.Controller().SetRecorder(func(r record.Record) { s.records = append(s.records, r) })
	c.Put(events.Startup{})
	return c
}

func (s *scripted) failOver() {
	s.replaceController()
	s.must(s.Stabilize())
}

func (s *scripted) handle(ev events.Event) {
	s.Active().Put(ev)
	s.must(s.Stabilize())
}

func (s *scripted) killInTurn(ids ...kafka.BrokerID) {
	for _, id := range ids {
		s.Kill(id)
		s.must(s.Stabilize())
	}
}

// startInTurn starts or restarts brokers.
func (s *scripted) startInTurn(ids ...kafka.BrokerID) {
	for _, id := range ids {
		s.must(s.Bounce(id))
		s.must(s.Stabilize())
	}
}

func (s *scripted) describeDisksLate(ids ...kafka.BrokerID) {
	for _, id := range ids {
		s.disks.answer(id)
	}
	s.handle(s.disks.late)
}

func (s *scripted) witnessLate() {
	s.witnesses.silent = false
	s.handle(events.BrokerChange{})
}

func (s *scripted) exists(path string) bool {
	_, code := s.ZK.Tree.Exists(zkserver.Who{}, path)
	return code == zkserver.OK
}

func (s simulated) createTopic(name string, replicas ...kafka.BrokerID) {
	partition := zkpaths.PartitionAssignment{ReplicaAssignment: kafka.ReplicaAssignment{Replicas: replicas}}
	topic := zkpaths.Topic{Version: 2, Partitions: []zkpaths.PartitionAssignment{partition}}
	s.create(zkpaths.TopicPath(name), zkpaths.EncodeTopic(topic))
	s.must(s.Stabilize())
}

// wantState checks the leader and the sorted ISR in a state znode.
func (s *scripted) wantState(when string, tp kafka.TopicPartition, leader kafka.BrokerID, isr ...kafka.BrokerID) {
	s.t.Helper()
	got, _ := s.Leadership(tp)
	if got.Leader != leader || !slices.Equal(slices.Sorted(slices.Values(got.ISR)), isr) {
		s.t.Fatalf("%s, %s has the leader %d and the ISR %v, want %d and %v", when, tp, got.Leader, got.ISR, leader, isr)
	}
}

// sentLeaderAndISR reports whether Notes has a request that would create a replica's folder.
func (s *scripted) sentLeaderAndISR(to kafka.BrokerID, tp kafka.TopicPartition) bool {
	return slices.ContainsFunc(s.Notes, func(note sim.Note) bool {
		sent, _ := note.(sim.Sent)
		request, ok := sent.Request.(*control.LeaderAndISRRequest)
		if !ok || sent.To != to {
			return false
		}
		return slices.ContainsFunc(request.Partitions, func(p *control.PartitionState) bool { return p.TopicPartition == tp })
	})
}

func (s *scripted) logged(text string) bool {
	return slices.ContainsFunc(s.Notes, func(note sim.Note) bool {
		line, _ := note.(sim.Logged)
		return strings.Contains(line.Message, text)
	})
}

// transitionsOn returns the recorded transitions of a broker's replicas.
func (s *scripted) transitionsOn(id kafka.BrokerID) (found []record.Transition) {
	for _, r := range s.records {
		for _, transition := range r.Transitions {
			if strings.HasSuffix(transition.Who, fmt.Sprint("/", id)) {
				found = append(found, transition)
			}
		}
	}
	return found
}

func (s *scripted) doubtful() []diskcheck.DoubtfulMember {
	return s.Candidates[100].Controller().DoubtfulMembers()
}
