package remedies

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Only its own address shows that a broker without a registration runs. It must not matter which server answers first.
func TestRunningBrokerWithoutRegistrationIsRestarted(t *testing.T) {
	for _, servers := range []string{"broker-11:9092,broker-12:9092", "broker-12:9092,broker-11:9092", "broker-12:9092"} {
		inBubble(t, servers, func(t *testing.T) {
			c := stage(t, circumstances{version: kafka.V3_9IV0, coverage: &coverage{ran: map[string]bool{}}},
				role{trouble{replicas: "ba", cause: func(s scene) {
					s.create("solo", "b")
					s.settle()
					s.produceAll()
					s.remove(zkpaths.BrokerPath(12))
				}}, "t1", brokerIDs})
			c.flags = []string{"--bootstrap-server", servers}
			r := c.diagnose()
			if first := c.todo(r)[0]; first.Name != "broker-unregistered" || first.About != "broker 12" {
				t.Fatalf("the plan begins with %s %s", first.Name, first.About)
			}
			c.finish(r)
		})
	}
}
