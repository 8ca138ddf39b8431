package kafka

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// Brokers from Kafka 2.6.0 to 3.4.0 delete a replica only for a leader epoch that is higher than the one they know.

// hostedTopics returns the topics of which a broker has a log.
func hostedTopics(t *testing.T, admin *kadm.Client, broker int32) (topics []string) {
	t.Helper()
	dirs, err := admin.DescribeBrokerLogDirs(t.Context(), broker, nil)
	if err != nil {
		t.Fatalf("describe the log directories of broker %d: %v", broker, err)
	}
	dirs.EachPartition(func(p kadm.DescribedLogDirPartition) { topics = append(topics, p.Topic) })
	slices.Sort(topics)
	return topics
}

// ZooKeeper is so slow that a new leader takes the old one out of the ISR before the controller can.
func TestSlowZooKeeperLeavesNoOldReplica(t *testing.T) {
	testenv.Require(t, testenv.Java)
	moves := 3
	if testenv.Full() {
		moves = 50
	}
	server := testenv.ZooKeeper(t, testenv.On(testenv.Apache)).Addr()
	for _, protocol := range []string{"2.3", "2.6", "3.9"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			chroot := "/" + protocol
			conn, _, err := zk.Connect([]string{server}, 30*time.Second, zk.WithLogger(log.New(io.Discard, "", 0)))
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			create := func(path, data string) {
				if _, err := conn.Create(chroot+path, []byte(data), 0, zk.WorldACL(zk.PermAll)); err != nil {
					t.Fatalf("create %s: %v", path, err)
				}
			}

			program.Start(t, "brokers", "broker", "--zookeeper", server+chroot, "--ids", "1-2", "--profile", protocol,
				"--set", "replica.lag.time.max.ms=400", "--set", "replica.fetch.wait.max.ms=50")
			testenv.Eventually(t, "the brokers are registered", func() bool {
				ids, _, _ := conn.Children(chroot + "/brokers/ids")
				return len(ids) == 2
			})
			link := testenv.NewProxy(t, server)
			program.RunController(t, link.Addr()+chroot, 1000).AwaitMatch(`(elected controller)`)
			for n := range moves {
				create(fmt.Sprint("/brokers/topics/t", n), `{"version":1,"partitions":{"0":[1]}}`)
			}
			var registration struct{ Port int }
			if data, _, err := conn.Get(chroot + "/brokers/ids/1"); err != nil || json.Unmarshal(data, &registration) != nil {
				t.Fatalf("the registration of broker 1 is %q: %v", data, err)
			}
			admin := kadm.NewClient(kafkaClient(t, fmt.Sprint("127.0.0.1:", registration.Port)))
			testenv.Eventually(t, "broker 1 has all topics", func() bool {
				dirs, _ := admin.DescribeBrokerLogDirs(t.Context(), 1, nil) // fails until it knows the brokers
				return len(dirs.SortedPartitions()) == moves
			})

			link.DelayAt(testenv.Up, "", 250*time.Millisecond)
			for n := range moves {
				create("/admin/reassign_partitions", fmt.Sprintf(`{"version":1,"partitions":[{"topic":"t%d","partition":0,"replicas":[2]}]}`, n))
				testenv.Eventually(t, "the plan is gone", func() bool {
					exists, _, err := conn.Exists(chroot + "/admin/reassign_partitions")
					return err == nil && !exists
				})
			}
			testenv.Eventually(t, "broker 1 has answered all deletions", func() bool {
				notes, _, err := conn.Children(chroot + "/admin/zkcontroller_delete_replicas")
				answered := err == nil || errors.Is(err, zk.ErrNoNode)
				return answered && len(notes) == 0
			})
			if left := hostedTopics(t, admin, 1); len(left) > 0 {
				t.Errorf("%d of %d replicas stay on the old broker: %v", len(left), moves, left)
			}
			if moved := hostedTopics(t, admin, 2); len(moved) != moves {
				t.Errorf("the new broker has only %v", moved)
			}
		})
	}
}

// A limit that docs/running.md states. Kafka's own controller has it too (KAFKA-13972).
func TestCancellationLeavesAReplicaOnKafka282(t *testing.T) {
	testenv.Require(t, testenv.Kafka)
	addr := testenv.ZooKeeper(t, testenv.On(testenv.Apache)).Addr()
	brokers, admin := startKafkas(t, "2.8.2", addr, 2, map[string]string{})
	listener := fmt.Sprint("127.0.0.1:", testenv.FreePort(t))
	controller := program.Start(t, "controller", "run", "--zookeeper", addr, "--broker-id", "1000", "--listener", "PLAINTEXT://"+listener, "--take-over")
	awaitController(t, brokers, 1000, 3)
	program.Must(t, "zk", "create", "-y", "--zookeeper", addr, "/brokers/topics/t", `{"version":1,"partitions":{"0":[1]}}`)
	testenv.Eventually(t, "broker 1 has the topic", func() bool { return len(hostedTopics(t, admin, 1)) == 1 })
	reassign := func(target []int32) {
		r := kmsg.NewPtrAlterPartitionAssignmentsRequest()
		r.Topics = []kmsg.AlterPartitionAssignmentsRequestTopic{{Topic: "t",
			Partitions: []kmsg.AlterPartitionAssignmentsRequestTopicPartition{{Replicas: target}}}}
		resp, err := r.RequestWith(t.Context(), kafkaClient(t, listener).SeedBrokers()[0])
		if err != nil || resp.ErrorCode != 0 || resp.Topics[0].Partitions[0].ErrorCode != 0 {
			t.Fatalf("reassign to %v: %+v, %v", target, resp, err)
		}
	}

	brokers[0].Kill() // so that broker 2 cannot join the ISR; the session outlasts the test
	second := kafkaClient(t, brokers[1].addr).SeedBrokers()[0]
	secondHasReplica := func() bool {
		resp, err := kmsg.NewPtrDescribeLogDirsRequest().RequestWith(t.Context(), second)
		if err != nil {
			t.Fatalf("describe the log directories of broker 2: %v", err)
		}
		return len(resp.Dirs[0].Topics) > 0
	}
	reassign([]int32{2})
	testenv.Eventually(t, "broker 2 has the new replica", secondHasReplica)
	reassign(nil)
	controller.AwaitMatch(`(broker did not delete replicas).*FENCED_LEADER_EPOCH`)
	if !secondHasReplica() {
		t.Error("broker 2 has deleted its replica, so the limit no longer holds")
	}
	if out, _ := program.Run(t, "doctor", "--zookeeper", addr, "--probe", "--all"); !strings.Contains(out, "stray-replica") {
		t.Errorf("doctor reports no stray replica:\n%s", out)
	}
}
