package actions

import (
	"slices"
	"sync"
	"time"

	"github.com/zkcontroller/zkcontroller/isrnotify"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Axis is how a leader has batched its announcements in one step, as that broker reported it.
// All times count from the beginning of the step.
type Axis struct {
	Broker        kafka.BrokerID
	Times         isrnotify.Options
	QuietSince    time.Duration   // when the maximum delay last began before this step's announcements
	Changes       []time.Duration // the first is negative if it was still waiting when the step began
	Checks        []time.Duration
	Announcements []Announcement
	End           time.Duration // of the latest report
}

// Announcement is one write to /isr_change_notification.
type Announcement struct {
	At      time.Duration
	Changes int
	By      isrnotify.Rule
}

// Axis returns the time axis of the current step so far, or false if the story has none.
func (p Progress) Axis() (Axis, bool) {
	if p.batches == nil {
		return Axis{}, false
	}
	return p.batches.axis(), true
}

// batchRecorder turns a broker's reports into an Axis. That stands still between two steps, so the reader can study it.
type batchRecorder struct {
	grown func()

	mu        sync.Mutex
	step      Axis
	began     time.Time // zero between steps
	announced time.Time // the latest announcement, or the first check, with which the maximum delay begins
	changed   time.Time // the latest change that waits, or zero
}

func (r *batchRecorder) axis() Axis {
	r.mu.Lock()
	defer r.mu.Unlock()
	a := r.step
	a.Changes, a.Checks, a.Announcements = slices.Clone(a.Changes), slices.Clone(a.Checks), slices.Clone(a.Announcements)
	return a
}

func (r *batchRecorder) beginStep(now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.began, r.step = now, Axis{Broker: r.step.Broker, Times: r.step.Times}
	if !r.announced.IsZero() {
		r.step.QuietSince = r.announced.Sub(now)
	}
	if !r.changed.IsZero() {
		r.step.Changes = []time.Duration{r.changed.Sub(now)}
	}
}

func (r *batchRecorder) endStep() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.began = time.Time{}
}

// note always calls keep. During a step it also calls draw, with the time on the axis.
func (r *batchRecorder) note(at time.Time, keep func(), draw func(time.Duration)) {
	r.mu.Lock()
	keep()
	inStep := !r.began.IsZero()
	if inStep {
		r.step.End = max(r.step.End, at.Sub(r.began))
		draw(r.step.End)
	}
	r.mu.Unlock()
	if inStep {
		r.grown()
	}
}

func (r *batchRecorder) Changed(at time.Time) {
	r.note(at, func() { r.changed = at }, func(t time.Duration) { r.step.Changes = append(r.step.Changes, t) })
}

func (r *batchRecorder) Checked(at time.Time) {
	r.note(at, func() {
		if r.announced.IsZero() {
			r.announced, r.step.QuietSince = at, at.Sub(r.began)
		}
	}, func(t time.Duration) { r.step.Checks = append(r.step.Checks, t) })
}

func (r *batchRecorder) Announced(at time.Time, changes int, by isrnotify.Rule) {
	r.note(at, func() { r.announced, r.changed = at, time.Time{} }, func(t time.Duration) {
		r.step.Announcements = append(r.step.Announcements, Announcement{t, changes, by})
	})
}
