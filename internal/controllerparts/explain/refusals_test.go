package explain

import (
	"regexp"
	"strings"
	"testing"

	"github.com/sirupsen/logrus"
	"github.com/sirupsen/logrus/hooks/test"

	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestRefusalNamesThePrincipal(t *testing.T) {
	log, hook := test.NewNullLogger()
	x := New(Config{Problems: problem.NewReporter(log, new(logging.Repeats)), Principal: "User:CN=a b"})
	x.Refusal(1, "an UpdateMetadata", kafka.ClusterAuthorizationFailed, nil)
	if got := hook.LastEntry().Data["remedy"].(string); !strings.Contains(got, "--allow-principal 'User:CN=a b' --operation ClusterAction --cluster") {
		t.Error(got)
	}
}

func TestRefusalIsLoggedAsAnErrorWithItsBrokerAndPartitions(t *testing.T) {
	log, hook := test.NewNullLogger()
	x := New(Config{Problems: problem.NewReporter(log, new(logging.Repeats))})
	x.Refusal(1, "partitions of a LeaderAndIsr", kafka.InconsistentTopicID, []kafka.TopicPartition{{Topic: "t", Partition: 3}})
	line := hook.LastEntry()
	if line.Level != logrus.ErrorLevel || line.Data["broker"] != kafka.BrokerID(1) || line.Data["partitions"] != "t-3" {
		t.Errorf("got %s with %v", line.Level, line.Data)
	}
}

// One broker's refusal says nothing about the other replicas, which may hold acknowledged records.
func TestRemediesOfRefusalsDestroyNothing(t *testing.T) {
	destructive := regexp.MustCompile(`\b(delete|remove|wipe) `)
	for code := range kafka.ErrorCode(128) {
		for _, ofPartitions := range []bool{false, true} {
			remedy := new(Explainer).remedyOf(code, ofPartitions)
			if destructive.MatchString(strings.ReplaceAll(remedy, "delete /controller", "")) { // that only starts an election
				t.Errorf("%s: %s", code, remedy)
			}
		}
	}
}
