package remedies

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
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

// Only the leader's answer shows that its ISR had shrunk since the backup, but the first step is about its follower.
func TestRestoreIsAskedAboutBeforeAnyRestart(t *testing.T) {
	inBubble(t, "all brokers are locked out", func(t *testing.T) {
		c := stage(t, circumstances{version: kafka.V3_9IV0, durable: true, coverage: new(coverage)}, role{trouble{replicas: "ba", cause: func(s scene) {
			restore := s.backUpZooKeeper()
			s.fault(11, "pause", "t1-0")
			for range 2 {
				s.produceAll()
				time.Sleep(2 * time.Minute)
			}
			restore(true)
		}}, "t1", brokerIDs})
		c.flags = []string{"--bootstrap-server", strings.Join(slicesx.Map(brokerIDs, addressOf), ",")}
		first := (&reader{trial: c}).pick(c.todo(c.diagnose())[0])[0]
		if first.Name != "broker-unregistered" || first.When[0].Fact != report.Restored {
			t.Errorf("the first true alternative is %s", first.alternative)
		}
	})
}

// An empty leader is a reason to save its follower's folders only if it has come back alone.
func TestEmptyLeaderNeedsASignOfLostDisks(t *testing.T) {
	for name, wiped := range map[string]bool{"it restarted long before": false, "it came back without its disks": true} {
		inBubble(t, name, func(t *testing.T) {
			c := stage(t, circumstances{version: kafka.V3_9IV0, probe: true, coverage: new(coverage)}, role{trouble{replicas: "ab", cause: func(s scene) {
				s.create("solo", "cd")
				s.settle()
				if wiped {
					s.produceAll()
					s.down("dc")
					s.wipe(13)
					s.start(13)
					return
				}
				s.restart(13)
				time.Sleep(2 * time.Minute)
				s.kill(14)
			}}, "t1", brokerIDs})
			start := coursesOf(c.todo(c.diagnose())[0])[0]
			if saves := slices.ContainsFunc(start.First, func(check report.Check) bool { return check.Kind == report.SaveFolders }); saves != wiped {
				t.Errorf("if %s: %s", start.condition, start.words)
			}
		})
	}
}
