package kraft

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// TestRehearseRefusesEarly checks that nothing connects to the cluster.
func TestRehearseRefusesEarly(t *testing.T) {
	port, old := watchedPort(t), t.TempDir()
	if err := os.WriteFile(filepath.Join(old, "kafka_2.13-3.8.1.jar"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct{ flag, env, says string }{
		"M-063_port_taken":      {flag: fmt.Sprint("--port=", port), says: "port in use"},
		"M-063_next_port_taken": {flag: fmt.Sprint("--port=", port-1), says: "port in use"},
		"no_Java":               {env: "JAVA_HOME=" + old, says: "install Java 11 or later"},
		"no_temporary_folder":   {env: "TMPDIR=" + filepath.Join(old, "missing"), says: "set TMPDIR"},
		"another_Kafka":         {flag: "--kafka=" + old, says: "holds Kafka 3.8.1"},
		"no_Kafka":              {flag: "--kafka=", says: "give --kafka DIR"},
		"keep_exists":           {flag: "--keep=" + old, says: "name a new folder"},
		"heap":                  {flag: "--heap=512", says: "such as 512m"},
		"until":                 {flag: "--until=end", says: "copy, change, failover or back"},
		"no_file":               {flag: "--controller-properties=" + filepath.Join(old, "missing"), says: "missing"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRehearsal(t, "--zookeeper", fmt.Sprint("127.0.0.1:", port))
			if c.flag != "" {
				r.cmd.Args = append(r.cmd.Args, c.flag)
			} else {
				r.cmd.Env = append(r.cmd.Env, c.env)
			}
			r.start().finish(2).says(c.says)
		})
	}
}

func TestRehearseEndsAtTheCheck(t *testing.T) {
	secured := krafttest.Base()
	secured.Put(zkmeta.Znode{Path: krafttest.UserPath, Code: zkpaths.NoAuth})
	for says, c := range map[string]struct {
		tree *zkmeta.Tree
		code int
	}{
		"not ready: 1 error":        {krafttest.Named("quota-malformed").Tree().Tree, 1},
		"there is no Kafka cluster": {zkmeta.NewTree(), 3},
		"cannot be copied":          {secured.Tree, 5},
	} {
		r := newRehearsal(t, "--zookeeper", treetest.Serve(t, c.tree), "--keep").start().finish(c.code)
		r.says(says)
		if _, err := os.Stat(r.kept); err == nil {
			t.Errorf("%s: it went on after the check", says)
		}
	}
}

func TestRehearseInterrupted(t *testing.T) {
	t.Run("M-063_check", func(t *testing.T) {
		silent, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		defer silent.Close()
		r := newRehearsal(t, "--zookeeper", silent.Addr().String()).start().after("still connecting")
		_ = r.cmd.Process.Signal(os.Interrupt)
		r.finish(130).says("interrupted")
	})
	for i, step := range rehearsalSteps[1:] {
		t.Run("M-063_"+step, func(t *testing.T) {
			krafttest.Full(t)
			tree := krafttest.Base()
			if step == "copy" || step == "compare" { // these take no time on a small tree
				tree = krafttest.Large(3, 2000)
			}
			r := newRehearsal(t, "--zookeeper", treetest.Serve(t, tree.Tree), "-ojson").start().after(rehearsalSteps[i])
			_ = r.cmd.Process.Signal(os.Interrupt)
			r.after(step)
			_ = r.cmd.Process.Signal(os.Interrupt) // an impatient operator
			if r.finish(130).says("interrupted"); r.Exit != report.Interrupted || r.Complete || *r.Accepted {
				t.Errorf("report: %s", &r.stdout)
			}
		})
	}
}

func TestRehearseClosedPipe(t *testing.T) {
	krafttest.Full(t)
	r := newRehearsal(t, "--zookeeper", treetest.Serve(t, krafttest.Base().Tree), "--keep")
	reader, writer, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer writer.Close()
	reader.Close()
	var stderr strings.Builder
	r.cmd.Stdout, r.cmd.Stderr = writer, &stderr
	if err := r.cmd.Run(); r.cmd.ProcessState.ExitCode() != 1 || !strings.Contains(stderr.String(), "broken pipe") {
		t.Errorf("%v: %s", err, &stderr)
	}
	if _, err := os.Stat(filepath.Join(r.kept, "controller.log")); err == nil {
		t.Error("it started Kafka although nobody reads the result")
	}
}

func TestRehearseWithZooKeeperACLs(t *testing.T) {
	krafttest.Full(t)
	t.Run("read_only", func(t *testing.T) {
		tree := treetest.Below("/kafka", krafttest.Base().Tree)
		server, zk := treetest.Server(t, tree)
		server.Look(func(served *zkserver.Tree) {
			served.AddSession(1)
			for z := range tree.Below("/") {
				op := zkserver.Op{Kind: zkserver.OpSetACL, Path: z.Path, ACL: []zkserver.ACL{{Perms: zkserver.PermRead, Scheme: "world", ID: "anyone"}}}
				if code := served.Write(zkserver.Who{Session: 1}, 0, op).Ops[0].Code; code != zkserver.OK {
					t.Errorf("%s: %v", z.Path, code)
				}
			}
		})
		file := plannedController(t, zk, map[string]string{"zookeeper.connect": zk + "/kafka"})
		newRehearsal(t, "--zookeeper", zk+"/kafka", "--controller-properties", file, "--anyway").
			start().finish(1).says("NoAuth", "it would not migrate safely: no-auth")
	})
	t.Run("hidden_from_us_only", func(t *testing.T) {
		tree := krafttest.Base()
		tree.Put(zkmeta.Znode{Path: krafttest.UserPath, Code: zkpaths.NoAuth})
		newRehearsal(t, "--zookeeper", treetest.Serve(t, tree.Tree), "--anyway").start().finish(5).says("the copy is incomplete", "no verdict")
	})
}

func TestRehearseFaults(t *testing.T) {
	krafttest.Full(t)
	zk := treetest.Serve(t, krafttest.Base().Tree)
	t.Run("M-063_child_killed", func(t *testing.T) {
		r := newRehearsal(t, "--zookeeper", zk).start().after("start")
		if err := r.jvm().Kill(); err != nil {
			t.Fatal(err)
		}
		r.finish(1).says("kraft-died", "killed by signal 9", "no verdict")
	})
	t.Run("M-063_out_of_heap", func(t *testing.T) {
		large := treetest.Serve(t, krafttest.Large(100, 20_000).Tree)
		newRehearsal(t, "--zookeeper", large, "--heap", "64m").start().finish(1).says("kraft-died", "out of heap (64 MB)", "give --heap", "no verdict")
	})
	t.Run("disk_full", func(t *testing.T) {
		r := newRehearsal(t, "--zookeeper", zk)
		home := t.TempDir()
		const java = "#!/bin/sh\ncase \"$*\" in *-version) echo 'openjdk version \"17\"';; *) echo 'java.io.IOException: No space left on device'; exit 1;; esac\n"
		_ = os.Mkdir(filepath.Join(home, "bin"), 0o700)
		if err := os.WriteFile(filepath.Join(home, "bin", "java"), []byte(java), 0o700); err != nil {
			t.Fatal(err)
		}
		r.cmd.Env = append(r.cmd.Env, "JAVA_HOME="+home)
		r.start().finish(2).says("no room on disk", "TMPDIR", "no verdict")
	})
	for _, s := range []os.Signal{syscall.SIGTERM, syscall.SIGHUP} {
		t.Run(s.String(), func(t *testing.T) {
			r := newRehearsal(t, "--zookeeper", zk).start().after("copy")
			_ = r.cmd.Process.Signal(s)
			r.finish(130).says("interrupted", "no verdict")
		})
	}
	t.Run("timeout", func(t *testing.T) {
		newRehearsal(t, "--zookeeper", zk, "--timeout", "1s").start().finish(3).says("--timeout")
	})
	t.Run("listener_name", func(t *testing.T) {
		file := plannedController(t, zk, map[string]string{"inter.broker.listener.name": "INTERNAL"})
		newRehearsal(t, "--zookeeper", zk, "--controller-properties", file, "--anyway").start().finish(1).says("refused, because of listener-name")
	})
}
