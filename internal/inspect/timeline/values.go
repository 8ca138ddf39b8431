package timeline

import (
	"bytes"
	"path"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// An event keeps the small contents of the znodes that the dashboard draws. None of those znodes can hold a secret.
const (
	keptValues   = 16 // of an event's reads, and as many of its writes, besides those of drawnPaths
	keptPayload  = 2 << 10
	keptChildren = 12
)

// drawnPaths are kept however many other znodes an event has read or written before.
var drawnPaths = []string{zkpaths.BrokerIDs, zkpaths.BrokerTopics, zkpaths.DeleteTopics, zkpaths.ReassignPartitions,
	zkpaths.ISRNotifications, zkpaths.PreferredElection, zkpaths.Controller, zkpaths.ControllerEpoch}

// Value is what an event found when it first read a znode.
type Value struct {
	Path     string
	Missing  bool
	Data     []byte // nil if it is too large, or if the children were read
	Version  int32
	Listed   bool     // the children were read
	Children []string // the first few, in no order
	Count    int      // of all children
}

func (v *Value) bytes() int {
	n := 112 + len(v.Path) + len(v.Data)
	for _, name := range v.Children {
		n += 16 + len(name)
	}
	return n
}

// isKept reports whether an event keeps the content of a znode, if it has so many rows of that kind already.
func isKept(p string, rows int) bool {
	if slices.Contains(drawnPaths, p) {
		return true
	}
	return rows < keptValues && (strings.HasPrefix(p, zkpaths.BrokerTopics+"/") || path.Dir(p) == zkpaths.ISRNotifications)
}

// keptData returns a copy of a payload, or nil if it is too large.
func keptData(data []byte) []byte {
	if len(data) > keptPayload {
		return nil
	}
	return bytes.Clone(data)
}

// withValue adds the answer to a read, if it is to be kept. It copies what it keeps.
func withValue(values []Value, r zkpaths.Read, n *zkpaths.Node) []Value {
	missing := n.Code == zkpaths.NoNode
	hasContent := n.Code == zkpaths.OK && r.Op != zkpaths.Exists
	if !missing && !hasContent || !isKept(r.Path, len(values)) {
		return values
	}
	if slices.ContainsFunc(values, func(v Value) bool { return v.Path == r.Path }) {
		return values
	}
	return append(values, Value{Path: r.Path, Missing: missing, Data: keptData(n.Data), Version: n.Stat.Version,
		Listed: r.Op == zkpaths.GetChildren, Children: slicesx.Map(n.Children[:min(len(n.Children), keptChildren)], strings.Clone), Count: len(n.Children)})
}

// withWrite adds a write, with a copy of its payload if that is to be kept.
func withWrite(writes []Write, w Write) []Write {
	data := w.Data
	w.Data = nil
	if isKept(w.Path, len(writes)) {
		w.Data = keptData(data)
	}
	return append(writes, w)
}

// ReadsOnlyStatesOf reports whether the earlier events have every partition state that k has read and kept.
func (k *Kept) ReadsOnlyStatesOf(earlier []*Kept) bool {
	for _, v := range k.event.Values {
		tp, isState := zkpaths.ParsePartitionStatePath(v.Path)
		if isState && !slices.ContainsFunc(earlier, func(e *Kept) bool { return e.hasVersion(tp, v.Version) }) {
			return false
		}
	}
	return true
}

func (k *Kept) hasVersion(tp kafka.TopicPartition, version int32) bool {
	for c := range k.Changes(ScopeOf(tp)) {
		if c.To.Version == version {
			return true
		}
	}
	return false
}
