package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// patience keeps a broker from counting as silent on a busy machine.
const patience = "--timeout=10m"

func TestDoctorNamesAFailedLogDirectory(t *testing.T) {
	t.Parallel()
	c := startToolCluster(t, "--bootstrap-server")
	zk := c.ZooKeeper.Connect()
	if r := wantDiagnosis(t, "ok; broker-without-replicas /brokers/ids/3", zk, patience, "--bootstrap-server", c.BootstrapServers()); r.NotChecked != nil {
		t.Errorf("not checked: %v", r.NotChecked)
	}
	if err := c.FailLogDir(t.Context(), 2, kafka.TopicPartition{Topic: "pay", Partition: 1}); err != nil {
		t.Fatal(err)
	}
	c.settle("topics describe", `pay +1 +1 +\d+ +2,1 +1 `)
	c.want("topics describe", 0, `pay +1 .* under-replicated; offline: 2$`)
	c.want("status", 1, `^offline replicas +1: pay-1$`)
	const idle = "--ignore=broker-without-replicas"
	wantDiagnosis(t, "findings; under-replicated pay-1", zk, idle, znodesOnly)
	wantDiagnosis(t, "findings; log-dir-failed broker 2", zk, idle, patience)
	wantDiagnosis(t, "findings; log-dir-failed broker 2", zk, idle, patience, "--bootstrap-server", c.BootstrapServers())
}

func TestDoctorAsksTheBrokersOfAnEmptyZooKeeper(t *testing.T) {
	t.Parallel()
	c := startToolCluster(t, "--bootstrap-server")
	empty := treetest.New()
	empty.Delete(zkpaths.ClusterID)
	wantDiagnosis(t, "findings; data-lost /brokers/topics; no-brokers /brokers/ids; topic-not-in-zookeeper /brokers/topics/pay", treetest.Serve(t, empty.Tree), patience, "--bootstrap-server", c.BootstrapServers())

	empty.Set(zkpaths.ClusterID, zkpaths.EncodeClusterID("other"))
	_, err := callDoctor(t.Context(), "--zookeeper", treetest.Serve(t, empty.Tree), patience, "--bootstrap-server", c.BootstrapServers())
	if err == nil || !strings.Contains(err.Error(), "different clusters") {
		t.Errorf("brokers of another cluster: %v", err)
	}
}

func TestDoctorReadsTheBrokersFile(t *testing.T) {
	g, file := treetest.Healthy(), filepath.Join(t.TempDir(), "server.properties")
	g.State("log", 1, 11, 11)
	if err := os.WriteFile(file, []byte("min.insync.replicas=2\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	out, _ := callDoctor(t.Context(), znodesOnly, "--zookeeper", treetest.Serve(t, g.Tree), "--config", file)
	if !regexp.MustCompile(`(?s)under-min-isr +log-1.*not checked: the brokers' static settings`).MatchString(out) {
		t.Error(out)
	}
}
