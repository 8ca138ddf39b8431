package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// runCommand returns the exit code and all that the command prints.
func runCommand(ctx context.Context, args ...string) (int, string) {
	var out strings.Builder
	code := command(ctx, args, &out, &out)
	return code, out.String()
}

// Every field case passes, and nothing in it is skipped.
func TestCases(t *testing.T) {
	code, out := runCommand(t.Context(), "run", caseDir)
	if code != 0 {
		t.Errorf("exit code %d\n%s", code, out)
	}
	for line := range strings.Lines(out) {
		if !strings.HasPrefix(line, "pass ") && !strings.HasSuffix(line, " passed, 0 failed, 0 skipped\n") {
			t.Error(line)
		}
	}
	for _, id := range []string{"R-128", "R-129", "R-142"} {
		if !strings.Contains(out, "pass "+id+" ") {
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
	if code, out := runCommand(t.Context(), "run", file); code != 0 || !strings.Contains(out, "1 passed") {
		t.Errorf("exit code %d\n%s", code, out)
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
		if code, out := runCommand(t.Context(), "run", file); code != 0 || !strings.Contains(out, "1 passed") {
			t.Errorf("%+v: exit code %d\n%s", tc, code, out)
		}
	}
}

func TestCasesInterrupted(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if code, out := runCommand(ctx, "run", caseDir); code == 0 || strings.Contains(out, "passed") {
		t.Errorf("exit code %d:\n%s", code, out)
	}
}

func TestExitCodes(t *testing.T) {
	t.Chdir(t.TempDir())
	const unmet = `{"id":"R-999","given":{"znodes":{"/a":"1"}},"when":[{"do":"settle"}],"then":{"absent":["/a"]}}`
	for _, name := range []string{"unmet.json", "huge.json"} {
		if err := os.WriteFile(name, []byte(unmet), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Truncate("huge.json", 65<<20); err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		line string
		code int
		says string
	}{
		{"run", 2, "usage"},
		{"play unmet.json", 2, "usage"},
		{"run missing", 2, "missing"},
		{"run unmet.json", 1, "\n0 passed, 1 failed, 0 skipped\n"},
		{"run huge.json", 1, "larger than 64 MiB"},
	} {
		if code, out := runCommand(t.Context(), strings.Fields(tc.line)...); code != tc.code || !strings.Contains(out, tc.says) {
			t.Errorf("%s: exit code %d:\n%s", tc.line, code, out)
		}
	}
}
