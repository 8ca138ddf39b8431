package timeline

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// converter turns the entries of record files into events. It remembers what later entries only imply.
type converter struct {
	ids       map[string]kafka.BrokerID // of controllers, by run
	protocols map[string]string         // likewise
	active    map[string]bool           // after the latest event of each run
	roster    Roster
	topics    topicZnodes
	states    map[kafka.TopicPartition]State
	replicas  map[kafka.TopicPartition][]kafka.BrokerID // only for form 1
	oldRuns   int                                       // runs of form 1 so far
	oldSeq    uint64
}

func newConverter() *converter {
	return &converter{ids: map[string]kafka.BrokerID{}, protocols: map[string]string{}, active: map[string]bool{}, topics: topicZnodes{},
		states: map[kafka.TopicPartition]State{}, replicas: map[kafka.TopicPartition][]kafka.BrokerID{}}
}

func (c *converter) convert(file string, entry *eventlog.Entry, to Sink) {
	switch {
	case entry.Header != nil:
		c.ids[entry.Run] = entry.Header.Options.ID
		// A header is repeated after a rotation, and lacks what the controller has adopted since its start.
		c.protocols[entry.Run] = cmp.Or(c.protocols[entry.Run], entry.Header.Options.Version)
	case entry.ISR != nil:
		to.Add(isrEvent(entry.ISR, FromRecord))
	case entry.Announcement != nil:
		to.Add(announcementEvent(entry.Announcement, FromRecord))
	case entry.Note != nil:
		if isNote(entry.Note.Event) { // a later release may have more kinds
			to.Add(noteEvent(entry.Note, FromRecord))
		}
	case entry.Event != nil:
		to.Add(c.event(entry.Event))
	default:
		c.roster.brokers = nil
		to.Warn(fmt.Sprintf("%s:%d: %s", file, entry.Line, cmp.Or(entry.Warning, "a gap of "+humanize.Counted(entry.Gap, "event"))))
	}
}

func (c *converter) event(rec *eventlog.Event) Event {
	e := eventOf(&rec.Record, FromRecord, rec.Run, unknown)
	if rec.Run == "" {
		e.Source, e.Run = FromForm1, c.oldRun(rec)
	}
	c.adoptProtocol(e.Run, rec)
	if id, ok := c.ids[e.Run]; ok {
		e.Controller, e.Protocol = id, c.protocols[e.Run]
	}
	c.addChanges(&e, rec)
	addReads(&e, rec.Reads)
	addWrites(&e, rec.Writes, rec.Calls)
	e.ReplicaChanges = c.topics.changesOf(rec)
	e.Resigned, c.active[e.Run] = c.active[e.Run] && !rec.Active, rec.Active
	if rec.Txn != nil {
		e.addTransaction(rec.Txn)
		return e
	}
	if listsBrokers(&rec.Record, c.roster.epoch) {
		if brokers := listedBrokers(rec.Reads); brokers != nil {
			c.roster.update(&e, brokers)
		}
	}
	e.addTransitions(rec)
	addAbout(&e, rec.About)
	c.roster.noteShutdown(&e, &rec.Record, e.Brokers)
	e.addCause()
	return e
}

// adoptProtocol takes the protocol version from a Clearance as the controller did: only between terms.
func (c *converter) adoptProtocol(run string, rec *eventlog.Event) {
	var clearance controller.Clearance
	if rec.Event != clearance.Name() {
		return
	}
	about, err := json.Marshal(rec.About)
	if err != nil || json.Unmarshal(about, &clearance) != nil || clearance.Version == (kafka.ProtocolVersion{}) {
		return
	}
	if clearance.Refused || !c.active[run] {
		c.protocols[run] = clearance.Version.String()
	}
}

func (c *converter) addChanges(e *Event, rec *eventlog.Event) {
	var written []Change
	for i := range rec.Decisions {
		written = append(written, changeOf(&rec.Decisions[i]))
	}
	read := readStates(rec.Reads)
	if e.Source == FromForm1 {
		written = c.oldChanges(rec, read)
	}
	first := map[kafka.TopicPartition]int32{} // the first version that the event wrote
	for _, w := range slices.Backward(written) {
		first[w.Name()] = w.To.Version
	}
	for _, r := range read {
		if version, ok := first[r.Name()]; ok && r.To.Version >= version-1 {
			continue // the event's own changes show it
		}
		if known, ok := c.states[r.Name()]; !ok || known.Version != r.To.Version || known.Leader != r.To.Leader {
			e.Changes, c.states[r.Name()] = append(e.Changes, r), r.To
		}
	}
	for _, w := range written {
		c.states[w.Name()] = w.To
	}
	e.Changes = append(e.Changes, written...)
}

func readStates(reads []record.RecordedRead) (seen []Change) {
	for _, r := range reads {
		if change, ok := seenState(r.Path, r.Data, r.Version); ok {
			seen = append(seen, change)
		}
	}
	return seen
}

// seenState decodes a znode, and reports whether it is a valid partition state.
func seenState(path string, data *string, version int32) (Change, bool) {
	tp, ok := zkpaths.ParsePartitionStatePath(path)
	if !ok || data == nil {
		return Change{}, false
	}
	l, err := zkpaths.DecodePartitionState(tp, []byte(*data), version)
	return Change{Topic: tp.Topic, Partition: tp.Partition, To: stateOf(l), Cause: Seen}, err == nil
}

// isListed reports whether a write succeeded, and is not below a topic. Changes or the topic's deletion stand for those.
func isListed(w record.RecordedWrite) bool {
	return w.Code == zkpaths.OK.String() && w.Op != "check" && !belowTopic(w.Path)
}

func addWrites(e *Event, writes []record.RecordedWrite, calls []eventlog.Call) {
	add := func(rows []record.RecordedWrite, order int) {
		for _, w := range rows {
			if isListed(w) {
				e.Writes = withWrite(e.Writes, Write{w.Op, w.Path, w.Version, payload(w.Data), order})
			}
		}
	}
	for _, call := range calls {
		if call.Op != "read" {
			n := max(0, min(call.Rows, len(writes)))
			add(writes[:n], call.Order)
			writes = writes[n:]
		}
	}
	add(writes, 0) // form 1 has no calls
}

func payload(data *string) []byte {
	if data == nil {
		return nil
	}
	return []byte(*data)
}

func belowTopic(path string) bool {
	rest, inTopics := strings.CutPrefix(path, zkpaths.BrokerTopics+"/")
	return inTopics && strings.Contains(rest, "/")
}

func addReads(e *Event, reads []record.RecordedRead) {
	for _, r := range reads[:min(len(reads), listedReads)] {
		e.Reads = append(e.Reads, Read{r.Path, r.Op == "getChildren", r.Code == zkpaths.NoNode.String(), r.Version})
	}
	e.MoreReads = len(reads) - len(e.Reads)
	for _, r := range reads {
		if isKept(r.Path, len(e.Values)) {
			read, node := eventlog.ReadOf(r)
			e.Values = withValue(e.Values, read, &node)
		}
	}
}

// listedBrokers returns the brokers that an event found, or nil if it did not look.
func listedBrokers(reads []record.RecordedRead) (brokers map[kafka.BrokerID]int64) {
	for _, r := range reads {
		if r.Code != zkpaths.OK.String() {
			continue
		}
		if r.Path == zkpaths.BrokerIDs && r.Op == "getChildren" {
			brokers = map[kafka.BrokerID]int64{}
		} else if id, ok := zkpaths.ParseBrokerPath(r.Path); ok && brokers != nil {
			brokers[id] = r.Czxid
		}
	}
	return brokers
}

// addAbout adds the sender of a request or an answer, and the errors of an answer.
func addAbout(e *Event, about any) {
	fields, _ := about.(map[string]any)
	if id := brokerIn(fields["Broker"]); id != unknown {
		e.Brokers = append(e.Brokers, id)
	}
	if code, _ := fields["Error"].(float64); code != 0 {
		e.Error = join("; ", e.Error, kafka.ErrorCode(code).String())
	}
	if n, _ := fields["Failed"].(float64); n > 0 {
		e.Error = join("; ", e.Error, humanize.Counted(int(n), "partition")+" refused or already up to date")
	}
	errs, _ := fields["Errors"].(map[string]any)
	for _, partition := range slices.Sorted(maps.Keys(errs)) {
		// For a partition, STALE_CONTROLLER_EPOCH only means that the broker already has that leader epoch.
		if code, _ := errs[partition].(float64); code != 0 && kafka.ErrorCode(code) != kafka.StaleControllerEpoch {
			e.Failures = append(e.Failures, Failure{partition, kafka.ErrorCode(code).String()})
		}
	}
}
