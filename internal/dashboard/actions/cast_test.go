package actions

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestRestoredBrokersAreNamedTogether(t *testing.T) {
	type ids = []kafka.BrokerID
	for want, row := range map[string]struct{ started, cleared ids }{
		"started brokers 1, 2 and 3.":                               {started: ids{1, 2, 3}},
		"ended the faults of broker 2.":                             {cleared: ids{2}},
		"started broker 2 and ended the faults of brokers 1 and 3.": {started: ids{2}, cleared: ids{1, 3}},
	} {
		want = "The story needs three healthy brokers, so it first " + want
		if got := restoredText(row.started, row.cleared); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
