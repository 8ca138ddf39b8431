// Package timers queues events later, like Kafka's KafkaScheduler, and stops them all when a term ends.
package timers

import (
	"time"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
)

// Scheduler has the running timers of a term.
type Scheduler struct {
	clock         Clock
	scheduled     timerSet
	retries       timerSet
	stopRoleTimer func()
}

// Clock is controller.Timers.
type Clock interface {
	After(d time.Duration, ev events.Event) (stop func())
}

// New returns a Scheduler in which no timer runs.
func New(clock Clock) *Scheduler {
	return &Scheduler{clock: clock, scheduled: timerSet{}, retries: timerSet{}, stopRoleTimer: func() {}}
}

// Schedule queues ev after d. Further calls do nothing until its handler has called Cancel.
func (t *Scheduler) Schedule(d time.Duration, ev events.Event) {
	if !t.Pending(ev) {
		t.scheduled[ev] = t.clock.After(d, ev)
	}
}

// Pending reports whether ev was scheduled, and not canceled since.
func (t *Scheduler) Pending(ev events.Event) bool { return t.scheduled[ev] != nil }

// Cancel undoes Schedule.
func (t *Scheduler) Cancel(ev events.Event) { t.scheduled.cancel(ev) }

// RetryDelay is the pause after a failure.
const RetryDelay = time.Second

// RetryLater queues ev again after RetryDelay, replacing an earlier retry.
func (t *Scheduler) RetryLater(ev events.Retryable) {
	t.retries.cancel(ev)
	t.retries[ev] = t.clock.After(RetryDelay, ev)
}

// CancelRetry undoes RetryLater.
func (t *Scheduler) CancelRetry(ev events.Retryable) { t.retries.cancel(ev) }

// ScheduleElection queues a standby's next attempt to become the controller after d, replacing an earlier one.
func (t *Scheduler) ScheduleElection(d time.Duration) { t.replaceRoleTimer(d, events.Reelect{}) }

// ScheduleLeaderBalance queues the active controller's next check of the leader balance after d, replacing an earlier one.
func (t *Scheduler) ScheduleLeaderBalance(d time.Duration) {
	t.replaceRoleTimer(d, events.AutoPreferredElection{})
}

// CancelLeaderBalance undoes ScheduleLeaderBalance.
func (t *Scheduler) CancelLeaderBalance() { t.stopRoleTimer() }

// replaceRoleTimer sets the one timer that those methods share: only a standby needs an election, and only the active
// controller balances leaders.
func (t *Scheduler) replaceRoleTimer(d time.Duration, ev events.Event) {
	t.stopRoleTimer()
	t.stopRoleTimer = t.clock.After(d, ev)
}

// CancelAll stops every timer.
func (t *Scheduler) CancelAll() {
	for _, set := range []timerSet{t.scheduled, t.retries} {
		for ev := range set {
			set.cancel(ev)
		}
	}
	t.stopRoleTimer()
}

// timerSet holds the stop function of at most one timer per event.
type timerSet map[events.Event]func()

func (s timerSet) cancel(ev events.Event) {
	if stop, ok := s[ev]; ok {
		stop()
		delete(s, ev)
	}
}
