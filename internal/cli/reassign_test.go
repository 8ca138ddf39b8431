package cli

import (
	"context"
	"encoding/json"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	executeStdin  = "reassign execute --reassignment-json-file -"
	verifyStdin   = "reassign verify --reassignment-json-file -"
	generateStdin = "reassign generate --topics-to-move-json-file -"
)

func movePay(replicas string) string {
	return `{"partitions":[{"topic":"pay","partition":0,"replicas":[` + replicas + `]}]}`
}

func TestExecuteDryRun(t *testing.T) {
	t.Parallel()
	eachWay(t, func(t *testing.T, c *toolCluster) {
		before := c.tree()
		c.stdin = movePay("1,9")
		c.want(executeStdin+" --dry-run", 1, `pay-0: broker 9 is not registered`)
		c.want(executeStdin, 1, map[string]string{
			"--zookeeper": `\Apay-0: broker 9 is not registered`, "--bootstrap-server": `\Apay-0  failed  INVALID_REPLICA_ASSIGNMENT`,
		}[c.way])
		c.stdin = movePay("1,3")
		c.want(executeStdin+" --dry-run --throttle 5", 0, `^move pay-0 from \[1,2\] to \[1,3\]$`)
		var got []clusteradmin.Result
		err := json.Unmarshal([]byte(c.want(executeStdin+" --dry-run -o json", 0, "to go back")), &got)
		if !slices.Equal(got, []clusteradmin.Result{{Item: "pay-0", Result: "planned", Plan: "move pay-0 from [1,2] to [1,3]"}}) {
			t.Errorf("%v, %v", got, err)
		}
		if after := c.tree(); after != before {
			t.Errorf("the tree was\n%s\nand is\n%s", before, after)
		}
	})
}

func TestGeneratedPlanIsExecuted(t *testing.T) {
	t.Parallel()
	eachWay(t, func(_ *testing.T, c *toolCluster) {
		for _, step := range []struct{ flags, cost, replicas string }{
			{"--broker-list [1,3]", "copies 2 replicas; changes 1 preferred leader", "1,3"},
			{"--broker-list 1,2 -o json", "copies 2 replicas", "1,2"},
			{"--broker-list 1,2", "nothing to do", "1,2"},
		} {
			c.stdin = `{"topics":[{"topic":"pay"}]}`
			c.stdin = c.want(generateStdin+" "+step.flags, 0, step.cost)
			c.want(executeStdin, 0, "^pay-0  started$")
			c.settle(verifyStdin, "pay-0  complete\npay-1  complete")
			c.want("topics describe", 0, `^pay +0 +1 +\d+ +`+step.replicas+` `)
		}
	})
}

func TestAssignOnePartition(t *testing.T) {
	t.Parallel()
	eachWay(t, func(_ *testing.T, c *toolCluster) {
		const assign = "reassign generate --assign "
		c.want(assign+"pay-7=1,2", 1, "no such partition")
		c.want(assign+"paid-0=1,2", 1, "no such topic")
		c.want(assign+"pay-0=1,9", 1, "broker 9 is not registered; start it, or change --assign")
		for _, bad := range []string{"*-0=1", "p?y-0=1", "pay=1", "pay-0", "pay-0=", "pay-0=1,1", "pay-0=1 --assign pay-0=2", "pay-0=1 pay", "pay-0=1 --decommission 2"} {
			c.want(assign+bad, 2, "--assign")
		}
		c.want(assign+"pay-0=1,2", 0, "nothing to do")
		c.want(assign+"pay-0=1", 0, "the replication factor drops to 1")
		c.stdin = c.want(assign+"pay-1=3,2", 0, "copies 1 replica")
		c.want(executeStdin, 0, "^pay-1  started$")
		c.settle(verifyStdin, "pay-1  complete")
		c.want("topics describe", 0, `^pay +0 +1 +\d+ +1,2 .*\npay +1 [ 23]+ \d+ +3,2 `) // the automatic rebalance may have run
	})
}

func TestThrottledMove(t *testing.T) {
	t.Parallel()
	eachWay(t, func(t *testing.T, c *toolCluster) {
		c.want("topics alter --topic pay --config leader.replication.throttled.replicas=1:2", 0, "")
		c.fault("pause", 3)
		c.stdin = movePay("1,3")
		c.want(executeStdin+" --throttle 1000000", 0, "^pay-0  started$")
		c.want(verifyStdin, 5, "^pay-0  in progress$")
		c.want(executeStdin+" --throttle 7", 4, "in progress")
		const rates = "follower.replication.throttled.rate=1000000 leader.replication.throttled.rate=1000000"
		for path, want := range map[string]string{
			"brokers/1": rates, "brokers/2": rates, "brokers/3": rates,
			"topics/pay": "follower.replication.throttled.replicas=0:3 leader.replication.throttled.replicas=1:2,0:1,0:2 retention.ms=7000000",
		} {
			got, err := zkpaths.DecodeConfig(path, []byte(c.ZooKeeper.Data("/config/"+path)))
			if strings.Join(cmdutil.Pairs(got), " ") != want || !strings.Contains(c.ZooKeeper.Dump(zkpaths.ConfigChanges), path) {
				t.Errorf("%s has %v (%v), want %s and an announcement", path, got, err, want)
			}
		}
		c.fault("resume", 3)
		c.want(verifyStdin+" --wait", 0, "^pay-0  complete$")
		if left := c.ZooKeeper.Dump("/config"); strings.Contains(left, "throttled") || !strings.Contains(left, "retention.ms") {
			t.Error(left)
		}
	})
}

func TestRollbackOfARepeatedPlan(t *testing.T) {
	t.Parallel()
	c := startToolCluster(t, "--bootstrap-server")
	c.fault("pause", 3)
	c.stdin = `{"partitions":[{"topic":"pay","partition":0,"replicas":[1,3]},{"topic":"pay","partition":1,"replicas":[1,2]}]}`
	const back = `^to go back, execute: .*"partition":0,"replicas":\[1,2\]`
	c.want(executeStdin+" --throttle 100KB", 0, back)
	c.settle(verifyStdin, "pay-0  in progress\npay-1  complete")
	const first = `to go back, use the rollback of the first execute\n`
	c.want(executeStdin+" --throttle 200KB --additional", 0, first+"throttle of")
	c.stdin = `{"partitions":[{"topic":"pay","partition":0,"replicas":[1,3]},{"topic":"pay","partition":1,"replicas":[3,2]}]}`
	c.want(executeStdin+" --additional", 0, first+`.*only now, execute: .*\[{"topic":"pay","partition":1,"replicas":\[1,2\]`)
}

// failingStart is a cluster that does not start moves.
type failingStart struct {
	clusteradmin.Admin
	err error
}

func (f failingStart) StartMoves(context.Context, []zkpaths.Reassignment) ([]clusteradmin.Result, error) {
	return nil, f.err
}

// After a refusal the throttles go. Without an answer they stay, and the user
// learns that the moves may be running.
func TestFailedStart(t *testing.T) {
	t.Parallel()
	eachWay(t, func(t *testing.T, c *toolCluster) {
		moves := []zkpaths.Reassignment{{Partition: kafka.TopicPartition{Topic: "pay"}, Replicas: []kafka.BrokerID{1, 3}}}
		for _, tc := range []struct {
			err     error
			inDoubt bool
		}{{errkind.Refused.Errorf("no"), false}, {kafka.RequestTimedOut, true}} {
			cmd := &cobra.Command{Use: "failing"}
			m := cmdutil.MutationFlags(cmd)
			cmd.RunE = func(cmd *cobra.Command, _ []string) error {
				return m.Run(cmd, func(ctx context.Context, admin clusteradmin.Admin) (clusteradmin.Change, error) {
					prepared, err := clusteradmin.PrepareMoves(ctx, admin, moves, false, 5)
					apply := prepared.Apply
					prepared.Apply = func(ctx context.Context, admin clusteradmin.Admin) ([]clusteradmin.Result, error) {
						return apply(ctx, failingStart{admin, tc.err})
					}
					return prepared, err
				})
			}
			_, said, _ := c.call("failing", cmd)
			left := c.ZooKeeper.Dump("/config")
			if strings.Contains(said, "the reassignments may have begun") != tc.inDoubt || strings.Contains(left, "throttled") != tc.inDoubt {
				t.Errorf("%s\n%s", said, left)
			}
		}
	})
}

func TestCancel(t *testing.T) {
	t.Parallel()
	eachWay(t, func(_ *testing.T, c *toolCluster) {
		c.want("reassign cancel --all", 1, "no such reassignment")
		c.fault("pause", 3)
		c.stdin = movePay("1,3")
		c.want(executeStdin, 0, "started")
		c.settle("topics describe", "1,3,2")
		c.want("reassign cancel --dry-run", 0, `^cancel pay-0: back to \[1,2\]$`)
		c.stdin = `{"topics":[{"topic":"pay"}]}`
		c.want(generateStdin+" --broker-list 1,2", 0, "pay-0: left out, already being reassigned$")
		c.want("reassign cancel --all", 0, "^pay-0  cancel")
		c.stdin = movePay("1,2")
		c.want(verifyStdin+" --wait", 0, "complete")
	})
}

func TestElectPreferred(t *testing.T) {
	t.Parallel()
	eachWay(t, func(_ *testing.T, c *toolCluster) {
		c.stdin = movePay("2,1")
		c.want(executeStdin, 0, "started")
		c.settle(verifyStdin, "complete")
		c.want("elect preferred --all-topic-partitions --dry-run", 0, `\Apreferred election of pay-0\n\z`)
		c.want("elect preferred --path-to-json-file -", 0, "^pay-0  (election requested|elected)$")
		c.settle("topics describe", "^pay +0 +2 ")
	})
}

func TestTopicMarkedForDeletionIsNotMoved(t *testing.T) {
	t.Parallel()
	c := startToolCluster(t, "--zookeeper")
	c.fault("kill", 2) // the deletion waits for it
	c.want("topics delete --topic pay", 0, "")
	c.stdin = `{"topics":[{"topic":"pay"}]}`
	if out := c.want(generateStdin+" --broker-list 1,3", 0, "pay: left out, marked for deletion$"); strings.Contains(out, "pay") {
		t.Error(out)
	}
	c.stdin = movePay("1,3")
	c.want(executeStdin+" --dry-run", 1, "topic pay is marked for deletion")
}

const oneBadMove = `{"partitions":[{"topic":"pay","partition":0,"replicas":[1,3]},{"topic":"pay","partition":1,"replicas":[1,9]}]}`

func TestRefusedPlanHasResults(t *testing.T) {
	t.Parallel()
	c := startToolCluster(t, "--zookeeper")
	c.stdin = oneBadMove
	var got []clusteradmin.Result
	err := json.Unmarshal([]byte(c.want(executeStdin+" -o json", 1, "broker 9")), &got)
	if !slices.Equal(got, []clusteradmin.Result{
		{Item: "pay-0", Result: "failed", Error: "not started, because another reassignment of the plan is refused"},
		{Item: "pay-1", Result: "failed", Error: "pay-1: broker 9 is not registered; start it, or change the file"},
	}) {
		t.Errorf("%v, %v", got, err)
	}
}

func TestBrokersStartTheValidMovesOfAPlan(t *testing.T) {
	t.Parallel()
	c := startToolCluster(t, "--bootstrap-server")
	before := c.tree()
	c.stdin = strings.Replace(oneBadMove, `"partition":1`, `"partition":7`, 1)
	c.want(executeStdin, 1, "no such partition: pay-7")
	c.stdin = oneBadMove
	c.want(executeStdin+" --dry-run", 5, `^move pay-0 from \[1,2\] to \[1,3\]\npay-1 +failed .*broker 9`)
	if after := c.tree(); after != before {
		t.Errorf("the tree was\n%s\nand is\n%s", before, after)
	}
	c.want(executeStdin, 5, "^pay-0  started\npay-1  failed +INVALID_REPLICA_ASSIGNMENT")
	c.settle(verifyStdin, "^pay-0  complete")
}
