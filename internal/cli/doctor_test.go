package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// znodesOnly is for the trees of treetest, whose brokers have addresses that must not be dialed.
const znodesOnly = "--probe=false"

// callDoctor returns standard output and the error, which has the exit code.
func callDoctor(ctx context.Context, args ...string) (string, error) {
	var out strings.Builder
	root := rootCommand()
	root.SetArgs(append([]string{"doctor", "--confirm", "1ms"}, args...))
	root.SetOut(&out)
	root.SetErr(io.Discard)
	err := root.ExecuteContext(ctx)
	return out.String(), err
}

func doctorReport(t *testing.T, args ...string) (r doctor.Report) {
	t.Helper()
	out, err := callDoctor(t.Context(), append(args, "-o", "json")...)
	if json.Unmarshal([]byte(out), &r) != nil || r.Exit.Code() != cmdutil.ExitCode(err) {
		t.Fatalf("exit code %d, %v:\n%s", cmdutil.ExitCode(err), err, out)
	}
	return r
}

// wantDiagnosis compares the exit word and the findings with "EXIT; NAME ABOUT; ...".
func wantDiagnosis(t *testing.T, want, address string, flags ...string) doctor.Report {
	t.Helper()
	r := doctorReport(t, append(flags, "--zookeeper", address)...)
	got := string(r.Exit)
	for _, f := range r.Findings {
		got += "; " + f.Name + " " + f.About
	}
	if got != want {
		t.Fatalf("got %q, want %q", got, want)
	}
	return r
}

func doctorListener(t *testing.T) net.Listener {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l
}

func TestDoctorFlags(t *testing.T) {
	t.Run("an unreadable znode makes the check incomplete", func(t *testing.T) {
		g := treetest.Healthy()
		g.Put(zkmeta.Znode{Path: zkpaths.ConfigUsers, Code: zkpaths.NoAuth})
		if r := wantDiagnosis(t, "incomplete; no-auth /config/users", treetest.Serve(t, g.Tree), znodesOnly); r.PartitionsRead != 4 || r.Complete {
			t.Errorf("%+v", r)
		}
		wantDiagnosis(t, "ok", treetest.Serve(t, g.Tree), znodesOnly, "--ignore", "no-auth@/config/users")
	})
	t.Run("a read-only state", testDoctorReadOnlyState)
	t.Run("only --all shows information", func(t *testing.T) {
		g := treetest.Healthy()
		g.Topic("solo", treetest.IDs{12})
		for _, all := range []bool{false, true} {
			out, err := callDoctor(t.Context(), "--zookeeper", treetest.Serve(t, g.Tree), znodesOnly, fmt.Sprint("--all=", all))
			if err != nil || strings.Contains(out, "single-replica") != all {
				t.Errorf("--all=%v: %v\n%s", all, err, out)
			}
		}
	})
	t.Run("--ignore takes a pattern or a file", func(t *testing.T) {
		g := treetest.Healthy()
		g.Delete("/brokers/ids/13")
		g.State("pay", 0, 11, 11, 12)
		g.State("pay", 1, 12, 12, 11)
		g.State("log", 1, 11, 11)
		file := filepath.Join(t.TempDir(), "known")
		if err := os.WriteFile(file, []byte("broker-down\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, word := range []string{"broker-down@broker 1*", "@" + file} {
			if r := wantDiagnosis(t, "ok", treetest.Serve(t, g.Tree), znodesOnly, "--ignore", word); r.Ignored != 1 {
				t.Errorf("%s: %d ignored", word, r.Ignored)
			}
		}
	})
	t.Run("--fail-on counts warnings", func(t *testing.T) {
		g := treetest.Healthy()
		g.Set("/config/topics/ghost", zkpaths.EncodeConfig(nil))
		address := treetest.Serve(t, g.Tree)
		wantDiagnosis(t, "ok; config-without-topic /config/topics/ghost", address, znodesOnly)
		wantDiagnosis(t, "findings; config-without-topic /config/topics/ghost", address, znodesOnly, "--fail-on", "warning")
	})
	for _, flags := range []string{"--confirm -1s", "--ignore typo", "--ignore @missing", "--baseline missing", "--probe --snapshot x"} {
		words := strings.Fields(flags)
		if out, err := callDoctor(t.Context(), words...); cmdutil.ExitCode(err) != 2 || out != "" || !strings.Contains(fmt.Sprint(err), words[0]) {
			t.Errorf("%s: %v\n%s", flags, err, out)
		}
	}
}

func testDoctorReadOnlyState(t *testing.T) {
	g := treetest.Healthy()
	g.Delete("/brokers/ids/11")
	g.Controller(12)
	g.State("pay", 0, 12, 12, 13)
	g.State("pay", 1, 12, 12, 13)
	g.State("log", 1, 13, 13)
	address := treetest.Serve(t, treetest.Below("/k", g.Tree))
	wantDiagnosis(t, "findings; broker-down broker 11; election-overdue log-0", address+"/k", znodesOnly)
	conn, _, err := zk.Connect([]string{address}, time.Minute, zk.WithLogInfo(false))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := conn.SetACL("/k"+patientState, zk.WorldACL(zk.PermRead), -1); err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Set("/k"+patientState, nil, -1); !errors.Is(err, zk.ErrNoAuth) {
		t.Fatalf("writing the state: %v", err)
	}
	if f := wantDiagnosis(t, "findings; broker-down broker 11; no-auth "+patientState, address+"/k", znodesOnly).Findings[1]; !strings.Contains(f.Says, "write") {
		t.Errorf("%+v", f)
	}
}

func TestDoctorAddresses(t *testing.T) {
	t.Run("a misplaced chroot is found without connecting", func(t *testing.T) {
		l := doctorListener(t)
		at := l.Addr().String()
		f := wantDiagnosis(t, "usage; chroot-not-at-end connect", at+"/k,"+at+"/k").Findings[0]
		if !strings.Contains(f.Says, "/k") || f.Remedy[0].Run != "zkcontroller doctor --zookeeper "+at+","+at+"/k" {
			t.Errorf("%+v", f)
		}
		ours, err := net.Dial("tcp", at)
		if err != nil {
			t.Fatal(err)
		}
		defer ours.Close()
		if first, err := l.Accept(); err != nil || first.RemoteAddr().String() != ours.LocalAddr().String() || first.Close() != nil {
			t.Errorf("doctor has connected: %v", err)
		}
	})
	t.Run("a wrong chroot and a snapshot of the right one", func(t *testing.T) {
		address, file := treetest.Serve(t, treetest.Below("/k", treetest.Healthy().Tree)), filepath.Join(t.TempDir(), "g.jsonl")
		wantDiagnosis(t, "not-a-cluster; chroot-missing /x", address+"/x")
		printedBy(t, "snapshot", "save", file, "--zookeeper", address+"/k")
		if r := doctorReport(t, "--snapshot", file); r.Exit != report.OK || r.PartitionsRead != 4 {
			t.Errorf("%+v", r)
		}
	})
	t.Run("only --probe=false misses an unreachable broker", func(t *testing.T) {
		c := zktest.StartCluster(t, zktest.BrokerIDs(11, 12, 13), zktest.Topic("pay", 3, 3), longSessions, noRebalance)
		wantDiagnosis(t, "ok", c.ZooKeeper.Connect(), "--probe")
		if _, err := c.Fault(t.Context(), zktest.FaultRequest{Broker: 12, Op: "refuse"}); err != nil {
			t.Fatal(err)
		}
		wantDiagnosis(t, "findings; broker-unreachable broker 12", c.ZooKeeper.Connect())
		wantDiagnosis(t, "ok", c.ZooKeeper.Connect(), znodesOnly)
	})
}

// silentAt forwards each connection until the client sends word, and then calls silent.
func silentAt(t *testing.T, server, word string, silent func()) string {
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	forward := func(client net.Conn) {
		defer client.Close()
		upstream, err := net.Dial("tcp", server)
		if err != nil {
			return
		}
		defer upstream.Close()
		context.AfterFunc(t.Context(), func() { _ = client.Close() })
		running.Go(func() { _, _ = io.Copy(client, upstream) })
		for buf := make([]byte, 1<<16); ; {
			n, err := client.Read(buf)
			if err != nil {
				return
			}
			if bytes.Contains(buf[:n], []byte(word)) {
				silent()
				<-t.Context().Done()
				return
			}
			_, _ = upstream.Write(buf[:n])
		}
	}
	l := doctorListener(t)
	running.Go(func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			running.Go(func() { forward(client) })
		}
	})
	return l.Addr().String()
}

func TestDoctorWhenZooKeeperFallsSilent(t *testing.T) {
	t.Parallel()
	const halfway = "t000400/partitions/"
	g := treetest.Large(5, 8000)
	g.State("t000000", 0, 1, 1, 2)
	server := treetest.Serve(t, g.Tree)
	t.Run("a timeout keeps the findings so far", func(t *testing.T) {
		var r doctor.Report
		for limit := time.Second; r.PartitionsRead < 4000 && limit < time.Minute; limit *= 2 { // a crowded machine needs longer to get halfway
			out, err := callDoctor(t.Context(), znodesOnly, "-o", "json", "--timeout", limit.String(), "--zookeeper", silentAt(t, server, halfway, func() {}))
			if json.Unmarshal([]byte(out), &r) != nil || cmdutil.ExitCode(err) != 3 || !errors.Is(err, cmdutil.TimeLimit(limit)) {
				t.Fatalf("%v\n%s", err, out)
			}
		}
		if r.Exit != report.Unreachable || r.Complete || r.PartitionsRead != 4000 || len(r.Findings) != 1 || r.Findings[0].About != "t000000-0" {
			t.Errorf("%+v", r)
		}
	})
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	out, err := callDoctor(ctx, znodesOnly, "--zookeeper", silentAt(t, server, halfway, interrupt))
	if cmdutil.ExitCode(err) != 130 || !strings.Contains(out, "under-replicated") || !strings.HasSuffix(out, "interrupted\n") {
		t.Errorf("%v\n%s", err, out)
	}
}
