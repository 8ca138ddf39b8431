package kafka

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Two brokers of Kafka under Kafka's controller. Broker 2 loses a log directory, and then all of them.
func TestRehearsalsOfLostDisks(t *testing.T) {
	requireOurs(t)
	t.Parallel()
	zk, disks := testenv.ZooKeeper(t).Addr(), folder(t)
	a, b := filepath.Join(disks, "a"), filepath.Join(disks, "b")
	one := startKafka(t, "3.9.1", zk, 1, map[string]string{"min.insync.replicas": "1"})
	awaitBrokers(t, zk, 1)
	two := startKafka(t, "3.9.1", zk, 2, map[string]string{"log.dirs": a + "," + b, "min.insync.replicas": "2", "replica.high.watermark.checkpoint.interval.ms": "200"})
	awaitBrokers(t, zk, 1, 2)
	client, conn := kafkaClient(t, one.addr), dialZooKeeper(t, zk)
	says := func(line string, want ...string) {
		t.Helper()
		var out string
		defer func() { t.Logf("%s:\n%s", line, out) }()
		testenv.Eventually(t, line+" says "+strings.Join(want, ", "), func() bool {
			out, _ = program.Run(t, append(strings.Fields(line), "--zookeeper", zk)...)
			for _, w := range want {
				if !strings.Contains(strings.Join(strings.Fields(out), " "), w) {
					return false
				}
			}
			return true
		})
	}
	createOn(t.Context(), t, client, "ledger", nil, []int32{2, 1})
	produceSome(t.Context(), t, client, "ledger")
	createOn(t.Context(), t, client, "old", nil, []int32{1, 2})
	awaitHealthy(t, zk, 2)
	says("rehearse stop 1 --probe", "not safe", "under-min-isr", "1 (broker 1) or 2 (broker 2)")

	var dirs []string
	testenv.Eventually(t, "broker 2 has old-0", func() bool {
		dirs, _ = filepath.Glob(filepath.Join(disks, "*", "old-0"))
		return len(dirs) == 1
	})
	failed := filepath.Dir(dirs[0])
	if err := os.Rename(failed, failed+".gone"); err != nil {
		t.Fatal(err)
	}
	write(t, failed, "")
	says("rehearse delete --topic old --probe", "not safe", "broker 2 has a failed log directory "+failed)
	program.Must(t, "topics", "delete", "--topic=old", "--zookeeper", zk)
	says("rehearse failover --bootstrap-server "+one.addr, "the deletion would still not end: broker 2 has a failed log directory")

	one.leaveKafka(t)
	testenv.Eventually(t, "broker 2 is the controller, and alone in sync", func() bool {
		status, _ := program.StatusOf(t, zk)
		state, _, _ := conn.Get(zkpaths.TopicPath("ledger") + "/partitions/0/state")
		return status.ControlledBy(2) && strings.Contains(string(state), `"isr":[2]`)
	})
	if exists, _, err := conn.Exists(zkpaths.TopicPath("old")); !exists {
		t.Fatalf("the deletion has ended at the failover: %v", err)
	}
	two.leaveKafka(t)
	one.again(t)
	awaitBrokers(t, zk, 1)
	says("rehearse wipe 2", "not safe", "would-erase-records ledger-0")

	size := func() int64 {
		info, err := os.Stat(filepath.Join(filepath.Dir(one.argv[len(one.argv)-1]), "logs", "ledger-0", "00000000000000000000.log"))
		if err != nil {
			return -1
		}
		return info.Size()
	}
	if size() <= 0 {
		t.Fatal("broker 1 has no records")
	}
	if err := os.RemoveAll(disks); err != nil {
		t.Fatal(err)
	}
	two.again(t)
	testenv.Eventually(t, "broker 1 truncates its log, as predicted", func() bool { return size() == 0 })
}
