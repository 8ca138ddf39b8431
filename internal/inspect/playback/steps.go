package playback

import (
	"bytes"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// steps returns the events that changed any znode, and those that changed the map. times has the time of each event.
func (t past) steps(times []time.Time) (changed []uint64, steps []Step) {
	isChange, isStep := make([]bool, len(times)+1), make([]bool, len(times)+1)
	for _, n := range t {
		var before version
		for _, v := range n.versions {
			seq := max(v.seq, 1) // what was there before the record is first seen with its first event
			isChange[v.seq] = true
			isStep[seq] = isStep[seq] || n.changesMap(before, v)
			before = v
		}
	}
	isStep[1] = isStep[1] || !slices.Contains(isStep, true)
	for seq := range uint64(len(isStep)) {
		if isChange[seq] {
			changed = append(changed, seq)
		}
		if isStep[seq] {
			steps = append(steps, Step{seq, times[seq-1]})
		}
	}
	return changed, steps
}

// changesMap reports whether two versions differ in brokers, controller, assignments, leader or ISR.
func (n *node) changesMap(a, b version) bool {
	came := (a.kind > blank) != (b.kind > blank)
	switch {
	case a.kind <= blank && b.kind <= blank:
		return false
	case n.path == zkpaths.Controller:
		x, _ := zkpaths.DecodeController(a.data)
		y, _ := zkpaths.DecodeController(b.data)
		return came || x.Broker != y.Broker
	case n.path == zkpaths.ControllerEpoch:
		x, _ := zkpaths.DecodeEpoch(a.data)
		y, _ := zkpaths.DecodeEpoch(b.data)
		return x != y
	case n.parent.path == zkpaths.BrokerIDs:
		return came || a.stat.Czxid != b.stat.Czxid && a.stat.Czxid != 0 && b.stat.Czxid != 0
	case n.parent.path == zkpaths.BrokerTopics:
		return came || !bytes.Equal(a.data, b.data) && !slices.EqualFunc(n.assignments(a), n.assignments(b), sameAssignment)
	}
	tp, isState := zkpaths.ParsePartitionStatePath(n.path)
	if !isState || came || bytes.Equal(a.data, b.data) {
		return isState && came
	}
	x, _ := zkpaths.DecodePartitionState(tp, a.data, 0)
	y, _ := zkpaths.DecodePartitionState(tp, b.data, 0)
	return x.Leader != y.Leader || !sameSet(x.ISR, y.ISR)
}

// assignments decodes a version of a topic. A damaged one has none.
func (n *node) assignments(v version) []zkpaths.PartitionAssignment {
	topic, _ := zkpaths.DecodeTopic(n.name(), v.data)
	return topic.Partitions
}

func sameAssignment(a, b zkpaths.PartitionAssignment) bool {
	return a.Partition == b.Partition && a.Equal(b.ReplicaAssignment)
}

func sameSet(a, b []kafka.BrokerID) bool {
	return len(a) == len(b) && !slices.ContainsFunc(a, func(id kafka.BrokerID) bool { return !slices.Contains(b, id) })
}
