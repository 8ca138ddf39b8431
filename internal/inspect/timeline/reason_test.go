package timeline

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// The record of a running controller does not say which broker asked or answered, but its decisions show it.
func TestReasonForNamesTheBroker(t *testing.T) {
	state := func(isr ...kafka.BrokerID) kafka.Leadership {
		return kafka.Leadership{LeaderAndISR: kafka.LeaderAndISR{Leader: isr[0], ISR: isr}}
	}
	for _, tc := range []struct {
		event         string
		before, after kafka.Leadership
		want          string
	}{
		{"ControlledShutdown", state(2, 3), state(3), "broker 2 is shutting down"},
		{"ControlledShutdown", state(1, 2, 3), state(1, 3), "broker 2 is shutting down"},
		{"LeaderAndIsrResponseReceived", state(2, 3), state(3), "the log directory of broker 2 failed"},
		{"LeaderAndIsrResponseReceived", state(1, 2, 3), state(1, 3), "the log directory of broker 2 failed"},
	} {
		e := Event{Name: tc.event}
		if got := e.ReasonFor(&record.Decision{Before: tc.before, After: tc.after}); got != tc.want {
			t.Errorf("%s, %v to %v: %q, want %q", tc.event, tc.before.ISR, tc.after.ISR, got, tc.want)
		}
	}
}
