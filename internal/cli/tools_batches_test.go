package cli

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
	"github.com/zkcontroller/zkcontroller/zktest"
)

func manyNames(n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprintf("many-%03d", i))
	}
	return names
}

// createMany creates topics on broker 1, and returns the entries of a plan that moves them to broker 2.
func (c *toolCluster) createMany(n int) (entries []string) {
	c.t.Helper()
	names := manyNames(n)
	c.want("topics create --replica-assignment 1 "+strings.Join(names, " "), 0, "created")
	c.settle("topics describe", names[n-1]+` +0 +1 `)
	for _, name := range names {
		entries = append(entries, fmt.Sprintf(`{"topic":%q,"partition":0,"replicas":[2]}`, name))
	}
	return entries
}

func planOfEntries(entries []string) string {
	return `{"version":1,"partitions":[` + strings.Join(entries, ",") + `]}`
}

// allowOnly makes the brokers refuse all but the first n requests of a kind.
func (c *toolCluster) allowOnly(n int, api, code string) {
	c.t.Helper()
	if err := c.FailRequests(zktest.Requests{API: api, Skip: n, Times: zktest.UntilCleared}, code); err != nil {
		c.t.Fatal(err)
	}
}

func TestTopicsAreChangedInBatches(t *testing.T) {
	t.Parallel()
	c := startToolCluster(t, "--bootstrap-server")
	for _, api := range []string{"CreateTopics", "CreatePartitions", "IncrementalAlterConfigs", "DeleteTopics"} {
		c.allowOnly(2, api, "INVALID_REQUEST")
	}
	names := strings.Join(manyNames(150), " ")
	c.want("topics create --replica-assignment 1 pay "+names, 5, `^pay +failed +the topic exists already\n(many-\d+ +created\n){150}`)
	c.settle("topics describe", `many-149 +0 +1 `)
	const missing = `^gone +failed +there is no such topic\n`
	c.want("topics alter --partitions 2 --replica-assignment 1,2 gone "+names, 5, missing+`(many-\d+ +altered\n){150}`)
	c.want("topics alter --set retention.ms=8000000 gone "+names, 5, missing+`(many-\d+ +altered\n){150}`)
	c.want("topics delete --dry-run gone "+names, 5, missing+`(delete topic many-.*\n){150}`)
	c.want("topics delete --if-exists gone "+names, 0, `^gone +unchanged\n(many-\d+ +marked for deletion\n){150}`)
}

// Every transaction below /config/changes makes all brokers list it again.
func TestSettingsAreAnnouncedInBatches(t *testing.T) {
	t.Parallel()
	c := startToolCluster(t, "--bootstrap-server")
	c.createMany(150)
	names := strings.Join(manyNames(150), " ")
	c.want("topics alter --set retention.ms=8000000 gone "+names, 5, `^gone +failed +there is no such topic\n(many-\d+ +altered\n){150}`)

	options := zkstore.Options{Servers: []string{c.ZooKeeper.Connect()}, SessionTimeout: 30 * time.Second}
	zk, err := zkstore.Dial(t.Context(), options, func(zkpaths.Notice) {})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = zk.Close(context.Background()) })
	notes, err := adminzk.Children(t.Context(), zk, zkpaths.ConfigChanges)
	if err != nil {
		t.Fatal(err)
	}
	transactions := map[int64]bool{}
	for _, name := range notes {
		stat, _, err := adminzk.Stat(t.Context(), zk, zkpaths.ConfigChangePath(name))
		if err != nil {
			t.Fatal(err)
		}
		transactions[stat.Czxid] = true
	}
	if len(notes) != 150 || len(transactions) != 2 {
		t.Errorf("%d notifications in %d transactions, want 150 in 2", len(notes), len(transactions))
	}
}

func TestThrottlesAreUndoneAfterALostAnswer(t *testing.T) {
	t.Parallel()
	c := startToolCluster(t, "--bootstrap-server")
	c.stdin = planOfEntries(c.createMany(150))
	c.loseAnswers(zktest.Requests{API: "IncrementalAlterConfigs", Skip: 3, Times: 1}) // two brokers and one batch
	c.want(executeStdin+" --throttle 10MB", 3, `throttles of topic many-`)
	if out, _, _ := c.call("topics describe -o json"); strings.Contains(out, "throttled") {
		t.Errorf("throttles are left: %d", strings.Count(out, "throttled"))
	}
}

func TestUndoKeepsThrottlesThatCouldNotBeRead(t *testing.T) {
	t.Parallel()
	c := startToolCluster(t, "--bootstrap-server")
	c.stdin = planOfEntries(c.createMany(1))
	c.want("topics alter many-000 --set leader.replication.throttled.replicas=0:3", 0, "altered")
	c.settle("topics describe many-000 -o json", `"0:3"`)
	// The first reading only checks the length of the throttles.
	if err := c.FailRequests(zktest.Requests{API: "DescribeConfigs", Topic: "many-000", Skip: 1, Times: 1}, "INVALID_REQUEST"); err != nil {
		t.Fatal(err)
	}
	c.want(executeStdin+" --throttle 10MB", 1, `configuration of topic many-000`)
	c.want("topics describe many-000 -o json", 0, `"0:3"`)
}

func TestReassignmentThatStopsBetweenRequestsSaysSo(t *testing.T) {
	t.Parallel()
	c := startToolCluster(t, "--bootstrap-server")
	c.stdin = planOfEntries(c.createMany(150))
	c.loseAnswers(zktest.Requests{API: "AlterPartitionReassignments", Skip: 1, Times: zktest.UntilCleared})
	c.want(executeStdin+" --throttle 10MB", 3, `^many-099-0 +started\n(?s:.*)stopped after 100 of 150 partitions(?s:.*)the throttles stay until "reassign verify"`)
}

func TestCheckBetweenBatchesReadsNoSettingsOfHealthyTopics(t *testing.T) {
	t.Parallel()
	c := startToolCluster(t, "--bootstrap-server")
	dir := t.TempDir()
	entries := c.createMany(2)
	for name, part := range map[string][]string{"all.json": entries, "001.json": entries[:1], "002.json": entries[1:]} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(planOfEntries(part)), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := c.FailRequests(zktest.Requests{API: "DescribeConfigs", Topic: "pay", Times: zktest.UntilCleared}, "INVALID_REQUEST"); err != nil {
		t.Fatal(err)
	}
	c.want("reassign execute --wait "+dir, 0, `^many-001-0 +complete`)
	if hits, err := c.Hits("DescribeConfigs"); hits != 0 || err != nil {
		t.Errorf("%d requests for the healthy topic's settings, error %v", hits, err)
	}
}
