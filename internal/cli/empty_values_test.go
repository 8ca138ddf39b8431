package cli

import (
	"io"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// An unset shell variable must not widen a command to everything.
func TestEmptyValueDoesNotMeanAll(t *testing.T) {
	t.Parallel()
	zk := " --zookeeper " + zktest.StartCluster(t).ZooKeeper.Connect()
	for line, want := range map[string]string{
		"reassign cancel --reassignment-json-file=" + zk:                    "PLAN is empty",
		"reassign cancel --reassignment-json-file= --dry-run=rehearse" + zk: "PLAN is empty",
		"rehearse cancel --reassignment-json-file=" + zk:                    "PLAN is empty",
	} {
		if err := run(t.Context(), strings.Fields(line), io.Discard); cmdutil.ExitCode(err) != 2 || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", line, err, want)
		}
	}
}

// Scripts pass optional variables to these flags.
func TestEmptyFlagOfAFaultMeansAll(t *testing.T) {
	t.Parallel()
	admin := " --admin " + startFaulty(t).c.Admin()
	expectZooKeeperExit(t, "fault lose-answer all --api EndTxn"+admin, 0, "EndTxn")
	expectZooKeeperExit(t, "fault clear-requests all --api="+admin, 0, "warning: --api is empty")
	if status := printedBy(t, strings.Fields("fault status 1"+admin)...); strings.Contains(status, "EndTxn") {
		t.Errorf("the fault is not cleared:\n%s", status)
	}
}
