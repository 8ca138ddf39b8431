package cli

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/zktest"
)

func TestDevNamesItsReleaseAndBecomesReady(t *testing.T) {
	for flag, want := range map[string]string{"--records": "2.6", "--profile=c": "3.9", "--profile=0.9": "0.9"} {
		t.Run(want, func(t *testing.T) {
			lines, end := runDev(t, "--brokers=1", "--topic=t", flag)
			defer end()
			if got := nextMatch(t, lines, `^Emulating +Kafka (\S+)`); got != want {
				t.Errorf("the banner names %s", got)
			}
			nextMatch(t, lines, "^Ready")
		})
	}
}

func TestRequestThatBrokersLackLeavesNoDoubt(t *testing.T) {
	c := &toolCluster{Cluster: zktest.StartCluster(t, zktest.Release("0.10.0"), zktest.Brokers(1), longSessions), t: t, way: "--bootstrap-server"}
	stdout, stderr, code := c.call("topics create --topic t")
	if said := stdout + stderr; code != 1 || !strings.Contains(said, "use --zookeeper") || strings.Contains(said, "may have been made") {
		t.Errorf("exit code %d: %s", code, said)
	}
}
