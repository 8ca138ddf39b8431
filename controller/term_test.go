package controller

import (
	"errors"
	"testing"
	"time"

	logtest "github.com/sirupsen/logrus/hooks/test"

	"github.com/zkcontroller/zkcontroller/events"
)

type runningTimers map[events.Event]bool

func (r runningTimers) After(_ time.Duration, ev events.Event) func() {
	r[ev] = true
	return func() { delete(r, ev) }
}

func TestTimersEndWithTheTerm(t *testing.T) {
	timers := runningTimers{}
	log, _ := logtest.NewNullLogger()
	c := New(Options{Now: time.Now}, nil, nil, timers, nil, log)
	for term := range 2 {
		c.deleteLater("orders", errors.New("denied"))
		c.suspectFence()
		c.retryLater(events.BrokerChange{})
		c.scheduleElection(time.Second, events.AutoPreferredElection{})
		if len(timers) != 4 {
			t.Fatalf("term %d: %d timers are running, want 4", term, len(timers))
		}
		c.Handle(t.Context(), events.Expire{})
		if len(timers) > 0 {
			t.Fatalf("term %d: still running after the controller resigned: %#v", term, timers)
		}
	}
}
