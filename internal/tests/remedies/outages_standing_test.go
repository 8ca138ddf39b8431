package remedies

import (
	"slices"
	"testing"

	"github.com/go-zookeeper/zk"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// standingWarnings are some that people live with. Doctor's TestNoWarningHidesAnOutage has all, but only reads the text.
var standingWarnings = []struct {
	finding string
	cause   func(scene)
}{
	{"throttle-left-over", func(s scene) {
		s.put(zkpaths.BrokerConfigPath(s.id('c')), `{"version":1,"config":{"leader.replication.throttled.rate":"50000000"}}`)
	}},
	{"no-auth", func(s scene) {
		s.put(zkpaths.BrokerConfigPath(neverRan), string(zkpaths.EncodeConfig(nil)))
		s.setACL(zkpaths.BrokerConfigPath(neverRan), zk.PermAdmin)
	}},
	{"zookeeper-server-down", func(s scene) { s.address += ",zookeeper-2:2181" }},
	{"config-without-topic", func(s scene) { s.put(zkpaths.TopicConfigPath("gone"), string(zkpaths.EncodeConfig(nil))) }},
	{"one-rack", func(s scene) { s.giveRacks("aab") }},
}

// The sample plays only the crash, beside the warnings whose steps come before its own.
func TestOutagesBesideStandingWarnings(t *testing.T) {
	for i, warning := range standingWarnings {
		for _, kind := range []faultKind{crashes, freezes, losesZooKeeper, fillsLogDir, losesDisks, powerFails} {
			sampled := kind == crashes && i < 3
			if !sampled && !testenv.Full() {
				continue
			}
			inBubble(t, warning.finding+"/"+string(kind), func(t *testing.T) {
				n := plainOutage(outageFault{kind, 'b'})
				n.standing, n.probe, n.defaultText = warning.cause, true, true
				s := beginShift(t, n, new(outageResult))
				s.work()
				if !slices.ContainsFunc(s.probeOnce().Findings, func(f report.Finding) bool { return f.Name == warning.finding }) {
					t.Error("the warning has not lasted")
				}
			})
		}
	}
}
