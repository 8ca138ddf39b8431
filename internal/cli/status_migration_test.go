package cli

import (
	"context"
	"encoding/json"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/cli/admincmd"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// phaseTree describes a cluster in some phase of a migration.
type phaseTree struct {
	migration []byte        // nil if the node is missing
	claimed   time.Duration // how long ago KRaft took /controller, or 0
	pulse     bool          // /migration is written before each request
}

func (p phaseTree) serve(t *testing.T) (addr string) {
	g := krafttest.Base()
	if p.migration != nil {
		g.Set(zkpaths.Migration, append([]byte(nil), p.migration...))
	}
	if p.claimed > 0 {
		krafttest.Claim(g, 1)
		z, _ := g.Get(zkpaths.Controller)
		z.Stat.Mtime = time.Now().Add(-p.claimed).UnixMilli()
		g.Put(z)
	}
	if addr = treetest.Serve(t, g.Tree); !p.pulse {
		return addr
	}
	writer, tap := sessionAt(t, addr), treetest.NewTap(t, addr)
	tap.Before(func(op int32) {
		if op != zkwire.OpPing { // a failure shows as the wrong phase
			_, _ = writer.Transact(t.Context(), []zkpaths.Write{{Op: zkpaths.Set, Path: zkpaths.Migration, Data: p.migration, Version: zkpaths.AnyVersion}})
		}
	})
	return tap.Addr
}

func sessionAt(t *testing.T, addr string) *zkstore.Session {
	s, err := zkstore.Dial(t.Context(), zkstore.Options{Servers: []string{addr}}, func(zkpaths.Notice) {})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close(context.Background()) })
	return s
}

// expectTool runs a command, checks its exit code, and matches what it prints against a pattern.
func expectTool(t *testing.T, words string, exit int, pattern string) string {
	t.Helper()
	var out strings.Builder
	err := run(t.Context(), strings.Fields(words), &out)
	if cmdutil.ExitCode(err) != exit || !regexp.MustCompile(pattern).MatchString(out.String()) {
		t.Errorf("%s: exit code %d (%v), want %d and %q in:\n%s", words, cmdutil.ExitCode(err), err, exit, pattern, &out)
	}
	return out.String()
}

func TestToolsNameThePhase(t *testing.T) {
	t.Parallel()
	copied, claimed := krafttest.Migration(57), krafttest.Migration(-1)
	var all sync.WaitGroup // most of the time is spent waiting
	defer all.Wait()
	for _, c := range []struct {
		phase              string
		tree               phaseTree
		exit, doctor       int
		statusLine, report string
	}{
		{"none", phaseTree{}, 0, 0, `epoch +5\ntopics`, `"findings": ?\[\]`},
		{"null", phaseTree{migration: []byte{}}, 1, 0, `migration +null\n`, `zk delete /migration`},
		{"prepared", phaseTree{migration: krafttest.Unclaimed()}, 0, 0, `migration +prepared, written`, `phase is prepared`},
		{"copying", phaseTree{claimed, time.Millisecond, false}, 0, 1, `migration +copying, written`, `phase is copying`},
		{"copying", phaseTree{claimed, 61 * time.Second, false}, 1, 1, `problem: .* over a minute`, `phase is copying`},
		{"dual-write", phaseTree{copied, time.Hour, true}, 0, 0, `migration +dual write, offset 57, written \d+\.\d s ago; "doctor" shows`, `"findings": ?\[\]`},
		{"silent", phaseTree{copied, time.Hour, false}, 0, 1, `migration +silent, offset 57`, `phase is silent`},
		{"split", phaseTree{copied, 0, true}, 1, 1, `migration +split, offset 57`, `restart the active KRaft controller`},
		{"rolled-back", phaseTree{migration: copied}, 1, 1, `migration +rolled back, offset 57`, `zk delete /migration`},
		{"half-cleared", phaseTree{claimed: time.Hour}, 1, 1, `migration +half cleared\n`, `phase is half-cleared`},
	} {
		all.Go(func() {
			t.Run("M-020 "+c.phase, func(t *testing.T) {
				at := " --zookeeper " + c.tree.serve(t)
				var tools sync.WaitGroup
				defer tools.Wait()
				tools.Go(func() { expectTool(t, "status"+at, c.exit, c.statusLine) })
				tools.Go(func() { expectTool(t, "doctor --confirm 0 --probe=false -o json"+at, c.doctor, c.report) })
				var got struct{ Migration map[string]any }
				err := json.Unmarshal([]byte(expectTool(t, "status -o json"+at, c.exit, "")), &got)
				m := got.Migration
				if err != nil || m["phase"] != c.phase || c.tree.pulse && (m["kraft_controller"] != 3000.0 || m["kraft_epoch"] != 1.0 || m["offset"] != 57.0) {
					t.Errorf("migration: %v, %v", m, err)
				}
			})
		})
	}
}

func TestToolsSayThatTheMigrationIsOver(t *testing.T) {
	t.Parallel()
	g := krafttest.Base()
	krafttest.Claim(g, 1)
	g.Set(zkpaths.Migration, krafttest.Migration(57))
	for id := range kafka.BrokerID(3) {
		g.Delete(zkpaths.BrokerPath(id + 1))
	}
	at := " --zookeeper " + treetest.Serve(t, g.Tree)
	var tools sync.WaitGroup // each waits for /migration to change
	defer tools.Wait()
	for words, pattern := range map[string]string{
		"status": `migration +over, if you have finalized it`, "status -o json": `"over": ?true`,
		"doctor --confirm 0": "the migration is over", "kraft check --confirm 0": `\nover: .*\n$`,
	} {
		tools.Go(func() {
			if out := expectTool(t, words+at, 0, pattern); strings.Contains(out, "--force") {
				t.Errorf("%s:\n%s", words, out)
			}
		})
	}
}

func TestSnapshotInDualWrite(t *testing.T) {
	at := " --zookeeper " + phaseTree{krafttest.Migration(57), time.Hour, true}.serve(t)
	file := filepath.Join(t.TempDir(), "g.jsonl")
	expectTool(t, "snapshot save "+file+at, 0, "")
	expectTool(t, "snapshot diff --all "+file+at, 0, "")
	expectTool(t, "status --snapshot "+file, 0, `migration +dual write or silent, offset 57\n`)
}

func TestMigrationNodeIsKeptWhileItIsWritten(t *testing.T) {
	at := " --dry-run --zookeeper " + phaseTree{krafttest.Migration(57), 0, true}.serve(t)
	expectTool(t, "zk delete /migration"+at, 4, "")
	expectTool(t, "zk delete /migration --force"+at, 0, "phase split")
}

func TestStatusWatchIgnoresTheOffset(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	last := ""
	for offset := range int64(2) {
		admin := clusteradmin.ByZnode{Store: sessionAt(t, phaseTree{krafttest.Migration(57 + offset), 0, true}.serve(t))}
		status, err := admin.Status(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if last, err = admincmd.PrintChangedStatus(&out, status, "table", last); err != nil {
			t.Fatal(err)
		}
	}
	if got := out.String(); strings.Count(got, "offset 5") != 1 {
		t.Errorf("want one status, got:\n%s", got)
	}
}
