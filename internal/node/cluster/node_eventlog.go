package cluster

import (
	"fmt"
	"math/rand/v2"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/base/private"
	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/rules/isrreport"
)

// recordFile records every event as JSON lines (docs/reference/timeline.md).
type recordFile struct {
	file *eventlog.Writer // nil: nothing is recorded
	run  string           // distinguishes this run's lines from those of other writers
}

// openRecorder appends to a file; "" records nothing.
func openRecorder(path string, maxSize int64, log logrus.FieldLogger) (*recordFile, error) {
	if path == "" {
		return &recordFile{}, nil
	}
	run := newRunID()
	file, err := eventlog.OpenWriter(path, maxSize, run, log)
	if err != nil {
		return nil, misconfigured(fmt.Errorf("--event-log: %w", err))
	}
	return &recordFile{file: file, run: run}, nil
}

func newRunID() string { return fmt.Sprintf("%012x", rand.Uint64()>>16) }

// newController is controller.New for a controller whose events go to the file and to decisions. Both are optional.
func (r *recordFile) newController(o controller.Options, store controller.Store, ch controller.Channels, timers controller.Timers,
	queue *controller.Queue, decisions *timeline.Observer, log logrus.FieldLogger) *controller.Controller {
	if r.file == nil && decisions == nil {
		return controller.New(o, store, ch, timers, queue, log)
	}
	if decisions != nil {
		private.Open(&o.Private).Transitions = decisions
	}
	ports := &causingPorts{Channels: ch, timers: timers, queue: queue, seq: 1}
	front := &private.Open(&o.Private).Front
	front.Queue, front.Wrapper = queue, ports
	c := controller.New(o, store, ports, ports, ports, log)
	c.AddDecisionObserver(ports)
	if decisions != nil {
		c.AddDecisionObserver(withCauses{decisions})
	}
	if r.file == nil {
		return c
	}
	r.file.SetHeader(eventlog.NewHeader(r.run, o))
	eventlog.Capture(c, r.run, eventlog.PlainRows, func(e *eventlog.Event) {
		if e.Cause == nil {
			e.Cause = processCause(e.Event)
		}
		r.file.PutEvent(e)
	})
	return c
}

func (r *recordFile) close() {
	if r.file != nil {
		r.file.Close(closeTimeout)
	}
}

// ISRProposalEnded is called by the broker's loop. It adds a line to the event log and the ring, as far as the process
// has them.
func (e *brokerNode) ISRProposalEnded(end isrreport.End) {
	change := eventlog.ISRChange{Time: end.Time, Broker: e.node.ID(), Topic: end.Partition.Topic, Partition: end.Partition.Partition,
		From: end.From, To: end.To, Cause: end.Cause, Proposal: new(end.Proposal)}
	if e.notes.file != nil {
		e.notes.file.PutISRChange(change)
	}
	if e.notes.ring != nil {
		e.notes.ring.ISRChanged(change)
	}
	e.narrateStuckProposal(end)
}

// Recorder records a controller that runs outside this package, such as that of a rehearsal.
type Recorder struct{ file *recordFile }

// OpenRecorder appends to the file at path, and logs failures to write it.
func OpenRecorder(path string, log logrus.FieldLogger) (Recorder, error) {
	file, err := openRecorder(path, 0, log)
	return Recorder{file}, err
}

// NewController is controller.New for a controller whose events are recorded.
func (r Recorder) NewController(o controller.Options, store controller.Store, ch controller.Channels, timers controller.Timers,
	queue *controller.Queue, log logrus.FieldLogger) *controller.Controller {
	return r.file.newController(o, store, ch, timers, queue, nil, log)
}

// Close writes the remaining events and closes the file.
func (r Recorder) Close() { r.file.close() }
