package record

import (
	"math"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/outcome"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/cause"
	"github.com/zkcontroller/zkcontroller/internal/rules/diskcheck"
	"github.com/zkcontroller/zkcontroller/internal/rules/transition"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Recorder fills a Record while an event runs. Without a sink or observers it collects nothing.
type Recorder struct {
	state         *statemachine.Context
	stopwatch     func() time.Time
	sink          func(Record)
	tap           Tap
	observers     []Observer           // including tap
	reassignments ReassignmentObserver // may be nil
	seq           uint64
	now           Record
	limit         int
	notable       int // elections and failures in now
	order         int // of the latest row of now; see NextOrder
	unrecorded    int // how many partitions a request may have to be listed without a sink or a tap
}

// Observer is controller.DecisionObserver.
type Observer interface {
	Decided(Decision)
	Handled(Record)
}

// Tap is what a Recorder calls of controller.Tap.
type Tap interface {
	Begin(batch []events.Event)
	Sent(control.Request)
}

// New returns a Recorder. For a timeline, it always names the partitions of small requests.
func New(state *statemachine.Context, stopwatch func() time.Time, reassignments ReassignmentObserver, timeline bool) *Recorder {
	r := &Recorder{state: state, stopwatch: stopwatch, limit: math.MaxInt, reassignments: reassignments}
	if timeline {
		r.unrecorded = smallRequest
	}
	return r
}

func (r *Recorder) SetSink(sink func(Record)) { r.sink = sink }
func (r *Recorder) SetLimit(rows int)         { r.limit = rows }
func (r *Recorder) SetTap(t Tap)              { r.tap = t }
func (r *Recorder) AddObserver(o Observer)    { r.observers = append(r.observers, o) }

// smallRequest is the most partitions that the timeline of an admin port names of a request.
const smallRequest = 16

// on reports whether the Record is to have details.
func (r *Recorder) on() bool { return r.sink != nil || r.tap != nil }

// Observed reports whether anybody receives the Record.
func (r *Recorder) Observed() bool { return r.sink != nil || len(r.observers) > 0 }

// Begin starts a record, and strips the events in batch of their causes.
func (r *Recorder) Begin(batch []events.Event, start time.Time, waited time.Duration) {
	r.seq++
	r.order = 0
	for i := range batch {
		ev, why := cause.Unwrap(batch[i])
		if why != nil {
			batch[i] = ev
		}
		if !r.Observed() {
			continue
		}
		var about any
		_, stops := ev.(events.ControlledShutdown) // observers must know who asks
		needsDetails := r.on() || stops
		if d, ok := ev.(events.Detailed); ok && needsDetails {
			about = d.Details()
		}
		if i == 0 {
			r.now = Record{Seq: r.seq, Time: start, Waited: waited.Microseconds(), Event: ev.Name(), Cause: why, About: about}
		} else {
			r.now.Together = append(r.now.Together, RecordedEvent{Cause: why, About: about})
		}
	}
	if r.tap != nil {
		r.tap.Begin(batch)
	}
}

// End hands the record, with the event's problems, to those who receive it.
func (r *Recorder) End(active bool, problems []problem.Problem, omittedProblems int, err error) {
	if !r.Observed() {
		return
	}
	r.now.Micros = r.stopwatch().Sub(r.now.Time).Microseconds()
	r.now.Problems, r.now.OmittedProblems = problems, omittedProblems
	r.now.Active, r.now.Epoch = active, r.state.Epoch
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

// Result records how the handler of a watch has ended.
func (r *Recorder) Result(result outcome.Result) { r.now.Result = &result }

// AnyRequest reports whether the event has sent a request.
func (r *Recorder) AnyRequest() bool { return len(r.now.Requests) > 0 }

// NoBrokerAnswered records that the event waits for a witness, so that a replay waits too.
func (r *Recorder) NoBrokerAnswered() { r.now.NoBrokerAnswered = true }

// AbsentBrokersAnswered records, for a replay, that unregistered members of ISRs still run.
func (r *Recorder) AbsentBrokersAnswered() { r.now.AbsentBrokersAnswered = true }

// DiskAnswer records, for a replay, what a broker has said about its disks.
func (r *Recorder) DiskAnswer(a diskcheck.DiskAnswer) {
	if r.Observed() {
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

// Reads records answered reads.
func (r *Recorder) Reads(reads []zkpaths.Read, nodes []zkpaths.Node) {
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

// Writes records writes with their outcomes.
func (r *Recorder) Writes(writes []zkpaths.Write, out []zkpaths.Outcome) {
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
func (r *Recorder) admitRoutine() bool {
	if len(r.now.Transitions) < r.limit {
		return true
	}
	r.now.OmittedTransitions++
	return false
}

// admitNotable is admitRoutine for elections and failures.
func (r *Recorder) admitNotable() bool {
	r.notable++
	if r.notable <= r.limit {
		return true
	}
	r.now.OmittedTransitions++
	return false
}

// SkipsRoutine reports whether the next routine transition needs no row. If so, it has been counted.
func (r *Recorder) SkipsRoutine() bool { return !r.on() || !r.admitRoutine() }

// Routine records a transition without an election.
func (r *Recorder) Routine(s transition.Step) {
	if r.SkipsRoutine() {
		return
	}
	who := s.Name().String()
	if s.OfReplica() {
		who = kafka.PartitionReplica{TopicPartition: s.Name(), Broker: s.Broker}.String()
	}
	r.now.Transitions = append(r.now.Transitions, Transition{Who: who, From: s.From, To: s.To, Cause: s.Cause, Order: s.Order})
}

// Failure records a transition that has failed.
func (r *Recorder) Failure(f statemachine.Failure) {
	if !r.on() || !r.admitNotable() {
		return
	}
	who := f.Partition.String()
	if f.Broker != kafka.NoLeader {
		who = kafka.PartitionReplica{TopicPartition: f.Partition, Broker: f.Broker}.String()
	}
	r.now.Transitions = append(r.now.Transitions, Transition{Who: who, From: f.From, To: f.To, Error: f.Err.Error()})
}

// Request records a control request as it is queued.
func (r *Recorder) Request(a control.Addressed) {
	if !r.Observed() {
		return
	}
	if r.tap != nil {
		r.tap.Sent(a.Request)
	}
	rec := RecordedRequest{Kind: a.Request.Kind().String(), To: int32(a.To), Order: r.NextOrder()}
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

// An event's transitions, decisions, writes and requests are recorded in separate lists. One counter numbers them all,
// so that a reader can put them back into the order in which they happened.

// NextOrder returns the number of the event's next row, from 1.
func (r *Recorder) NextOrder() int {
	r.order++
	return r.order
}

// BeginWrites numbers a call that writes to ZooKeeper.
func (r *Recorder) BeginWrites() {
	if r.Observed() {
		r.now.WriteOrder = append(r.now.WriteOrder, r.NextOrder())
	}
}
