package cli

import (
	"io"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
)

// faultScript runs the fault command once for each step. A step's second part matches the output,
// or the exit code and the error.
func faultScript(t *testing.T, steps ...[2]string) {
	t.Helper()
	for _, step := range steps {
		var out strings.Builder
		if err := run(t.Context(), strings.Fields("fault "+step[0]), &out); err != nil {
			out.WriteString(string(rune('0'+cmdutil.ExitCode(err))) + " " + err.Error())
		}
		if !regexp.MustCompile("^" + step[1]).MatchString(out.String()) {
			t.Errorf("fault %s: %q, want %s", step[0], &out, step[1])
		}
	}
}

func TestFaultStatusShowsWhatClearLeaves(t *testing.T) {
	c, _ := devWithRoutes(t, "--topic", "t:1:3")
	t.Setenv(cmdutil.AdminVariable, c.admin)
	faultScript(t, [][2]string{
		{"status", "no fault is in force\n$"},
		{"pause 2", ""}, {"cut 2 --peer 1", ""}, {"kill 3", ""}, {"lose-answer 1 --api EndTxn", ""},
		{"status 2", "broker 2 is running\nfault: broker 2 paused replication\nfault: broker 2 cut off \\(peer 1\\)\nPARTITION"},
		{"status 2 -o json", `(?s).*"faults": \[.*"op": "pause"`},
		{"clear 2", "broker 2 cleared of answer, .*\nThese remain; fault heal ends all:\nfault: broker 2 paused replication\n$"},
		{"clear 2 -o json", `(?s).*"remaining": .*"op": "pause"`},
		{"status all", "fault: broker 2 paused replication\nfault: broker 3 killed\nfault on broker 1: .*EndTxn.*\n$"},
		{"clear all", "2 .* run fault heal"},
		{"heal 2", "2 a broker's id does not apply to fault heal"},
		{"heal", "all faults ended\n$"},
		{"status", "no fault is in force\n$"},
		{"clear 2", "broker 2 cleared of faults\n$"},
	}...)
}

func TestFaultCutsABrokerOffFromZooKeeper(t *testing.T) {
	c, _ := devWithRoutes(t, "--topic", "t:1:3")
	t.Setenv(cmdutil.AdminVariable, c.admin)
	faultScript(t, [][2]string{
		{"cut 2 --peer zookeeper", "2 ZooKeeper is no peer; run fault cut-zookeeper"},
		{"cut 2 ZooKeeper", "2 ZooKeeper is no peer; run fault cut-zookeeper"},
		{"cut 2 --peer controller", `2 --peer "controller": give a broker's id, or 1000`},
		{"cut-zookeeper 2 --peer 1", "2 --peer does not apply"},
		{"cut-zookeeper 2", "broker 2 cut off from ZooKeeper\n$"},
		{"cluster", `(?s).*\n2 +\S+ +- +cut off from ZooKeeper\n`},
		{"status 2", "broker 2 is running, and not registered in ZooKeeper\nfault: broker 2 cut off from ZooKeeper\n"},
		{"delete-topic --topic t", "1 the deletion of topic t would wait for broker 2"},
		{"mend 2", "broker 2 reconnected\n$"},
		{"cluster", `(?s).*\n2 +\S+ +- +up\n`},
		{"kill-at-request all --api Produce", "all brokers: the next Produce request kills its broker\n$"},
		{"kill-at-request 2 --api Fetch --times 2", "broker 2: the next 2 Fetch requests kill their brokers\n$"},
	}...)
}

func TestFaultChangesTheCluster(t *testing.T) {
	dir := t.TempDir()
	c, ready := devWithRoutes(t, "--topic", "t:1:3", "--racks", "a,b", "--data-dir", dir)
	t.Setenv(cmdutil.AdminVariable, c.admin)
	servers := strings.Split(ready["bootstrap_servers"], ",")
	consumer, err := kgo.NewClient(kgo.SeedBrokers(servers...), kgo.ConsumerGroup("a/b"), kgo.ConsumeTopics("t"), kgo.ClientID("c"))
	if err != nil {
		t.Fatal(err)
	}
	faultScript(t, [2]string{"group a/b --members 1", `coordinator +broker \d\nstate +Stable\nmember +c: t-0\n$`})
	faultScript(t, [2]string{"group a/b --reading", `coordinator +broker \d\nstate +Stable\n`})
	consumer.Close()
	faultScript(t, [][2]string{
		{"group x", `1 group "x" does not exist; the cluster has "a/b"`},
		{"group a/b --committed t-0:1 --timeout 10ms", `1 waited 10ms for group "a/b" to commit t-0:1; it is Empty`},
		{"group a/b --committed t-0 --timeout 10ms", `1 waited .*; if t-0 is a partition, it needs an offset: t-0:OFFSET`},
		{"group x --committed t-0 --timeout 10ms", `1 waited .*t-0:OFFSET`},
		{"group a/b --committed t", `coordinator +broker \d\nstate +Empty\n`},
		{"group a/b --committed t,u --timeout 10ms", `1 waited 10ms for group "a/b" to commit all of t, u; topic "u" does not exist`},
		{"group a/b --committed t,t-0:1 --timeout 10ms", `1 waited 10ms for group "a/b" to commit t-0:1 and commit all of t; it is Empty`},
		{"group a/b --committed t,", `2 committed "t,": give topics, or partitions with offsets`},
		{"group a/b --committed t:1", `2 committed "t:1": give topics, or partitions with offsets`},
		{"group a/b --reading --timeout 10ms", `1 waited 10ms for group "a/b" to read; it is Empty`},
		{"kill 1 --reading", "2 --reading does not apply to fault kill"},
		{"group a/b --members 0", `2 members "0": give a number from 1, or any`},
		{"change-address 2", `broker 2 started at 127.0.0.1:\d+\n$`},
		{"change-address 7", "1 broker 7 does not exist"},
		{"add-broker --rack c", `1 rack "c" does not exist; the cluster has a, b`},
		{"add-broker 3 --rack b", "1 the id 3 is not free"},
		{"add-broker 7 --rack b", `broker 7 started at 127.0.0.1:\d+\n$`},
		{"move-leader 7", "2 fault move-leader needs --partitions"},
		{"move-leader 7 --partitions t-0", "broker 7 leads t-0\n$"},
		{"cluster", `BROKER +ADDRESS +RACK +STATE\n1 +\S+ +a +controller\n2 +\S+ +b +up\n3 +\S+ +a +up\n7 +\S+ +b +up\n$`},
		{"cluster --peer 1", "2 --peer does not apply to fault cluster"},
		{"kill 1 --rack a", "2 --rack does not apply to fault kill"},
		{"delete-topic --topic t", "topic t deleted\n$"},
		{"delete-topic --topic t", `1 topic "t" does not exist`},
	}...)
	if conn, err := net.Dial("tcp", servers[1]); err == nil {
		conn.Close()
		t.Errorf("the old address of broker 2 is still open")
	}
	if _, err := os.Stat(filepath.Join(dir, "broker-7", "meta.properties")); err != nil {
		t.Error(err)
	}
}

func TestDevRefusesRacks(t *testing.T) {
	for flags, want := range map[string]string{"--racks a,,b": "a rack has no name", "--racks a,b,c,d": "too many for 3 brokers", "--racks a --load x": "not both"} {
		if err := run(t.Context(), strings.Fields("dev "+flags), io.Discard); cmdutil.ExitCode(err) != 2 || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", flags, err)
		}
	}
}
