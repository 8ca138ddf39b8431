package replay

import (
	"path"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/rules/transition"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// namedChildren limits the names in a list of children. The others are only counted, since a row shows just a few.
const namedChildren = 200

// clusterState is what the events so far have recorded. Nil, "" and missing keys mean unknown.
type clusterState struct {
	follows *kafka.TopicPartition
	znodes  map[string]timeline.Value

	protocol   string                   // of the latest controller that has reported one
	controller kafka.BrokerID           // the latest to be active
	epochs     map[kafka.BrokerID]int32 // in which each was last active

	// Of the followed partition.
	state      *timeline.State // in ZooKeeper
	assignment kafka.ReplicaAssignment
	partition  string // in the state machine
	replicas   map[kafka.BrokerID]string

	brokers map[kafka.BrokerID]*broker
}

func newClusterState(follows *kafka.TopicPartition) clusterState {
	return clusterState{follows: follows, controller: kafka.NoController, epochs: map[kafka.BrokerID]int32{}, znodes: map[string]timeline.Value{},
		replicas: map[kafka.BrokerID]string{}, brokers: map[kafka.BrokerID]*broker{}}
}

func (w *clusterState) broker(id kafka.BrokerID) *broker {
	if w.brokers[id] == nil {
		w.brokers[id] = &broker{unregistered: w.isUnregistered(id)}
	}
	return w.brokers[id]
}

func (w *clusterState) isUnregistered(id kafka.BrokerID) bool {
	ids := w.znodes[zkpaths.BrokerIDs]
	return ids.Listed && ids.Count == len(ids.Children) && !slices.Contains(ids.Children, humanize.Number(id))
}

// topicIsGone reports whether the followed partition's topic is known to have no znode.
func (w *clusterState) topicIsGone() bool {
	return w.follows != nil && w.znodes[zkpaths.TopicPath(w.follows.Topic)].Missing
}

// forgetStates is for an event that may have made transitions that it does not list.
func (w *clusterState) forgetStates() {
	w.partition = ""
	clear(w.replicas)
}

// forgetPartition is for a topic that is gone, and for a time whose events are missing or too large to be searched.
func (w *clusterState) forgetPartition() {
	w.state, w.assignment = nil, kafka.ReplicaAssignment{}
	for _, b := range w.brokers {
		b.knows, b.stopped = nil, false
	}
}

// begin applies what an event of the controller found at its start.
func (w *clusterState) begin(e *event) {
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
	left, joined := e.BrokerChanges()
	for _, id := range left {
		w.broker(id).leave()
	}
	restarted := kafka.Without(e.Restarted(), left) // an inferred event has those that left only in its writes
	for _, id := range slices.Concat(joined, restarted) {
		w.broker(id).register()
		w.broker(id).joined = e.Time
	}
	w.forgetOutgrownTopic(e)
	for _, v := range e.Values {
		createdHere := slices.ContainsFunc(e.Writes, func(write timeline.Write) bool { return write.Path == v.Path && write.Op == "create" })
		if v.Missing || !createdHere {
			w.setZnode(v)
		}
	}
	if e.read != nil {
		w.setState(*e.read)
	}
	for _, s := range slices.Backward(e.steps) { // each was in the state that it first leaves
		if s.Cause == statemachine.Loaded {
			w.enter(s, "")
		} else {
			w.enter(s, s.From)
		}
	}
}

// forgetOutgrownTopic drops a topic's znode that lacks the followed partition, once its watch has fired. The controller
// does not read it again while it waits for a broker to answer.
func (w *clusterState) forgetOutgrownTopic(e *event) {
	if w.follows == nil || len(w.assignment.Replicas) > 0 || w.topicIsGone() {
		return
	}
	if c := e.Cause; c != nil && c.Notice != "" && c.Path == zkpaths.TopicPath(w.follows.Topic) {
		delete(w.znodes, c.Path)
	}
}

func (w *clusterState) enter(s transition.Step, state string) {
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
func (w *clusterState) setState(s timeline.State) {
	w.state = &s
	if b := w.brokers[s.Leader]; b != nil && b.proposal == nil && b.knows != nil && b.knows.Epoch == s.Epoch {
		b.knows = w.state
	}
}

func (w *clusterState) change(c *timeline.Change) {
	w.setState(c.To)
	hasPayload := len(w.assignment.Replicas) > 0 && w.znodes[zkpaths.TopicPath(c.Topic)].Data != nil
	if !hasPayload && len(c.Replicas) > 0 {
		w.assignment = kafka.ReplicaAssignment{Replicas: c.Replicas}
	}
}

func (w *clusterState) setZnode(v timeline.Value) {
	w.znodes[v.Path] = v
	switch {
	case v.Path == zkpaths.BrokerIDs && v.Listed && v.Count == len(v.Children):
		for _, name := range v.Children {
			if id, ok := zkpaths.ParseBrokerID(name); ok {
				w.broker(id)
			}
		}
		for id, b := range w.brokers {
			if gone := w.isUnregistered(id); gone && !b.unregistered {
				b.leave()
			} else if !gone && b.unregistered {
				b.register()
			}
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
func (w *clusterState) write(write timeline.Write) {
	if write.Op == "create" && path.Dir(write.Path) == zkpaths.ISRNotifications && w.znodes[write.Path].Missing {
		return // the controller has deleted the announcement before its leader reported it; no name is used twice
	}
	w.setZnode(timeline.Value{Path: write.Path, Missing: write.Op == "delete", Data: write.Data, Version: write.Version})
	if w.follows != nil && write.Path == zkpaths.TopicPath(w.follows.Topic) && write.Data == nil {
		w.assignment = kafka.ReplicaAssignment{} // it may have changed
	}
	parent, name := w.znodes[path.Dir(write.Path)], path.Base(write.Path)
	if !parent.Listed || write.Op == "set" {
		return
	}
	if write.Op == "delete" {
		parent.Children = slicesx.Filter(parent.Children, func(child string) bool { return child != name })
		parent.Count = max(parent.Count-1, len(parent.Children))
	} else if !slices.Contains(parent.Children, name) {
		parent.Count++
		if len(parent.Children) < namedChildren {
			parent.Children = append(slices.Clip(parent.Children), name) // the timeline shares the array
		}
	}
	w.znodes[parent.Path] = parent
}
