package cli

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// decodeOutput runs a command with -o json against ZooKeeper, and returns its exit code.
func decodeOutput(t *testing.T, address, line string, into any) int {
	t.Helper()
	var out strings.Builder
	err := run(t.Context(), append(strings.Fields(line), "--zookeeper", address, "-o", "json"), &out)
	if json.Unmarshal([]byte(out.String()), into) != nil {
		t.Fatalf("%s: %v\n%s", line, err, &out)
	}
	return cmdutil.ExitCode(err)
}

func TestHealthOfOneServer(t *testing.T) {
	t.Parallel()
	zookeeper := treetest.Serve(t, treetest.New().Tree)
	admin := fmt.Sprintf("127.0.0.1:%d", testenv.FreePort(t))
	ask := func(flags string) error {
		return run(t.Context(), strings.Fields("status --admin "+admin+" "+flags), io.Discard)
	}
	for flags, code := range map[string]int{"--health": 3, "": 2, "--health --broker 1": 2, "--health --zookeeper " + zookeeper: 2} {
		if err := ask(flags); cmdutil.ExitCode(err) != code {
			t.Errorf("%q without a server: %v, want exit code %d", flags, err, code)
		}
	}
	serveInTest(t, "broker", "--zookeeper", zookeeper, "--ids", "1", "--admin", admin)
	serveInTest(t, "run", "--zookeeper", zookeeper, "--broker-id", "1000")
	testenv.Eventually(t, "the broker is ready", func() bool { return ask("--health") == nil })
	printedBy(t, "fault", "kill", "1", "--admin", admin)
	if err := ask("--health"); cmdutil.ExitCode(err) != 1 || !strings.HasPrefix(err.Error(), "not ready: ") {
		t.Errorf("after a kill: %v, want exit code 1 and the reason", err)
	}
}

// The state of pay-1 varies. Broker 2 leads pay-0, which is healthy and is not on broker 3.
func TestToolsAgreeOnAPartition(t *testing.T) {
	type ids = treetest.IDs
	tp := kafka.TopicPartition{Topic: "pay", Partition: 1}
	configure := func(g *treetest.Builder, entity, key, value string) {
		g.Set("/config/"+entity, zkpaths.EncodeConfig(map[string]string{key: value}))
	}
	const observers = `{"version":1,"replicas":[{"count":2}],"observers":[{"count":1}]}`
	for name, tc := range map[string]struct {
		stage func(*treetest.Builder)
		want  string // in the dashboard's words
	}{
		"healthy":          {func(*treetest.Builder) {}, "well"},
		"lagging follower": {func(g *treetest.Builder) { g.State("pay", 1, 1, 1, 2) }, "under-replicated"},
		"unregistered leader": {func(g *treetest.Builder) {
			g.State("pay", 1, 3, 3, 1, 2)
			g.Delete(zkpaths.BrokerPath(3))
		}, "leaderless"},
		"unregistered follower": {func(g *treetest.Builder) { g.Delete(zkpaths.BrokerPath(3)) }, "under-replicated"},
		"unregistered follower that the minimum needs": {func(g *treetest.Builder) {
			g.Delete(zkpaths.BrokerPath(3))
			configure(g, "brokers/1", "min.insync.replicas", "3")
		}, "under-min-isr"},
		"reassignment before 2.4": {func(g *treetest.Builder) {
			g.Set(zkpaths.TopicPath("pay"), []byte(`{"version":1,"partitions":{"0":[2,1],"1":[1,2,3]}}`))
			g.Set(zkpaths.ReassignPartitions, []byte(`{"version":1,"partitions":[{"topic":"pay","partition":1,"replicas":[1,3]}]}`))
			g.State("pay", 1, 1, 1, 2)
		}, "moving"},
		"observer": {func(g *treetest.Builder) {
			configure(g, "topics/pay", "confluent.placement.constraints", observers)
			g.State("pay", 1, 1, 1, 2)
		}, "well"},
		"observer and too few replicas": {func(g *treetest.Builder) {
			configure(g, "topics/pay", "confluent.placement.constraints", observers)
			configure(g, "brokers/1", "min.insync.replicas", "2")
			g.State("pay", 1, 1, 1)
		}, "under-min-isr"},
		"minimum of the leader": {func(g *treetest.Builder) {
			configure(g, "brokers/1", "min.insync.replicas", "2")
			g.State("pay", 1, 1, 1)
		}, "under-min-isr"},
		"minimum of another leader": {func(g *treetest.Builder) {
			configure(g, "brokers/2", "min.insync.replicas", "2")
			g.State("pay", 1, 1, 1)
		}, "under-replicated"},
		"leader in KRaft mode": {func(g *treetest.Builder) {
			g.State("pay", 1, 3, 3, 1, 2)
			g.Delete(zkpaths.BrokerPath(3))
			g.Set(zkpaths.Controller, zkpaths.EncodeController(zkpaths.ControllerNode{Broker: 3000, KRaftEpoch: 7}))
		}, "well"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			g := treetest.New()
			for id := range kafka.BrokerID(3) {
				g.Broker(id+1, "")
			}
			g.Controller(1)
			g.Topic("pay", ids{2, 1}, ids{1, 2, 3})
			configure(g, "brokers/<default>", "min.insync.replicas", "1") // or the filter would ask the brokers
			tc.stage(g)
			address := treetest.Serve(t, g.Tree)
			d := startDashboard(t, "--zookeeper", address)

			offline, underMin := tc.want == "leaderless", tc.want == "under-min-isr"
			under := underMin || tc.want == "under-replicated"
			// lists checks that a tool names pay-1 if the fact holds, and nothing else.
			lists := func(what string, got []string, holds bool) {
				t.Helper()
				if holds && !slices.Equal(got, []string{tp.String()}) || !holds && len(got) > 0 {
					t.Errorf("%s: %v, but %s is %s", what, got, tp, tc.want)
				}
			}

			r := doctorReport(t, znodesOnly, "--zookeeper", address)
			lists("doctor, offline", r.Offline, offline)
			lists("doctor, under-replicated", r.UnderReplicated, under)
			lists("doctor, reassigning", r.Reassigning, tc.want == "moving")
			if found := slices.ContainsFunc(r.Findings, func(f report.Finding) bool { return f.Name == "under-min-isr" }); found != underMin {
				t.Errorf("doctor finds under-min-isr: %v", found)
			}

			var cluster struct{ Conditions map[string]int }
			d.await("/api/v1/cluster", `"conditions"`)
			d.decode("/api/v1/cluster", &cluster)
			cluster.Conditions["well"]-- // pay-0
			if cluster.Conditions[tc.want] != 1 {
				t.Errorf("dashboard: %v, want %s", cluster.Conditions, tc.want)
			}

			var s struct {
				Leaderless, Problems []string
				UnderReplicated      []string `json:"under_replicated"`
			}
			if code := decodeOutput(t, address, "status", &s); (code == 1) != (offline || under || len(s.Problems) > 0) {
				t.Errorf("status exits with %d", code)
			}
			lists("status, leaderless", s.Leaderless, offline)
			lists("status, under-replicated", s.UnderReplicated, under)

			// As in Kafka's tool, a partition without a leader also passes the other two filters.
			for filter, holds := range map[string]bool{"unavailable": offline, "under-replicated": under || offline, "under-min-isr": underMin || offline} {
				var topics []clusteradmin.Topic
				decodeOutput(t, address, "topics describe --"+filter+"-partitions", &topics)
				var names []string
				for _, topic := range topics {
					for _, p := range topic.Partitions {
						names = append(names, kafka.TopicPartition{Topic: topic.Name, Partition: p.Partition}.String())
					}
				}
				lists("topics describe, "+filter, names, holds)
			}
			var sums []struct {
				Leaderless      int
				UnderReplicated int `json:"under_replicated"`
			}
			if decodeOutput(t, address, "topics describe --summary", &sums); (sums[0].Leaderless == 1) != offline || (sums[0].UnderReplicated == 1) != under {
				t.Errorf("topics describe --summary: %+v", sums)
			}
		})
	}
}

// Broker 2, which leads thin-0, has no minimum. That of broker 1 applies to thin-1.
func TestBatchTakesTheMinISROfEachLeader(t *testing.T) {
	t.Chdir(t.TempDir())
	c := startToolCluster(t, "--zookeeper")
	c.want("topics create --topic thin --replica-assignment 2:1,1:3", 0, "")
	c.settle("topics describe", "^thin +1 +1 ")
	c.want(`zk create /config/brokers/1 {"version":1,"config":{"min.insync.replicas":"2"}}`, 0, "")
	c.fault("kill", 3)
	c.settle("topics describe thin", "^thin +1 +1 +\\d+ +1,3 +1 ")
	c.want("reassign generate --topics p* --replication-factor 1 --batch 1 --out plan", 0, "2 reassignments in 2 batches")
	c.want(executeWait+"plan", 5, "before batch 2 of 2: under min.insync.replicas: thin-1")
}
