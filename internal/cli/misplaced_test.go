package cli

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// clusterWithOrders has brokers 1 and 2, and the topic orders on broker 1.
func clusterWithOrders(t *testing.T) *zktest.Cluster {
	c := zktest.StartCluster(t, zktest.Brokers(2))
	mistake{path: "/unrelated"}.write(t, c) // it creates the topic first
	return c
}

// The user writes a request in the wrong place, and then does what the line of status says.
func TestStatusLeadsFromAMisplacedRequestToItsPath(t *testing.T) {
	t.Parallel()
	const plan = `{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[2]}]}`
	moved := func(c *zktest.Cluster) bool {
		return strings.Contains(c.ZooKeeper.Data("/brokers/topics/orders"), `"0":[2]`)
	}
	deleted := func(c *zktest.Cluster) bool { return !c.ZooKeeper.Exists("/brokers/topics/orders") }
	advice := regexp.MustCompile(`(?m)^not served: .*(?:write it to|create) (/[\w/]+);`)
	for _, tc := range []struct {
		verb, path, data string
		served           func(*zktest.Cluster) bool
	}{
		{"create", "/admin/reassign_partition", plan, moved},
		{"create", "/admin/reassign-partitions", plan, moved},
		{"create", "/reassign_partitions", plan, moved},
		{"set", "/admin/delete_topics", "orders", deleted},
	} {
		t.Run(tc.path, func(t *testing.T) {
			c := clusterWithOrders(t)
			succeed := func(args ...string) string {
				t.Helper()
				out, exit := outputOf(t, append(args, "--zookeeper", c.ZooKeeper.Connect())...)
				if exit != 0 {
					t.Fatalf("%q exits with %d:\n%s", args, exit, out)
				}
				return out
			}
			written := succeed("zk", tc.verb, "-y", tc.path, tc.data)
			status := succeed("status")
			line := advice.FindStringSubmatch(status)
			if line == nil || !strings.Contains(line[0], tc.path+";") || strings.Contains(status, "doctor") {
				t.Fatalf("status says:\n%s", status)
			}
			if _, note, _ := strings.Cut(written, "note:"); !strings.Contains(note, line[1]) {
				t.Errorf("zk does not name %s:\n%s", line[1], written)
			}

			if tc.verb == "set" {
				succeed("zk", "create", "-y", line[1])
			} else {
				succeed("zk", "create", "-y", line[1], tc.data)
				succeed("zk", "delete", "-y", tc.path)
			}
			testenv.Eventually(t, "the request is served", func() bool { return tc.served(c) })
			if status, _ := outputOf(t, "status", "--zookeeper", c.ZooKeeper.Connect()); strings.Contains(status, "not served") {
				t.Errorf("the line stays:\n%s", status)
			}
		})
	}
}

func TestOtherProgramsAndLocksDoNotChangeStatus(t *testing.T) {
	t.Parallel()
	c := clusterWithOrders(t)
	status := func() string {
		t.Helper()
		table, tableExit := outputOf(t, "status", "--zookeeper", c.ZooKeeper.Connect())
		json, jsonExit := outputOf(t, "status", "-o", "json", "--zookeeper", c.ZooKeeper.Connect())
		if tableExit != 0 || jsonExit != 0 || strings.Contains(table, "not served") {
			t.Fatalf("status exits with %d and %d:\n%s", tableExit, jsonExit, table)
		}
		return table + json
	}
	want := status()

	conn, _, err := zk.Connect([]string{c.ZooKeeper.Connect()}, time.Minute, zk.WithLogInfo(false))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	check := func(_ any, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	// Solr, HBase, Pulsar, CMAK, Cruise Control, LinkedIn's Kafka, and a cluster in a short chroot.
	for p := range strings.FieldsSeq(`/configs /configs/_default /live_nodes /hbase /admin/clusters /admin/partitioned-topics /admin/policies
		/kafka-manager /kafka-manager/deleteClusters /CruiseControlBrokerList /brokers/shutdown /topic_deletion_flag
		/k /k/brokers /k/brokers/topics /k/admin /k/admin/reassign_partitions`) {
		check(conn.Create(p, []byte("{}"), 0, zk.WorldACL(zk.PermAll)))
	}
	check(conn.Set("/admin/delete_topics", []byte("192.0.2.1"), -1)) // as Curator leaves it
	if got := status(); got != want {
		t.Errorf("beside other programs:\n%s\nwant:\n%s", got, want)
	}

	locked := zk.DigestACL(zk.PermAll, "operator", "secret")
	check(conn.Create("/reassign_partitions", []byte("{}"), 0, locked))
	check(conn.Create("/admin/reassign_partition", []byte("{}"), 0, zk.WorldACL(zk.PermAll)))
	check(conn.SetACL("/admin", locked, -1))
	if got := status(); got != want {
		t.Errorf("behind ACLs:\n%s\nwant:\n%s", got, want)
	}
}
