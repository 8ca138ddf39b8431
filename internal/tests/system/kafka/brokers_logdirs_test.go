package kafka

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// Kafka's tools move a replica between two log directories and back. A real broker begins the
// first move and ours finishes it; with the second it is the other way round.
func TestMovesBetweenLogDirsChangeHands(t *testing.T) {
	requireAllTransactions(t)
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 5*patience)
	defer cancel()
	const records, throttle = 1000, "replica.alter.log.dirs.io.max.bytes.per.second"
	zk, root := testenv.ZooKeeper(t).Addr(), folder(t)
	a, b, plan := filepath.Join(root, "a"), filepath.Join(root, "b"), filepath.Join(root, "plan.json")
	settings := []string{"log.dirs=" + a + "," + b, "replica.fetch.max.bytes=1000", "controlled.shutdown.enable=false"}
	theirs := testenv.KafkaBroker(t, zk, "3.9.1", settings...)
	k := startTools(t, theirs.Addr()).on(t)
	createOn(ctx, t, kafkaClient(t, theirs.Addr()), "t", nil, []int32{1})
	for from := 0; from < records; from += 100 { // many batches: the throttle lets one fetch pass every 11 s
		produceMixed(ctx, t, []string{theirs.Addr()}, "t", from, 100)
	}
	want := checksum(ctx, t, []string{theirs.Addr()}, "t", records)
	if in, _ := filepath.Glob(filepath.Join(b, "t-0")); in != nil {
		a, b = b, a
	}

	underWay := func() {
		k.want([]string{`"partition":"t-0","size":[1-9]\d*,"offsetLag":[1-9]\d*,"isFuture":true`}, logDirsTool, "--describe", "--topic-list", "t")
		k.once([]string{"t-0-1 is still in progress"}, moveTool, "--verify", "--reassignment-json-file", plan)
	}
	begin := func(to string) {
		write(t, plan, fmt.Sprintf(`{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[1],"log_dirs":[%q]}]}`, to))
		k.want([]string{"Completed updating"}, configTool, "--alter", "--broker", "1", "--add-config", throttle+"=1")
		awaitConfigChanges(t, k.bootstrap, filepath.Base(to))
		k.once([]string{"Successfully started moving log directory to " + regexp.QuoteMeta(to)}, moveTool,
			"--execute", "--reassignment-json-file", plan, "--replica-alter-log-dirs-throttle", "1")
		underWay()
	}
	finish := func(from string) {
		underWay()
		k.want([]string{"Completed updating"}, configTool, "--alter", "--broker", "1", "--delete-config", throttle)
		k.want([]string{"t-0-1 completed successfully"}, moveTool, "--verify", "--reassignment-json-file", plan)
		if got := checksum(ctx, t, []string{k.bootstrap}, "t", records); got != want {
			t.Errorf("the records have the checksum %s after the move, %s before", got, want)
		}
		if left, _ := filepath.Glob(filepath.Join(from, "t-0")); left != nil {
			t.Errorf("%s is left", left)
		}
	}

	begin(b)
	theirs.Stop()
	ours := startBroker(t, zk, 1, true, settings...)
	awaitHealthy(t, zk, 1)
	k.bootstrap = ours.addr
	finish(a)

	begin(a)
	ours.Stop(patience)
	if err := theirs.Start(); err != nil {
		t.Fatal(err)
	}
	k.bootstrap = theirs.Addr()
	finish(b)
}
