package sim

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// fingerprint identifies a state by what decides its future: the controller's term, its queues and timers, the brokers,
// the partition's znodes, and the search's own model.
//
// Numbers that only grow would make every state new. So epochs and versions count back from ZooKeeper's, and zxids,
// which are the only values of type int64, are numbered as they appear. Clock times are left out; a pending timer
// stands for its deadline. Two states that differ only in these ways are taken for the same.
type fingerprint [sha256.Size]byte

// fieldRule says how a field of a struct enters the fingerprint.
type fieldRule int

const (
	asIs fieldRule = iota
	leftOut
	sinceLeaderEpoch
	sinceZKVersion
	sinceControllerEpoch
)

// oldestAge is the age from which all older epochs and versions count as equal.
const oldestAge = 3

// fingerprinter reads the controller's private state by reflection, so that a new field counts without a change here.
// It panics if a field that it names is gone.
type fingerprinter struct {
	rules map[reflect.Type][]fieldRule // by field index

	// Of the world that is being read.
	out        []byte
	leadership kafka.Leadership
	epoch      int64 // of the controller
	zxids      []int64
	partitions []uintptr // that have been written; a partition and its topic point to each other
}

func newFingerprinter() *fingerprinter {
	f := &fingerprinter{rules: map[reflect.Type][]fieldRule{}}
	var (
		term    = structAt(reflect.TypeFor[controller.Controller](), "term")
		context = reflect.TypeFor[statemachine.Context]()
		hosted  = reflect.TypeFor[Hosted]()
		broker  = reflect.TypeFor[Broker]()
		state   = reflect.TypeFor[kafka.LeaderAndISR]()
		row     = reflect.TypeFor[events.AlterPartitionRow]()
	)
	for field := range term.Fields() { // the parts of the term only refer to each other
		f.setRule(asIs, term, field.Name)
	}
	// These only shape the log and the list of problems.
	f.setRule(leftOut, term, "damage", "failures", "explain")
	f.setRule(leftOut, structAt(term, "lostDisks"), "reported")
	// No action changes these, or the topic and its id.
	f.setRule(leftOut, term, "machineConfig", "topicWatches", "configs", "features")
	f.setRule(leftOut, reflect.TypeFor[kafka.Broker](), "Endpoints", "Features", "Rack")
	f.setRule(leftOut, broker, "absentFrom")
	// These repeat what is written elsewhere.
	f.setRule(leftOut, term, "timers")
	f.setRule(leftOut, context, "sorted", "byID", "sortedMissing", "EpochVersion")
	f.setRule(leftOut, reflect.TypeFor[statemachine.Topic](), "ZKVersion")
	f.setRule(leftOut, broker, "Session")
	f.setRule(leftOut, reflect.TypeFor[control.LeaderAndISRRequest](), "LiveLeaders")
	// Brokers use little of their metadata. See writeBroker and writeLink.
	f.setRule(leftOut, broker, "Metadata", "Live")
	f.setRule(leftOut, reflect.TypeFor[control.UpdateMetadataRequest](), "Metadata")
	// These are not the state of the search's model.
	f.setRule(leftOut, reflect.TypeFor[searchWorld](), "World", "mode", "findings")
	f.setRule(leftOut, reflect.TypeFor[searchWitnesses](), "world")
	f.setRule(leftOut, reflect.TypeFor[searchDisks](), "world")

	for _, t := range []reflect.Type{state, hosted, row} {
		f.setRule(sinceLeaderEpoch, t, "LeaderEpoch")
		f.setRule(sinceZKVersion, t, "ZKVersion")
	}
	f.setRule(sinceLeaderEpoch, reflect.TypeFor[control.StopPartition](), "LeaderEpoch")
	f.setRule(sinceLeaderEpoch, structAt(term, "ledger", "topics", "leaving"), "leaderEpoch")
	f.setRule(sinceLeaderEpoch, structAt(term, "ledger", "Owed", "notes", "replicas"), "leaderEpoch")
	for _, t := range []reflect.Type{reflect.TypeFor[kafka.Leadership](), reflect.TypeFor[control.Header](), hosted, broker} {
		f.setRule(sinceControllerEpoch, t, "ControllerEpoch")
	}
	f.setRule(sinceControllerEpoch, context, "Epoch")
	return f
}

func (f *fingerprinter) setRule(rule fieldRule, t reflect.Type, names ...string) {
	for _, name := range names {
		f.rulesOf(t)[mustFindField(t, name).Index[0]] = rule
	}
}

func (f *fingerprinter) rulesOf(t reflect.Type) []fieldRule {
	rules, ok := f.rules[t]
	if !ok {
		rules = make([]fieldRule, t.NumField())
		for i := range rules {
			if isReference("", t.Field(i).Type) {
				rules[i] = leftOut
			}
		}
		f.rules[t] = rules
	}
	return rules
}

// mustFindField returns a field of the struct itself, not of one that it embeds.
func mustFindField(t reflect.Type, name string) reflect.StructField {
	field, ok := t.FieldByName(name)
	if !ok || len(field.Index) != 1 {
		panic(fmt.Sprintf("%s has no field %q any more; update the search's fingerprint", t, name))
	}
	return field
}

// structAt returns the struct type at the end of a path of fields. It looks through maps, slices and pointers.
func structAt(t reflect.Type, path ...string) reflect.Type {
	for _, name := range path {
		t = mustFindField(t, name).Type
		for t.Kind() != reflect.Struct {
			t = t.Elem()
		}
	}
	return t
}

// privateField returns a field of the struct that pointer points to.
func privateField(pointer any, name string) reflect.Value {
	v := reflect.ValueOf(pointer).Elem()
	return v.FieldByIndex(mustFindField(v.Type(), name).Index)
}

func (f *fingerprinter) of(w *searchWorld) fingerprint {
	f.out = f.out[:0]
	f.writeWorld(w)
	return sha256.Sum256(f.out)
}

func (f *fingerprinter) writeWorld(w *searchWorld) {
	f.leadership, f.epoch = w.leadership(), w.check.epoch
	f.zxids = append(f.zxids[:0], 0) // 0 means "none", so it keeps its number
	f.partitions = f.partitions[:0]

	f.write(w)
	f.write(w.leadership())
	f.write(w.assignment())
	f.writeBool(w.exists(zkpaths.ReassignPartitions))

	c := w.candidate()
	f.writeValue(privateField(c.Controller(), "term"))
	queue, head := privateField(c.Queue, "items"), privateField(c.Queue, "head")
	f.writeValue(queue.Slice(int(head.Int()), queue.Len()))
	for _, id := range searchBrokers {
		f.writeBroker(w, id)
		f.writeLink(c.Links[id])
	}
	for _, t := range w.timers {
		if !t.done {
			f.writeString(t.ev.Name())
		}
	}
}

func (f *fingerprinter) writeBroker(w *searchWorld, id kafka.BrokerID) {
	b := w.Brokers[id]
	switch {
	case w.up(id):
		f.writeString("up")
		f.write(b)
		f.write(ids(b.Live))
		f.writeBool(b.Metadata[searchPartition] != nil)
		history := w.check.replica(id, searchPartition)
		fetcherStopped := history.stopped != nil && history.stopped == b.Hosted[searchPartition] && history.stoppedIn == w.hostedEpoch(id)
		f.writeBool(fetcherStopped)
	case w.deadButRegistered(id):
		f.writeString("dead")
		f.writeZxid(b.Epoch)
	default:
		f.writeString("gone")
	}
}

func (f *fingerprinter) writeLink(link *Link) {
	f.write(link)
	if link == nil {
		return
	}
	for _, request := range link.Queue {
		if update, ok := request.(*control.UpdateMetadataRequest); ok {
			f.writeBool(len(update.Partitions) > 0)
			f.write(update.LiveBrokers)
		}
	}
}

func (f *fingerprinter) write(value any) { f.writeValue(reflect.ValueOf(value)) }

func (f *fingerprinter) writeValue(v reflect.Value) {
	switch v.Kind() {
	case reflect.Bool:
		f.writeBool(v.Bool())
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32:
		f.writeInt(v.Int())
	case reflect.Int64:
		f.writeZxid(v.Int())
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		f.writeInt(int64(v.Uint()))
	case reflect.String:
		f.writeString(v.String())
	case reflect.Pointer:
		f.writeBool(v.IsNil())
		if !v.IsNil() && !f.repeatsPartition(v) {
			f.writeValue(v.Elem())
		}
	case reflect.Interface:
		f.writeBool(v.IsNil())
		if !v.IsNil() {
			f.writeString(v.Elem().Type().String())
			f.writeValue(v.Elem())
		}
	case reflect.Slice, reflect.Array:
		f.writeList(v)
	case reflect.Map:
		f.writeMap(v)
	case reflect.Struct:
		f.writeStruct(v)
	case reflect.Func, reflect.Chan: // they cannot be read
	default:
		panic(fmt.Sprintf("the search's fingerprint cannot read a %s", v.Type()))
	}
}

// repeatsPartition reports whether a pointer is to a partition that has been written before, and remembers it if not.
func (f *fingerprinter) repeatsPartition(pointer reflect.Value) bool {
	if pointer.Type() != reflect.TypeFor[*statemachine.Partition]() {
		return false
	}
	if slices.Contains(f.partitions, pointer.Pointer()) {
		return true
	}
	f.partitions = append(f.partitions, pointer.Pointer())
	return false
}

func (f *fingerprinter) writeList(v reflect.Value) {
	if v.Type().Elem() == reflect.TypeFor[byte]() {
		return // a topic id, or the data of a znode
	}
	f.writeInt(int64(v.Len()))
	for i := range v.Len() {
		f.writeValue(v.Index(i))
	}
}

// writeMap writes the entries in the order of their keys, so that zxids are always numbered alike.
func (f *fingerprinter) writeMap(v reflect.Value) {
	f.writeInt(int64(v.Len()))
	if v.Len() == 0 {
		return
	}
	type entry struct {
		key   []byte
		value reflect.Value
	}
	entries, start := make([]entry, 0, v.Len()), len(f.out)
	for iter := v.MapRange(); iter.Next(); {
		f.writeValue(iter.Key())
		entries = append(entries, entry{bytes.Clone(f.out[start:]), iter.Value()})
		f.out = f.out[:start]
	}
	slices.SortFunc(entries, func(a, b entry) int { return bytes.Compare(a.key, b.key) })
	for _, e := range entries {
		f.out = append(f.out, e.key...)
		f.writeValue(e.value)
	}
}

func (f *fingerprinter) writeStruct(v reflect.Value) {
	if v.Type() == reflect.TypeFor[time.Time]() {
		return
	}
	for i, rule := range f.rulesOf(v.Type()) {
		switch rule {
		case asIs:
			f.writeValue(v.Field(i))
		case sinceLeaderEpoch:
			f.writeAge(v.Field(i).Int(), int64(f.leadership.LeaderEpoch))
		case sinceZKVersion:
			f.writeAge(v.Field(i).Int(), int64(f.leadership.ZKVersion))
		case sinceControllerEpoch:
			f.writeAge(v.Field(i).Int(), f.epoch)
		}
	}
}

// writeAge writes how far an epoch or version is behind the current one. Negative ones have special meanings.
func (f *fingerprinter) writeAge(value, current int64) {
	f.writeBool(value < 0)
	if value < 0 {
		f.writeInt(value)
	} else {
		f.writeInt(min(current-value, oldestAge))
	}
}

func (f *fingerprinter) writeZxid(zxid int64) {
	if !slices.Contains(f.zxids, zxid) {
		f.zxids = append(f.zxids, zxid)
	}
	f.writeInt(int64(slices.Index(f.zxids, zxid)))
}

func (f *fingerprinter) writeInt(n int64) { f.out = binary.AppendVarint(f.out, n) }

func (f *fingerprinter) writeBool(b bool) {
	if b {
		f.writeInt(1)
	} else {
		f.writeInt(0)
	}
}

func (f *fingerprinter) writeString(s string) {
	f.writeInt(int64(len(s)))
	f.out = append(f.out, s...)
}
