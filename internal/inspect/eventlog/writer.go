package eventlog

import (
	"encoding/json"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/sirupsen/logrus"
)

// maxBacklog is how many bytes may wait for the disk before events are dropped.
const maxBacklog = 64 << 20

// Writer appends to an event log. It encodes and writes on its own goroutine,
// so that no event loop waits for the disk.
type Writer struct {
	out  io.WriteCloser
	run  string
	log  logrus.FieldLogger
	done chan struct{}

	mu      sync.Mutex
	wake    sync.Cond
	jobs    []writeJob
	backlog int // weight of jobs
	closed  bool

	// Owned by the goroutine.
	torn    bool // the file ends in the middle of a line
	lost    int  // events that no gap line has reported yet
	failing bool
	header  *Header // the first line of this run in every file; nil for brokers
	headed  bool    // the current file has it
}

// writeJob is one waiting event.
type writeJob struct {
	encode  func(emit func(line []byte) error) error
	weight  int
	dropped int // events that found no room after this one
}

// OpenWriter appends the lines of a run to the file at path. If maxSize is positive, the file is
// renamed to FILE.1 at that size and begun anew. Later failures are logged.
func OpenWriter(path string, maxSize int64, run string, log logrus.FieldLogger) (*Writer, error) {
	f, err := openRotating(path, maxSize)
	if err != nil {
		return nil, err
	}
	return newWriter(f, endsMidLine(f.File), run, log.WithField("path", path)), nil
}

func newWriter(out io.WriteCloser, torn bool, run string, log logrus.FieldLogger) *Writer {
	w := &Writer{out: out, torn: torn, run: run, log: log, done: make(chan struct{})}
	w.wake.L = &w.mu
	go w.drain()
	return w
}

// SetHeader sets the header, which is written with the first event. Call it before PutEvent.
func (w *Writer) SetHeader(h Header) { w.header = &h }

// PutEvent queues an event of a controller. If the disk is too far behind, the event is dropped and
// counted in a gap line.
func (w *Writer) PutEvent(e *Event) { w.put(e.Weight(), e.Encode) }

// PutISRChange is like PutEvent for a change that a leader made or proposed. It sets c.Event and c.Run.
func (w *Writer) PutISRChange(c ISRChange) {
	c.Event, c.Run = c.Kind(), w.run
	w.putLine(c)
}

// PutAnnouncement is like PutEvent for a leader's announcement. It sets a.Event and a.Run.
func (w *Writer) PutAnnouncement(a Announcement) {
	a.Event, a.Run = AnnouncementEvent, w.run
	w.putLine(a)
}

func (w *Writer) putLine(v any) {
	line, err := json.Marshal(v)
	w.put(2*len(line), func(emit func([]byte) error) error {
		if err != nil {
			return err
		}
		return emit(line)
	})
}

// put queues an event that holds about weight bytes, or drops it. It never blocks.
func (w *Writer) put(weight int, encode func(emit func([]byte) error) error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case w.closed:
	case w.backlog >= maxBacklog:
		w.jobs[len(w.jobs)-1].dropped++
	default:
		w.jobs = append(w.jobs, writeJob{encode: encode, weight: weight})
		w.backlog += weight
		w.wake.Signal()
	}
}

func (w *Writer) next() (job writeJob, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for len(w.jobs) == 0 {
		if w.closed {
			return job, false
		}
		w.wake.Wait()
	}
	job, w.jobs[0] = w.jobs[0], writeJob{}
	w.jobs = w.jobs[1:]
	w.backlog -= job.weight
	return job, true
}

func (w *Writer) drain() {
	defer close(w.done)
	for job, ok := w.next(); ok; job, ok = w.next() {
		err := w.prepare()
		if err == nil {
			w.reportGap()
			err = job.encode(w.writeLine)
		}
		if err != nil {
			w.lost++
			if !w.failing {
				w.log.WithError(err).Error("events are dropped until the event log can be written again; check its disk")
			}
		}
		w.failing = err != nil
		w.lost += job.dropped
		if !w.failing {
			w.reportGap()
		}
	}
	w.reportGap()
	if err := w.out.Close(); err != nil {
		w.log.WithError(err).Error("the last events may be missing from the event log")
	}
}

// prepare begins a new file if that is due, and writes the header if the file lacks it.
func (w *Writer) prepare() error {
	if f, ok := w.out.(*rotatingFile); ok {
		fresh, err := f.rotate()
		if fresh {
			w.torn, w.headed = false, false
		}
		if err != nil {
			return err
		}
	}
	if w.headed || w.header == nil {
		return nil
	}
	line, err := json.Marshal(w.header)
	if err == nil {
		err = w.writeLine(line)
	}
	w.headed = err == nil
	return err
}

func (w *Writer) reportGap() {
	if w.lost > 0 && w.writeLine(fmt.Appendf(nil, `{"gap":%d,"run":%q}`, w.lost, w.run)) == nil {
		w.lost = 0
	}
}

// writeLine uses a single write, so that the lines of several processes do not mix.
func (w *Writer) writeLine(line []byte) error {
	if w.torn {
		line = append([]byte{'\n'}, line...)
	}
	line = append(line, '\n')
	n, err := w.out.Write(line)
	if n > 0 {
		w.torn = line[n-1] != '\n'
	}
	return err
}

// Close waits for the backlog, but at most for timeout: a hanging disk must not keep the process from ending.
func (w *Writer) Close(timeout time.Duration) {
	w.mu.Lock()
	w.closed = true
	w.mu.Unlock()
	w.wake.Signal()
	select {
	case <-w.done:
	case <-time.After(timeout):
		w.log.Error("the last events may be missing from the event log: the disk is too slow")
	}
}
