package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// awaitLogged waits until a line of an event log matches a pattern.
func awaitLogged(t *testing.T, path, pattern string) {
	t.Helper()
	line := regexp.MustCompile(pattern)
	eventually(t, func() error {
		if text, err := os.ReadFile(path); !line.Match(text) {
			return fmt.Errorf("the event log lacks %s (%v):\n%s", pattern, err, text)
		}
		return nil
	})
}

// logWitness returns the event log of a controller whose brokers are silent twice. The first time, requests wait for
// a witness. The second time, a broker's failure waits, and a new topic behind it.
func logWitness(t *testing.T) []byte {
	zk, admin, path := freeAddress(t), freeAddress(t), filepath.Join(t.TempDir(), "events.jsonl")
	t.Run("record", func(t *testing.T) {
		do := func(args, want string) { awaitOutput(t, args+" --zookeeper "+zk, want) }
		fault := func(op string, ids ...int) {
			for _, id := range ids {
				awaitOutput(t, fmt.Sprint("fault ", op, " ", id, " --admin ", admin), "")
			}
		}
		awaitHeld := func(event string) { awaitLogged(t, path, `"event":"`+event+`".*"no_broker_answered":true`) }
		start(t, "zookeeper --listen "+zk)
		start(t, "run --broker-id 100 --listener PLAINTEXT://"+freeAddress(t)+" --record "+path+" --zookeeper "+zk)
		start(t, "broker --ids 1-3 --admin "+admin+" --zookeeper "+zk)
		for id := range 3 {
			do(fmt.Sprint("status --health --broker ", id+1), "")
		}
		do("topics create --topic orders --replica-assignment 2:1", "")
		do("topics create --topic a --replica-assignment 1:2", "")
		do("topics describe --topic a -o json", `"leader": 1`)
		fault("restart", 2)
		do("wait", "")

		fault("freeze", 1, 2, 3)
		do(`zk create /admin/preferred_replica_election {"version":1,"partitions":[{"topic":"orders","partition":0}]} --force`, "")
		awaitHeld("ReplicaLeaderElection")
		do(`zk create /admin/reassign_partitions {"version":1,"partitions":[{"topic":"a","partition":0,"replicas":[1,3]}]} --force`, "")
		awaitHeld("ZkPartitionReassignment")
		fault("thaw", 1, 2, 3)
		do("topics describe --topic orders -o json", `"leader": 2`)
		do("reassign verify --reassignment-json-file testdata/plan.json", "")

		fault("freeze", 1, 3)
		fault("kill", 2)
		awaitLogged(t, path, "a broker is gone, but leaders and ISRs stay as they are")
		do(`zk create /brokers/topics/b {"version":1,"partitions":{"0":[3,1]}} --force`, "")
		awaitHeld("TopicChange")
		fault("thaw", 1, 3)
		do("topics describe --topic orders -o json", `"leader": 1`)
		do("topics describe --topic b -o json", `"leader": 3`)
	})
	text, err := os.ReadFile(path)
	must(t, err)
	return text
}

// logGuard returns the event log of a controller with the guard against lost disks. The last member of an ISR returns
// empty, and its partition waits until an unclean election chooses the other replica.
func logGuard(t *testing.T) []byte {
	zk, admin, path := freeAddress(t), freeAddress(t), filepath.Join(t.TempDir(), "events.jsonl")
	t.Run("record", func(t *testing.T) {
		do := func(args, want string) { awaitOutput(t, args+" --zookeeper "+zk, want) }
		start(t, "zookeeper --listen "+zk)
		start(t, "run --guard-lost-disks --broker-id 100 --listener PLAINTEXT://"+freeAddress(t)+" --record "+path+" --zookeeper "+zk)
		start(t, "broker --ids 1,3 --admin "+admin+" --zookeeper "+zk)
		do("status --health --broker 1", "")
		do("status --health --broker 3", "")
		broker3 := brokerAddresses(t, zk)[1]
		t.Run("broker 2", func(t *testing.T) { // its records are in memory, and end with the process
			start(t, "broker --ids 2 --zookeeper "+zk+" --config "+brokerConfig(t, "controlled.shutdown.enable=false\n"))
			do("status --health --broker 2", "")
			fill(t, zk, "2:1")
			awaitOutput(t, "fault stop 1 --admin "+admin, "")
		})
		do("topics describe --topic orders -o json", `"leader": -1`)
		awaitOutput(t, "fault start 1 --admin "+admin, "")
		start(t, "broker --ids 2 --zookeeper "+zk)
		awaitLogged(t, path, "has no folder for it, and there are records on broker 1")
		awaitOutput(t, "elect unclean orders-0 orders-1 --longest --yes --bootstrap-server "+broker3, "")
		do("topics describe --topic orders -o json", `"leader": 1`)
	})
	text, err := os.ReadFile(path)
	must(t, err)
	return text
}

// TestReplayOfWaits replays to their ends the logs in which "run" waits for answers of the brokers. Other logs have
// no event that was held, and no answer about folders.
func TestReplayOfWaits(t *testing.T) {
	t.Parallel()
	for name, write := range map[string]func(*testing.T) []byte{"witness": logWitness, "guard": logGuard} {
		t.Run(name, func(t *testing.T) {
			recordFile(t, name+".jsonl", func() []byte { return write(t) })
			for _, path := range recordings(t, name+".jsonl") {
				t.Run(releaseOf(path), func(t *testing.T) { checkReplay(t, path, false) })
			}
		})
	}
}
