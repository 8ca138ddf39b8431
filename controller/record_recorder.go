package controller

import (
	"math"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/control"
	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/cause"
	"github.com/zkcontroller/zkcontroller/internal/rules/decide"
	"github.com/zkcontroller/zkcontroller/internal/rules/transition"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// recorder fills a Record while an event runs. Without a sink or observers it collects nothing.
type recorder struct {
	c             *Controller
	sink          func(Record)
	tap           Tap
	observers     []DecisionObserver   // including tap
	reassignments reassignmentObserver // may be nil
	seq           uint64
	now           Record
	limit         int
	notable       int // elections and failures in now
	order         int // of the latest row of now; see nextOrder
	unrecorded    int // how many partitions a request may have to be listed without a sink or a tap
	old           oldRevisions
}

// oldRevisions makes the controller behave as an earlier release did, so that its event logs replay. Add no mode.
type oldRevisions struct {
	first         bool // privateOptions.Revision1
	noCorrections bool // privateOptions.NoCorrections
}

// replaysRevision1 means that large topics and moves share no writes, and that moves wait for no old leader.
func (r *recorder) replaysRevision1() bool { return r.old.first }

// replaysWithoutCorrections means that a corrected znode is not read again.
func (r *recorder) replaysWithoutCorrections() bool { return r.old.noCorrections }

// smallRequest is the most partitions that the timeline of an admin port names of a request.
const smallRequest = 16

func newRecorder(c *Controller, o *privateOptions) *recorder {
	r := &recorder{c: c, limit: math.MaxInt, reassignments: o.Reassignments, old: oldRevisions{o.Revision1, o.NoCorrections}}
	if o.Transitions != nil {
		r.unrecorded = smallRequest
	}
	return r
}

// SetRecorder passes each event's Record to sink, which must not block; nil disables recording. Call it before
// events are handled. The records have no Cause, because only the program's own wiring attaches that.
func (c *Controller) SetRecorder(sink func(Record)) { c.rec.sink = sink }

// SetRecordLimit bounds the cost of recording large events. Past this many rows,
// a Record only counts reads, routine transitions and each request's partitions.
// As many elections and failures are listed in addition. There is no limit by default.
// Call it before events are processed.
func (c *Controller) SetRecordLimit(rows int) { c.rec.limit = max(rows, 0) }

// on reports whether the Record is to have details.
func (r *recorder) on() bool { return r.sink != nil || r.tap != nil }

// observed reports whether anybody receives the Record.
func (r *recorder) observed() bool { return r.sink != nil || len(r.observers) > 0 }

// begin starts a record, and strips the events in batch of their causes.
func (r *recorder) begin(batch []events.Event, start time.Time) {
	r.seq++
	r.order = 0
	for i := range batch {
		ev, why := cause.Unwrap(batch[i])
		if why != nil {
			batch[i] = ev
		}
		if !r.observed() {
			continue
		}
		var about any
		_, stops := ev.(events.ControlledShutdown) // observers must know who asks
		if d, ok := ev.(events.Detailed); ok && (r.on() || stops) {
			about = d.Details()
		}
		if i == 0 {
			r.now = Record{Seq: r.seq, Time: start, Waited: r.c.stats.waiting.Microseconds(), Event: ev.Name(), Cause: why, About: about}
		} else {
			r.now.Together = append(r.now.Together, RecordedEvent{Cause: why, About: about})
		}
	}
	if r.tap != nil {
		r.tap.Begin(batch)
	}
}

// end hands the record, with the event's problems, to those who receive it.
func (r *recorder) end(problems []Problem, omittedProblems int, err error) {
	if !r.observed() {
		return
	}
	r.now.Micros = r.c.stopwatch().Sub(r.now.Time).Microseconds()
	r.now.Problems, r.now.OmittedProblems = problems, omittedProblems
	r.now.Active, r.now.Epoch = r.c.active, r.c.state.Epoch
	if err != nil {
		r.now.Error = err.Error()
	}
	if r.sink != nil {
		r.sink(r.now)
	}
	for _, o := range r.observers {
		o.Handled(r.now)
	}
	r.now, r.notable = Record{}, 0
}

func (r *recorder) result(result Result) { r.now.Result = &result }

func (r *recorder) anyRequest() bool { return len(r.now.Requests) > 0 }

func (r *recorder) noBrokerAnswered() { r.now.NoBrokerAnswered = true }

func (r *recorder) absentBrokersAnswered() { r.now.AbsentBrokersAnswered = true }

func (r *recorder) diskAnswer(a decide.DiskAnswer) {
	if r.observed() {
		r.now.DiskAnswers = append(r.now.DiskAnswers, a)
	}
}

var readNames = map[zkpaths.ReadOp]string{zkpaths.GetData: "getData", zkpaths.GetChildren: "getChildren", zkpaths.Exists: "exists"}

var writeNames = map[zkpaths.WriteOp]string{zkpaths.Create: "create", zkpaths.CreateEphemeral: "create-ephemeral",
	zkpaths.CreateSequential: "create-sequential", zkpaths.Set: "set", zkpaths.Delete: "delete", zkpaths.Check: "check"}

func text(data []byte) *string {
	if data == nil {
		return nil
	}
	s := string(data)
	return &s
}

func (r *recorder) reads(reads []zkpaths.Read, nodes []zkpaths.Node) {
	if r.sink == nil {
		return
	}
	listed := min(len(nodes), r.limit-len(r.now.Reads))
	r.now.OmittedReads += len(nodes) - listed
	for i, n := range nodes[:listed] {
		r.now.Reads = append(r.now.Reads, RecordedRead{Op: readNames[reads[i].Op], Path: reads[i].Path, Watch: reads[i].Watch,
			Code: n.Code.String(), Data: text(n.Data), Version: n.Stat.Version, Children: slices.Clone(n.Children)})
	}
}

func (r *recorder) writes(writes []zkpaths.Write, out []zkpaths.Outcome) {
	if r.sink == nil {
		return
	}
	r.now.Writes = slices.Grow(r.now.Writes, len(writes))
	for i, w := range writes {
		r.now.Writes = append(r.now.Writes, RecordedWrite{Op: writeNames[w.Op], Path: w.Path, Data: text(w.Data), Expect: w.Version,
			Code: out[i].Code.String(), Version: out[i].Version})
	}
}

// admitRoutine reports whether a transition without an election or a failure is
// to be listed, and counts it otherwise.
func (r *recorder) admitRoutine() bool {
	if len(r.now.Transitions) < r.limit {
		return true
	}
	r.now.OmittedTransitions++
	return false
}

// admitNotable is admitRoutine for elections and failures.
func (r *recorder) admitNotable() bool {
	r.notable++
	if r.notable <= r.limit {
		return true
	}
	r.now.OmittedTransitions++
	return false
}

// skipsRoutine reports whether the next routine transition needs no row. If so, it has been counted.
func (r *recorder) skipsRoutine() bool { return !r.on() || !r.admitRoutine() }

// routine records a transition without an election.
func (r *recorder) routine(s transition.Step) {
	if r.skipsRoutine() {
		return
	}
	who := s.Name().String()
	if s.OfReplica() {
		who = kafka.PartitionReplica{TopicPartition: s.Name(), Broker: s.Broker}.String()
	}
	r.now.Transitions = append(r.now.Transitions, Transition{Who: who, From: s.From, To: s.To, Cause: s.Cause, Order: s.Order})
}

// failure records a transition that has failed.
func (r *recorder) failure(f statemachine.Failure) {
	if !r.on() || !r.admitNotable() {
		return
	}
	who := f.Partition.String()
	if f.Broker != kafka.NoLeader {
		who = kafka.PartitionReplica{TopicPartition: f.Partition, Broker: f.Broker}.String()
	}
	r.now.Transitions = append(r.now.Transitions, Transition{Who: who, From: f.From, To: f.To, Error: f.Err.Error()})
}

func (r *recorder) request(a control.Addressed) {
	if !r.observed() {
		return
	}
	if r.tap != nil {
		r.tap.Sent(a.Request)
	}
	rec := RecordedRequest{Kind: a.Request.Kind().String(), To: int32(a.To), Order: r.nextOrder()}
	list := func(n int, partition func(int) kafka.TopicPartition) {
		if r.on() {
			rec.Omitted = max(0, n-r.limit)
		} else if n > r.unrecorded {
			rec.Omitted = n
		}
		rec.Partitions = slices.Grow(rec.Partitions, n-rec.Omitted)
		for i := range n - rec.Omitted {
			rec.Partitions = append(rec.Partitions, partition(i).String())
		}
	}
	switch q := a.Request.(type) {
	case *control.LeaderAndISRRequest:
		list(len(q.Partitions), func(i int) kafka.TopicPartition { return q.Partitions[i].TopicPartition })
	case *control.UpdateMetadataRequest:
		list(len(q.Partitions), func(i int) kafka.TopicPartition { return q.Partitions[i].TopicPartition })
	case *control.StopReplicaRequest:
		list(len(q.Partitions), func(i int) kafka.TopicPartition { return q.Partitions[i].TopicPartition })
		for i := range q.Partitions {
			if q.Partitions[i].Delete {
				rec.Deletes++
			}
		}
	}
	r.now.Requests = append(r.now.Requests, rec)
}
