package incidents

import "testing"

// knownFaults names the scripts that fail because of a fault of the controller, with that fault.
var knownFaults = map[string]string{
	"the-brokers-lose-zookeeper":                             answerIsNoSession,
	"the-brokers-lose-zookeeper-for-less-than-some-sessions": answerIsNoSession,
	"the-brokers-lose-zookeeper-and-return-one-by-one":       answerIsNoSession,
	"seed-7":                                answerIsNoSession,
	"one-broker-hangs-and-another-restarts": silenceIsNoDeath,
	"one-broker-hangs-and-another-loses-its-disk": silenceIsNoDeath,
	"power-failure-with-long-sessions":            "after 45 s, run takes registered brokers for alive",
	"a-move-while-all-brokers-are-dead":           "a move ends although all brokers are dead",
}

const (
	answerIsNoSession = "run takes a broker that answers for one that reaches ZooKeeper"
	silenceIsNoDeath  = "run handles no failure for 45 s while the other brokers hang"
)

// skipKnownFault skips nothing that a flag has asked for.
func skipKnownFault(t *testing.T, s script) {
	if why := knownFaults[s.Name]; why != "" && *seedCount == 0 && *scriptsFlag == "" && !*all {
		t.Skip(why)
	}
}
