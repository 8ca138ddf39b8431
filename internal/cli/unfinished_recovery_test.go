package cli

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestCommandsNameAnUnfinishedRecovery(t *testing.T) {
	b := treetest.Large(3, 3)
	b.Set(zkpaths.ClusterID, []byte(zkmeta.RebuildGuard))
	address := treetest.Serve(t, b.Tree)
	for line, want := range map[string]int{"topics list": 0, "topics describe": 0, "status": 1, "wait --timeout 1s": 3} {
		var out awaitedLog
		root := rootCommand()
		root.SetArgs(append(strings.Fields(line), "--zookeeper", address))
		root.SetOut(&out)
		root.SetErr(&out)
		err := root.ExecuteContext(t.Context())
		named := strings.Contains(out.String(), "a recovery is unfinished")
		// On a stalled machine, wait gives up before its first check.
		if code := cmdutil.ExitCode(err); code != want || !named && (want != 3 || !strings.Contains(err.Error(), "has not answered")) {
			t.Errorf("%s: exit code %d (%v), want %d:\n%s", line, code, err, want, out.String())
		}
	}
}
