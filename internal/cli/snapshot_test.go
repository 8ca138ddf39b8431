package cli

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// The scripts get treetest.Healthy with some secrets, at $ZK and in g.jsonl, and a
// partly unreadable one at $DENIED.
func TestSnapshotScripts(t *testing.T) {
	t.Parallel()
	denied := treetest.Healthy()
	denied.Put(zkmeta.Znode{Path: zkpaths.TopicPath("log"), Code: zkpaths.NoAuth})
	deniedAt := treetest.Serve(t, denied.Tree)
	testscript.Run(t, testscript.Params{Dir: "testdata/snapshot", Cmds: commands, Setup: func(e *testscript.Env) error {
		g := treetest.Healthy()
		g.Set("/config/users/alice", zkpaths.EncodeConfig(map[string]string{"SCRAM-SHA-256": "salt=hunter1"}))
		g.Set("/config/brokers/11", zkpaths.EncodeConfig(map[string]string{"ssl.key.password": "hunter2"}))
		e.Setenv("ZK", treetest.Serve(t, treetest.Below("/kafka", g.Tree))+"/kafka")
		e.Setenv("DENIED", deniedAt)
		e.Setenv("GORACE", "atexit_sleep_ms=0")
		return snapshot.Save(t.Context(), filepath.Join(e.WorkDir, "g.jsonl"), g.Tree, snapshot.Header{})
	}})
}

func savedTree(t testing.TB, tree *zkmeta.Tree) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "tree.jsonl")
	if err := snapshot.Save(t.Context(), name, tree, snapshot.Header{}); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestDevLoadDialsNoSavedHost(t *testing.T) {
	original, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer original.Close()
	g, port := treetest.New(), original.Addr().(*net.TCPAddr).Port
	for _, id := range []string{"0", "1000"} { // persistent, so no session takes them away
		g.Set("/brokers/ids/"+id, fmt.Appendf(nil, `{"version":1,"host":"127.0.0.1","port":%d}`, port))
		g.Set("/config/brokers/"+id, zkpaths.EncodeConfig(map[string]string{"advertised.listeners": "PLAINTEXT://" + original.Addr().String()}))
	}
	g.Controller(1000)
	g.Topic("pay", treetest.IDs{0, 1000})
	name := savedTree(t, g.Tree)
	out, _ := testenv.Command(t.Context(), installed(t), "dev", "--load", name, "--profile=3.9", "--", "zkcontroller", "snapshot", "diff", name).CombinedOutput()
	if !strings.Contains(string(out), "controller  epoch 5 -> 6\n") || strings.Contains(string(out), "pay-0") {
		t.Errorf("the controller or the leader has changed:\n%s", out)
	}
	last, err := net.Dial("tcp", original.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer last.Close()
	first, err := original.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer first.Close()
	if first.RemoteAddr().String() != last.LocalAddr().String() {
		t.Error("dev connected to an address from the snapshot")
	}
}

// BenchmarkDevLoad compares dev --load with a dev that creates the same topics.
// The bound on the time is 1.5.
func BenchmarkDevLoad(b *testing.B) {
	program := built(b)
	for _, partitions := range []int{1000, 10_000, 100_000} {
		b.Run(fmt.Sprint(partitions), func(b *testing.B) {
			name, create := filepath.Join(b.TempDir(), "tree.jsonl"), []string{"dev", "--brokers", "20"}
			for i := range 10 {
				create = append(create, "--topic", fmt.Sprintf("t%d:%d:3", i, partitions/10))
			}
			if out, err := testenv.Command(b.Context(), program, append(create, "--", program, "snapshot", "save", name, "--timeout", "5m")...).CombinedOutput(); err != nil {
				b.Fatalf("%v\n%s", err, out)
			}
			var created, loaded startupCost
			for b.Loop() {
				created.add(b, testenv.Command(b.Context(), program, create...))
				loaded.add(b, testenv.Command(b.Context(), program, "dev", "--load", name))
			}
			b.ReportMetric(loaded.wall/created.wall, "time/create")
			b.ReportMetric(loaded.cpu/created.cpu, "cpu/create")
			b.ReportMetric(loaded.rss/created.rss, "rss/create")
		})
	}
}

type startupCost struct{ wall, cpu, rss float64 }

// add runs dev until it is ready.
func (c *startupCost) add(b *testing.B, dev *exec.Cmd) {
	dev.Stderr = os.Stderr
	out, err := dev.StdoutPipe()
	if err == nil {
		err = dev.Start()
	}
	if err != nil {
		b.Fatal(err)
	}
	began, ready := time.Now(), false
	for lines := bufio.NewScanner(out); !ready && lines.Scan(); {
		ready = strings.HasPrefix(lines.Text(), "Ready in ")
	}
	c.wall += time.Since(began).Seconds()
	_ = dev.Process.Kill() // it may have failed
	if err := dev.Wait(); !ready {
		b.Fatal(err)
	}
	c.cpu += (dev.ProcessState.UserTime() + dev.ProcessState.SystemTime()).Seconds()
	c.rss += testenv.PeakMemory(dev.ProcessState)
}
