package replay

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/history"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// A real broker adds no lines of its own to the timeline.
func TestRealBrokersAnnouncementKeepsTheAnswer(t *testing.T) {
	completed := changing(watch(2, 1, "PartitionReassignmentIsrChange", statePath), timeline.CauseReplicaOffline, 3, 2, ids{1, 2, 3}, ids{1, 3})
	completed.Reassigned = 1
	notified := func(seconds float64, version int32) timeline.Event {
		e := watch(3, seconds, "IsrChangeNotification", zkpaths.ISRNotifications)
		e.Requests = []timeline.Request{{Kind: "UpdateMetadata", To: 1, Partitions: []string{"orders-0"}, Order: 1}}
		e.Values = []timeline.Value{{Path: statePath, Version: version}}
		return e
	}
	for name, c := range map[string]struct {
		last timeline.Event
		news uint64
	}{
		"after the linger": {notified(7, 3), 2},
		"much later":       {notified(600, 3), 3},
		"with another ISR": {notified(7, 4), 3},
	} {
		past := Past{}.Updated(ringOf(playedMove(), completed, c.last), kafka.TopicPartition{Topic: "orders"}, 0)
		if past.News != c.news {
			t.Errorf("%s: the news is event %d, want %d", name, past.News, c.news)
		}
	}
}

func TestCreationThatWaitsHasNotFailed(t *testing.T) {
	e := watch(1, 0, "TopicChange", zkpaths.BrokerTopics)
	e.Failures = []timeline.Failure{{Partition: "pay-0", Error: "state change failed: none of the replicas [7] is alive"}}
	e.Problems = []problem.Problem{{Subject: "creation of pay-0", Outcome: problem.Waits, Reason: "broker 7 is not registered"}}
	l, _ := history.New(ringOf(e)).Line(1)
	if !strings.HasSuffix(l.Headline(), "waits: broker 7 is not registered") || l.Tone() != "warn" {
		t.Errorf("the news is %q (%s)", l.Headline(), l.Tone())
	}
}
