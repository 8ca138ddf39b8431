package cli

import (
	"io"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// An unset shell variable must not widen a command to everything.
func TestEmptyValueDoesNotMeanAll(t *testing.T) {
	t.Parallel()
	zk := " --zookeeper " + zktest.StartCluster(t).ZooKeeper.Connect()
	admin := " --admin " + testenv.ZooKeeper(t).Addr() + " --timeout 1s" // no command gets as far as to call it
	for line, want := range map[string]string{
		"reassign cancel --reassignment-json-file=" + zk:                            "PLAN is empty",
		"reassign cancel --reassignment-json-file= --dry-run=rehearse" + zk:         "PLAN is empty",
		"rehearse cancel --reassignment-json-file=" + zk:                            "PLAN is empty",
		"fault clear-requests all --api=" + admin:                                   "--api is empty",
		"broker fault --broker 1 --op fail-log-dir --partitions=" + admin:           "--partitions is empty",
		"broker fault --broker 1 --op answer --error NOT_CONTROLLER --api=" + admin: "--api is empty",
	} {
		if err := run(t.Context(), strings.Fields(line), io.Discard); cmdutil.ExitCode(err) != 2 || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", line, err, want)
		}
	}
}
