package cli

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/security/clientconfig"
	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// loseAnswers lets the brokers carry out requests and then close the connection.
func (c *toolCluster) loseAnswers(which zktest.Requests) {
	c.t.Helper()
	if err := c.LoseAnswers(which); err != nil {
		c.t.Fatal(err)
	}
}

// The library repeats a request only if a broker has answered before, so in each command the first topic ends a batch
// of 100, and the answer to the second batch is lost.
func TestRepeatedChangeOfTopics(t *testing.T) {
	t.Parallel()
	const doubt = `(?s:.*)the change may have been made`
	for _, tc := range []struct {
		api, line string
		code      int
		want      string
	}{
		{"CreatePartitions", "topics alter t pay --partitions 3", 3, `^t +altered\npay +unknown .*already has 3` + doubt},
		{"CreatePartitions", "topics alter t pay --partitions 3 --replica-assignment 1:2,2:1,1:3", 3, `^pay +unknown ` + doubt},
		{"CreateTopics", "topics create u v", 3, `^u +created\nv +unknown ` + doubt},
		{"CreateTopics", "topics create u v w x", 3, `^u +created\nv +unknown .*\nw +unknown .*\nx +unknown ` + doubt},
		{"CreateTopics", "topics create t u pay", 3, `^t +failed .*\nu +unknown .*\npay +unknown .*\nthe outcome for u\b.*pay is` + doubt},
		{"DeleteTopics", "topics delete t v", 3, `^t +marked for deletion\nv +unknown ` + doubt}, // as if v had existed

		// These succeed either way.
		{"CreateTopics", "topics create u v --if-not-exists", 0, `^v +unchanged`},
		{"DeleteTopics", "topics delete t v --if-exists", 0, `^v +unchanged`},

		// The first request cannot have caused these refusals.
		{"CreatePartitions", "topics alter t pay --partitions 1", 1, `^pay +failed `},
		{"CreatePartitions", "topics alter t v --partitions 3", 5, `^v +failed `},
		{"CreatePartitions", "topics alter t pay --partitions 2 --set retention.ms=8000000", 1, `^pay +failed `},
		{"CreateTopics", "topics create t pay --dry-run", 5, `^pay +failed `},
	} {
		t.Run(tc.line, func(t *testing.T) {
			t.Parallel()
			c := startToolCluster(t, "--bootstrap-server")
			c.want("topics create t --replica-assignment 1:2,2:1", 0, "created")
			c.settle("topics describe", `t +1 +2 `)
			c.loseAnswers(zktest.Requests{API: tc.api, Skip: 1, Times: 1})
			words := slices.Insert(strings.Fields(tc.line), 2, manyNames(99)...)
			c.want(strings.Join(words, " "), tc.code, tc.want)
		})
	}
}

// The library also repeats a request that got NOT_CONTROLLER, which has changed nothing.
func TestRepeatAfterARefusalLeavesNoDoubt(t *testing.T) {
	t.Parallel()
	c := startToolCluster(t, "--bootstrap-server")
	if err := c.FailRequests(zktest.Requests{API: "CreateTopics", Times: 1}, "NOT_CONTROLLER"); err != nil {
		t.Fatal(err)
	}
	c.want("topics create pay", 1, `exists`)
}

func TestRepeatedChangeOfReassignments(t *testing.T) {
	t.Parallel()
	c := startToolCluster(t, "--bootstrap-server")
	c.fault("pause", 3)
	c.stdin = movePay("1,3")
	c.loseAnswers(zktest.Requests{API: "AlterPartitionReassignments", Times: 1})
	c.want(executeStdin, 0, `^pay-0 +started`)
	c.loseAnswers(zktest.Requests{API: "AlterPartitionReassignments", Times: 1})
	c.want("reassign cancel --all", 3, `^pay-0 +unknown (?s:.*)may have been canceled`)
}

func TestClosedConnectionIsNotBlamedOnSASLAfterAnAnswer(t *testing.T) {
	t.Parallel()
	c := startToolCluster(t, "--bootstrap-server")
	c.loseAnswers(zktest.Requests{API: "DescribeConfigs", Times: zktest.UntilCleared})
	c.loseAnswers(zktest.Requests{API: "IncrementalAlterConfigs", Times: zktest.UntilCleared})
	for line, want := range map[string]string{"topics describe": "may be missing", "topics alter pay --set retention.ms=8000000": "may have been made"} {
		if _, notes, _ := c.call(line); !strings.Contains(notes, want) || strings.Contains(notes, "SASL") {
			t.Errorf("%s: %s", line, notes)
		}
	}
}

func TestOnlyAClientWithoutAnyAnswerAdvisesSASL(t *testing.T) {
	t.Parallel()
	c := startToolCluster(t, "--bootstrap-server")
	connect := func(old clusteradmin.Client) (clusteradmin.Client, error) {
		client, err := clusteradmin.NewClient(c.BootstrapServers(), time.Minute, clientconfig.Config{})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(client.Close)
		client.Replace(old)
		_, err = client.Request(t.Context(), kmsg.NewPtrMetadataRequest())
		return client, err
	}
	answered, err := connect(clusteradmin.Client{})
	if err != nil {
		t.Fatal(err)
	}
	c.loseAnswers(zktest.Requests{API: "Metadata", Times: zktest.UntilCleared})
	if _, err := connect(answered); err == nil || strings.Contains(err.Error(), "SASL") {
		t.Errorf("after an answer to the client before: %v", err)
	}
	if _, err := connect(clusteradmin.Client{}); err == nil || !strings.Contains(err.Error(), "SASL") {
		t.Errorf("without an answer: %v", err)
	}
}

func TestProbeDoesNotAdviseSASLAfterAnAnswer(t *testing.T) {
	t.Parallel()
	c := startToolCluster(t, "--zookeeper")
	for _, api := range []string{"DescribeConfigs", "DescribeLogDirs", "ListOffsets"} {
		c.loseAnswers(zktest.Requests{API: api, Times: zktest.UntilCleared})
	}
	if out, notes, _ := c.call("doctor --probe -o json"); strings.Contains(out+notes, "SASL") {
		t.Error(out, notes)
	}
}
