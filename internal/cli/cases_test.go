package cli

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
)

// Every field case passes, and nothing in it is skipped.
func TestCases(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	if err := run(context.Background(), []string{"cases", "run", "../../testdata/cases"}, &out); err != nil {
		t.Errorf("%v\n%s", err, out.String())
	}
	for line := range strings.Lines(out.String()) {
		if !strings.HasPrefix(line, "pass ") && !strings.HasSuffix(line, " passed, 0 failed, 0 skipped\n") {
			t.Error(line)
		}
	}
	for _, id := range []string{"R-128", "R-129", "R-142"} {
		if !strings.Contains(out.String(), "pass "+id+" ") {
			t.Errorf("%s did not pass", id)
		}
	}
}

func TestCasesGenerate(t *testing.T) {
	file := filepath.Join(t.TempDir(), "R-000.json")
	data := `{"id":"R","given":{"brokers":[{"id":1,"epoch":5},{"id":2,"epoch":6}]},
	 "when":[{"do":"generate-topics","count":1,"name":"t","partitions":1,"replicas":[1]},
	  {"do":"tool","cmd":"generate","topics":["t"],"brokers":[7]},
	  {"do":"tool","cmd":"generate","topics":["t"],"brokers":[2],"rack_aware":false}],
	 "then":{"errors":[{"about":"broker 7","says":"not registered"}],
	  "result":{"proposed":{"partitions":[{"topic":"t","partition":0,"replicas":[2]}]}}}}`
	if err := os.WriteFile(file, []byte(data), 0o600); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := run(t.Context(), []string{"cases", "run", file}, &out); err != nil || !strings.Contains(out.String(), "1 passed") {
		t.Errorf("%v\n%s", err, out.String())
	}
}

func TestCasesThrottle(t *testing.T) {
	const rates = `"follower.replication.throttled.rate":"1000","leader.replication.throttled.rate":"1000"`
	for _, tc := range []struct {
		cmd            string
		to             int
		config, moving string
	}{{"execute", 2, rates, `"t-0"`}, {"execute-via-znode", 2, rates, `"t-0"`}, {"execute", 7, "", ""}} {
		file := filepath.Join(t.TempDir(), "R-000.json")
		plan := fmt.Sprintf(`{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[%d]}]}`, tc.to)
		data := fmt.Appendf(nil, `{"id":"R","given":{"brokers":[{"id":1,"epoch":5},{"id":2,"epoch":6}]},
		 "when":[{"do":"generate-topics","count":1,"name":"t","partitions":1,"replicas":[1]},{"do":"elect","broker":1},
		  {"do":"tool","cmd":%q,"plan":%q,"throttle":1000}],
		 "then":{"znodes":{"/config/brokers/1":%q},"states":{"reassigning":[%s]}}}`, tc.cmd, plan, `{"version":1,"config":{`+tc.config+`}}`, tc.moving)
		if err := os.WriteFile(file, data, 0o600); err != nil {
			t.Fatal(err)
		}
		if out, err := outputAndError(t, "cases run", file); err != nil || !strings.Contains(out, "1 passed") {
			t.Errorf("%+v: %v\n%s", tc, err, out)
		}
	}
}

// A signal ends the run at once, as it ends every one-shot command.
func TestCasesInterrupted(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(cmdutil.Interruption{Signal: os.Interrupt})
	var out strings.Builder
	if err := run(ctx, []string{"cases", "run", "../../testdata/cases"}, &out); cmdutil.ExitCode(err) != 130 || strings.Contains(out.String(), "passed") {
		t.Errorf("exit code %d, %v:\n%s", cmdutil.ExitCode(err), err, out.String())
	}
}
