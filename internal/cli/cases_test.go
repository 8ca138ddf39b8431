package cli

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tools/errkind"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Every field case passes, and nothing in it is skipped.
func TestCases(t *testing.T) {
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
	cancel(interruption{os.Interrupt})
	var out strings.Builder
	if err := run(ctx, []string{"cases", "run", "../../testdata/cases"}, &out); exitCode(err) != 130 || strings.Contains(out.String(), "passed") {
		t.Errorf("exit code %d, %v:\n%s", exitCode(err), err, out.String())
	}
}

// A plan is refused as soon as it does not fit, with as many pieces as it needs.
func TestFitsZnode(t *testing.T) {
	moves := func(n int) []zkpaths.Reassignment {
		out := make([]zkpaths.Reassignment, n)
		for i := range out {
			out[i] = zkpaths.Reassignment{Partition: kafka.TopicPartition{Topic: "a.topic.with.a.long.name", Partition: int32(i)}, Replicas: []kafka.BrokerID{1, 2, 3}}
		}
		return out
	}
	fits := 0
	for low, high := 0, 100_000; low < high; { // the largest plan that fits
		if n := (low + high + 1) / 2; fitsZnode(moves(n)) == nil {
			low, fits = n, n
		} else {
			high = n - 1
		}
	}
	if size := len(zkpaths.EncodeReassignments(moves(fits))); size > planfile.ZnodeRoom || size < planfile.ZnodeRoom-200 {
		t.Errorf("%d moves of %d bytes fit", fits, size)
	}
	for n, want := range map[int]int{fits + 1: 2, 2*fits - 1000: 2, 3*fits + 100: 4} {
		err := fitsZnode(moves(n))
		if errkind.Of(err) != errkind.Refused || !strings.Contains(err.Error(), "1048575") || !strings.Contains(err.Error(), fmt.Sprintf("at least %d files", want)) {
			t.Errorf("%d moves: %v", n, err)
		}
	}
}
