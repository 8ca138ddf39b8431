package remedies

import (
	"slices"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// stuckFollower stays out of sync until it restarts, as one of Kafka's can after its session has expired.
var stuckFollower = trouble{name: "a follower no longer fetches", findings: "under-replicated", replicas: "ad", probe: true, cause: func(s scene) {
	s.fault(s.ids("d")[0], "pause")
	s.produceAll()
	time.Sleep(time.Minute)
	s.produceAll()
}}

func TestAStuckFollowerIsRestarted(t *testing.T) {
	inBubble(t, stuckFollower.name, func(t *testing.T) {
		how := circumstances{version: kafka.V3_9IV0, probe: true, coverage: &coverage{ran: map[string]bool{}}}
		c := stage(t, how, role{stuckFollower, "t1", brokerIDs})
		c.finish(c.diagnose())
		if !slices.Equal(c.restartedAsTold, ids{14}) {
			t.Errorf("restarted: %v", c.restartedAsTold)
		}
	})
}
