package cli

import (
	"context"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zktest"
)

const (
	leaderReplicas, followerReplicas = "leader.replication.throttled.replicas", "follower.replication.throttled.replicas"
	leaderRate, followerRate         = "leader.replication.throttled.rate", "follower.replication.throttled.rate"
)

const (
	retire24    = "reassign generate --decommission 24 --broker-list 21,22,23"
	executeWait = "reassign execute --throttle 1000000 --wait --reassignment-json-file "
)

// unevenSnapshot saves the cluster of treetest.Uneven.
func unevenSnapshot(t *testing.T) (flag string) {
	file := filepath.Join(t.TempDir(), "k.jsonl")
	if err := snapshot.Save(t.Context(), file, treetest.Uneven().Tree, snapshot.Header{}); err != nil {
		t.Fatal(err)
	}
	return " --snapshot " + file
}

// stalledRollout is a process that waits for broker 21 to copy pay-2.
type stalledRollout struct {
	*toolCluster
	plan    string // its folder
	process *exec.Cmd
	output  strings.Builder
}

func eachStalledRollout(t *testing.T, planFlags string, test func(*testing.T, *stalledRollout)) {
	t.Parallel()
	for _, way := range bothWays {
		t.Run(way[2:], func(t *testing.T) {
			t.Parallel()
			plan := t.TempDir()
			printedBy(t, strings.Fields(retire24+" --out "+plan+" "+planFlags+unevenSnapshot(t))...)
			cluster := zktest.StartCluster(t, zktest.Release("3.9"), zktest.BrokerIDs(21, 22, 23, 24, 25), longSessions, noRebalance)
			c := &stalledRollout{plan: plan, toolCluster: &toolCluster{Cluster: cluster, t: t, way: way}}
			c.want("topics create --topic pay --replica-assignment 21:22,22:23,23:24,24:22,21:23,21:22 --config retention.ms=7000000", 0, "")
			c.settle("topics describe", `(pay +\d +2\d .*\n){6}`)
			c.fault("pause", 21)
			address := map[string]string{"--zookeeper": c.ZooKeeper.Connect(), "--bootstrap-server": c.BootstrapServers()}[way]
			ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
			c.process = testenv.Command(ctx, "zkcontroller", append(strings.Fields(executeWait+plan), way, address)...)
			c.process.Stdout, c.process.Stderr = &c.output, &c.output
			c.process.Env = append(os.Environ(), "GORACE=atexit_sleep_ms=0")
			defer func() { cancel(); _ = c.process.Wait() }()
			if err := c.process.Start(); err != nil {
				t.Fatal(err)
			}
			c.settle("topics describe", "23,21,24")
			test(t, c)
		})
	}
}

func (c *stalledRollout) ends(code int, pattern string) {
	c.t.Helper()
	if err := c.process.Wait(); c.process.ProcessState.ExitCode() != code || !regexp.MustCompile("(?s)"+pattern).MatchString(withoutProgress(c.output.String())) {
		c.t.Fatalf("%v, want exit code %d and %q:\n%s", err, code, pattern, &c.output)
	}
}

func (c *toolCluster) wantNoThrottles() {
	c.t.Helper()
	if left := c.ZooKeeper.Dump("/config"); strings.Contains(left, "throttled") || !strings.Contains(left, "retention.ms") {
		c.t.Error(left)
	}
}

func (c *toolCluster) wantSettings(entity, want string) {
	c.t.Helper()
	got, err := zkpaths.DecodeConfig(entity, []byte(c.ZooKeeper.Data("/config/"+entity)))
	if strings.Join(cmdutil.Pairs(got), " ") != want {
		c.t.Errorf("%s has %v (%v), want %s", entity, got, err, want)
	}
}

func TestExecuteAndWait(t *testing.T) {
	t.Run("throttles", func(t *testing.T) { // Kafka's own tool is in TestStockTools
		eachStalledRollout(t, "", func(t *testing.T, c *stalledRollout) {
			c.wantSettings("topics/pay", followerReplicas+"=2:21,3:23 "+leaderReplicas+"=2:23,2:24,3:24,3:22 retention.ms=7000000")
			for _, id := range []string{"21", "22", "23", "24"} {
				c.wantSettings("brokers/"+id, followerRate+"=1000000 "+leaderRate+"=1000000")
			}
			if slices.Contains(c.ZooKeeper.Children(zkpaths.ConfigBrokers), "25") {
				t.Error("broker 25 is throttled")
			}
			c.fault("resume", 21)
			c.ends(0, `^copies 2 replicas.*znode.*2 of 2 partitions moved\npay-2  complete\npay-3  complete\n$`)
			c.wantNoThrottles()
		})
	})
	t.Run("broker dies between batches", func(t *testing.T) {
		eachStalledRollout(t, "--batch 1", func(t *testing.T, c *stalledRollout) {
			c.fault("kill", 25)
			c.settle("zk ls /brokers/ids", `^24\n\z`)
			c.fault("resume", 21)
			c.ends(5, "pay-2  complete\npay-3  not started.*before batch 2 of 2: not registered: broker 25")
			c.wantNoThrottles()
			c.settle("topics describe", "")
			printed := regexp.MustCompile(`\n  zkcontroller (.*)`).FindAllStringSubmatch(c.output.String(), 2)
			printedBy(t, strings.Fields(printed[0][1])...)
			c.settle("reassign verify --reassignment-json-file "+c.plan, "pay-2  complete\npay-3  complete")
			printedBy(t, strings.Fields(printed[1][1])...)
			c.settle("topics describe", `^pay +2 +\d+ +\d+ +23,24 .*\npay +3 +\d+ +\d+ +24,22 `)
		})
	})
	t.Run("continues after a kill", func(t *testing.T) {
		eachStalledRollout(t, "--batch 1", func(_ *testing.T, c *stalledRollout) {
			_ = c.process.Process.Kill()
			c.ends(-1, "")
			c.fault("resume", 21)
			c.settle("reassign verify --preserve-throttles --reassignment-json-file "+c.plan, "pay-2  complete")
			c.want(executeWait+c.plan, 0, "pay-2  complete\npay-3  complete\n1 of 2 reassignments already done")
			c.wantNoThrottles()
		})
	})
	t.Run("interrupted and resumed", func(t *testing.T) {
		eachStalledRollout(t, "--batch 1", func(t *testing.T, c *stalledRollout) {
			_ = c.process.Process.Signal(os.Interrupt)
			c.ends(130, "the throttles stay, .*\nto continue")
			c.wantSettings("brokers/21", followerRate+"=1000000 "+leaderRate+"=1000000")
			notes := &awaitedLog{text: "1 in progress", seen: sync.OnceFunc(func() { c.fault("resume", 21) })}
			if out, _, code := c.callWith(notes, executeWait+c.plan); code != 0 {
				t.Error(code, out, notes)
			}
			c.wantNoThrottles()
		})
	})
	t.Run("interrupted and verified", func(t *testing.T) {
		eachStalledRollout(t, "--batch 1", func(t *testing.T, c *stalledRollout) {
			_ = c.process.Process.Signal(os.Interrupt)
			c.ends(130, "to remove the throttles .*:\n  zkcontroller reassign verify ")
			c.wantSettings("topics/pay", followerReplicas+"=2:21 "+leaderReplicas+"=2:23,2:24 retention.ms=7000000")
			c.fault("resume", 21)
			printedBy(t, strings.Fields(regexp.MustCompile(`reassign verify .*`).FindString(c.output.String()))...)
			c.wantNoThrottles()
		})
	})
}

func TestWaitKeepsOtherThrottles(t *testing.T) {
	t.Parallel()
	c := startToolCluster(t, "--zookeeper")
	c.stdin = `{"partitions":[{"topic":"pay","partition":1,"replicas":[2,1]}]}`
	c.want(executeStdin+" --throttle 7", 0, "")
	c.want(verifyStdin+" --wait --preserve-throttles", 0, "")
	c.stdin = movePay("1,3")
	c.want(executeStdin+" --wait --throttle 9", 0, "complete")
	c.wantSettings("topics/pay", leaderReplicas+"=1:2,1:1 retention.ms=7000000")
	c.wantSettings("brokers/1", followerRate+"=7 "+leaderRate+"=7")
	c.wantSettings("brokers/3", "")

	c.stdin = movePay("3,1")
	c.want(executeStdin+" --wait --throttle 7", 0, "complete") // the rate that is there already
	c.wantSettings("brokers/1", followerRate+"=7 "+leaderRate+"=7")
	c.wantSettings("brokers/2", followerRate+"=7 "+leaderRate+"=7")
	c.wantSettings("brokers/3", "")
	c.want(verifyStdin, 0, "brokers/1: throttle removed: ")
}

func TestBatchWaitsForMinISR(t *testing.T) {
	t.Chdir(t.TempDir())
	c := startToolCluster(t, "--zookeeper")
	c.want("topics create --topic thin --replica-assignment 1:3 --config min.insync.replicas=2", 0, "")
	c.settle("topics describe", "^thin +0 +1 ")
	c.fault("kill", 3)
	c.settle("topics describe --under-min-isr-partitions", "thin")
	c.want("reassign generate --topics p* --replication-factor 1 --batch 1 --out plan", 0, "2 reassignments in 2 batches")
	c.want(executeWait+"plan --dry-run", 0, "^move pay-0 .*\nmove pay-1 ")
	c.want(executeWait+"plan", 5, "before batch 2 of 2: under min.insync.replicas: thin-0")
	c.fault("kill", 1)
	c.settle("topics describe --unavailable-partitions", "thin")
	c.want(executeWait+"plan", 5, "before batch 2 of 2: without a leader: .*thin-0")
}

func TestStandaloneControllerGetsNoReplicas(t *testing.T) {
	t.Parallel()
	eachWay(t, func(_ *testing.T, c *toolCluster) {
		c.want("reassign generate --replication-factor 4", 1, "than the 3 available")
	})
}

func TestGenerateCommand(t *testing.T) {
	t.Chdir(t.TempDir())
	from := unevenSnapshot(t)
	t.Run("blocks of Kafka's tool", func(t *testing.T) {
		lines := strings.Split(printedBy(t, strings.Fields("reassign generate --topics pay --broker-list 21,22,23"+from)...), "\n")
		if len(lines) != 6 || lines[0] != "Current partition replica assignment" || lines[2] != "" || lines[3] != "Proposed partition reassignment configuration" {
			t.Fatal(lines)
		}
		for _, line := range []string{lines[1], lines[4]} {
			if moves, err := zkpaths.DecodeReassignments([]byte(line), false); len(moves) != 6 {
				t.Errorf("%s: %v", line, err)
			}
		}
	})
	printedBy(t, strings.Fields(retire24+" --batch 1 --out plan"+from)...)
	for line, want := range map[string]string{
		retire24 + " --out plan" + from:                  "not empty",
		retire24 + " --max-bytes 5" + from:               "need partition sizes",
		retire24 + " --batch 1":                          "give --out",
		retire24 + " --max-moves 0":                      "at least 1",
		retire24 + ",24":                                 "in both",
		retire24 + " --balance disks":                    "give replicas,",
		retire24 + " --balance bytes,replicas":           "not both",
		retire24 + " --topics=":                          "neither a topic nor a pattern",
		retire24 + " --topics a --all-topics":            "only one",
		"reassign generate --all-topics":                 "no goal",
		"reassign execute --reassignment-json-file plan": "give --wait",
	} {
		if err := run(t.Context(), strings.Fields(line), io.Discard); cmdutil.ExitCode(err) != 2 || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", line, err, want)
		}
	}
}
