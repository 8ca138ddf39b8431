package replay

import (
	"path"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/rules/transition"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// world is what the events so far have recorded. Nil, "" and missing keys mean unknown.
type world struct {
	follows *kafka.TopicPartition
	znodes  map[string]timeline.Value

	controller kafka.BrokerID           // the latest to be active
	epochs     map[kafka.BrokerID]int32 // in which each was last active

	// Of the followed partition.
	state      *timeline.State // in ZooKeeper
	assignment kafka.ReplicaAssignment
	partition  string // in the state machine
	replicas   map[kafka.BrokerID]string

	brokers map[kafka.BrokerID]*broker
}

// broker is what one broker has been sent, and has reported.
type broker struct {
	down bool // it is not registered
	dead bool // it was killed, though it may still be registered

	// Of the followed partition.
	knows            *timeline.State
	stopped, deleted bool
	isNew            bool                // its replica has entered NewReplica
	hasFolder        bool                // it has had a replica, and was not told to delete it
	proposal         *eventlog.ISRChange // that is unconfirmed

	announces bool // it is known to announce its ISR changes
	batch     []kafka.TopicPartition
	clocks    *eventlog.Clocks // nil while the batch is empty
}

func newWorld(follows *kafka.TopicPartition) world {
	return world{follows: follows, controller: kafka.NoController, epochs: map[kafka.BrokerID]int32{}, znodes: map[string]timeline.Value{},
		replicas: map[kafka.BrokerID]string{}, brokers: map[kafka.BrokerID]*broker{}}
}

func (w *world) broker(id kafka.BrokerID) *broker {
	if w.brokers[id] == nil {
		w.brokers[id] = &broker{down: w.isUnregistered(id)}
	}
	return w.brokers[id]
}

func (w *world) isUnregistered(id kafka.BrokerID) bool {
	ids := w.znodes[zkpaths.BrokerIDs]
	return ids.Listed && ids.Count == len(ids.Children) && !slices.Contains(ids.Children, humanize.Number(id))
}

// learn notes that a broker has a replica, with a state that may be unknown.
func (b *broker) learn(s *timeline.State) {
	b.knows, b.hasFolder, b.stopped, b.deleted = s, true, false, false
}

// forgetStates is for an event that may have made transitions that it does not list.
func (w *world) forgetStates() {
	w.partition = ""
	clear(w.replicas)
}

// forgetPartition is for a topic that is gone, and for a time whose events are missing or too large to be searched.
func (w *world) forgetPartition() {
	w.state, w.assignment = nil, kafka.ReplicaAssignment{}
	for _, b := range w.brokers {
		b.knows, b.stopped = nil, false
	}
}

// begin applies what an event of the controller found at its start.
func (w *world) begin(e *event) {
	missedTerm := e.TookOver && e.Epoch != w.epochs[w.controller]+1 // as a standby does
	missedElection := e.read != nil && w.state != nil && e.read.Epoch != w.state.Epoch
	if missedTerm {
		clear(w.znodes)
		clear(w.brokers)
	}
	if missedTerm || missedElection {
		w.forgetPartition()
	}
	if e.Epoch > 0 {
		if e.TookOver || e.Epoch >= w.epochs[w.controller] {
			w.controller = e.Controller
		}
		w.epochs[e.Controller] = e.Epoch
	}
	if e.TookOver {
		w.forgetStates()
	}
	for _, v := range e.Values {
		createdHere := slices.ContainsFunc(e.Writes, func(write timeline.Write) bool { return write.Path == v.Path && write.Op == "create" })
		if v.Missing || !createdHere {
			w.setZnode(v)
		}
	}
	left, joined := e.BrokerChanges()
	for _, id := range left {
		*w.broker(id) = broker{down: true, hasFolder: w.broker(id).hasFolder}
	}
	for _, id := range joined {
		*w.broker(id) = broker{hasFolder: w.broker(id).hasFolder}
	}
	if e.read != nil {
		w.setState(*e.read)
	}
	for _, s := range slices.Backward(e.steps) { // each was in the state that it first leaves
		if s.Cause == transition.Loaded {
			w.enter(s, "")
		} else {
			w.enter(s, s.From)
		}
	}
}

// suffer applies a fault. A dead broker can take none but a start, so any later one means that it runs.
func (w *world) suffer(note *timeline.Event) {
	if note.Name != timeline.FaultEvent {
		return
	}
	for _, id := range note.Brokers {
		b := w.brokers[id]
		if f := note.Fault; f != nil && (f.Op == "kill" || f.Op == "crash") {
			b = w.broker(id)
			*b = broker{dead: true, down: b.down, hasFolder: b.hasFolder}
		} else if b != nil {
			b.dead = false
		}
	}
}

func (w *world) enter(s transition.Step, state string) {
	if s.OfReplica() {
		w.replicas[s.Broker] = state
		if state == statemachine.NewReplica.String() {
			w.broker(s.Broker).isNew = true
		}
	} else {
		w.partition = state
	}
}

// setState also gives the leader a changed ISR, unless it waits for that: it has made the change itself.
func (w *world) setState(s timeline.State) {
	w.state = &s
	if b := w.brokers[s.Leader]; b != nil && b.proposal == nil && b.knows != nil && b.knows.Epoch == s.Epoch {
		b.knows = w.state
	}
}

func (w *world) change(c *timeline.Change) {
	w.setState(c.To)
	hasPayload := len(w.assignment.Replicas) > 0 && w.znodes[zkpaths.TopicPath(c.Topic)].Data != nil
	if !hasPayload && len(c.Replicas) > 0 {
		w.assignment = kafka.ReplicaAssignment{Replicas: c.Replicas}
	}
}

func (w *world) setZnode(v timeline.Value) {
	w.znodes[v.Path] = v
	switch {
	case v.Path == zkpaths.BrokerIDs && v.Listed && v.Count == len(v.Children):
		for _, name := range v.Children {
			if id, ok := zkpaths.ParseBrokerID(name); ok {
				w.broker(id)
			}
		}
		for id, b := range w.brokers {
			b.down = w.isUnregistered(id)
		}
	case w.follows == nil || v.Path != zkpaths.TopicPath(w.follows.Topic):
	case v.Missing:
		w.forgetPartition()
		delete(w.znodes, zkpaths.PartitionStatePath(*w.follows))
	default:
		topic, _ := zkpaths.DecodeTopic(w.follows.Topic, v.Data) // a large or damaged one has no partitions
		for _, p := range topic.Partitions {
			if p.Partition == w.follows.Partition {
				w.assignment = p.ReplicaAssignment
			}
		}
	}
}

// write applies a write to a znode, and to the list of its parent.
func (w *world) write(write timeline.Write) {
	w.setZnode(timeline.Value{Path: write.Path, Missing: write.Op == "delete", Data: write.Data, Version: write.Version})
	if w.follows != nil && write.Path == zkpaths.TopicPath(w.follows.Topic) && write.Data == nil {
		w.assignment = kafka.ReplicaAssignment{} // it may have changed
	}
	parent, name := w.znodes[path.Dir(write.Path)], path.Base(write.Path)
	if !parent.Listed || write.Op == "set" {
		return
	}
	others := slicesx.Filter(parent.Children, func(child string) bool { return child != name })
	if write.Op == "delete" {
		parent.Children, parent.Count = others, max(parent.Count-1, len(others))
	} else if len(others) == len(parent.Children) {
		parent.Children, parent.Count = append(others, name), parent.Count+1
	}
	w.znodes[parent.Path] = parent
}
