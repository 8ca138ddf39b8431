package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"os/exec"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/testhook"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// failEveryDial makes each connection fail as its host name says, and counts the attempts.
func failEveryDial(t *testing.T) *atomic.Int32 {
	attempts := new(atomic.Int32)
	t.Cleanup(testhook.Redirect(func(_ context.Context, _, address string) (net.Conn, error) {
		attempts.Add(1)
		host, _, _ := strings.Cut(address, ":")
		return nil, map[string]error{"closed": syscall.ECONNREFUSED, "far": syscall.EHOSTUNREACH, "typo": &net.DNSError{Err: "no such host", IsNotFound: true}}[host]
	}))
	return attempts
}

// zooKeeperTools has a command line for each way in which the tools connect to ZooKeeper.
var zooKeeperTools = []string{"topics ls", "topics ls -o json", "topics create t", "reassign cancel --all", "reassign generate --decommission 1",
	"elect preferred --all", "status", "wait", "doctor", "doctor -o json", "rehearse failover", "zk", "zk ls /", "zk create /a", "zk watch /a",
	"kraft status", "dashboard"}

const waitingLine = "waiting for ZooKeeper at "

// timed runs a command line in a synctest bubble, and ends it after three minutes.
func timed(t *testing.T, line string, stderr io.Writer) (stdout string, took time.Duration, err error) {
	defer time.Sleep(2 * time.Second) // lets the ZooKeeper library's Close end
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	var out awaitedLog
	root, began := rootCommand(), time.Now() // run would also catch signals
	root.SetArgs(strings.Fields(line))
	root.SetOut(&out)
	root.SetErr(stderr)
	err = root.ExecuteContext(ctx)
	return out.String(), time.Since(began), err
}

func TestToolsTryAClosedZooKeeperOnce(t *testing.T) {
	attempts := failEveryDial(t)
	for _, line := range append([]string{"status --watch"}, zooKeeperTools...) {
		terminal, screen := testenv.Terminal(t)
		synctest.Test(t, func(t *testing.T) {
			attempts.Store(0)
			out, took, err := timed(t, line+" --zookeeper closed:1,typo:1,closed:2", terminal)
			printed := out + screen()
			want := int32(3)
			if strings.HasPrefix(line, "doctor") || line == "kraft status" { // these then ask each server whether it has a quorum
				want *= 2
			}
			if cmdutil.ExitCode(err) != 3 || !strings.Contains(printed+err.Error(), "give --timeout") || attempts.Load() != want ||
				took >= time.Second || strings.Contains(printed, "level=") || strings.Contains(printed, waitingLine) {
				t.Errorf("%s: %d attempts in %v, exit code %d, %v\n%s", line, attempts.Load(), took, cmdutil.ExitCode(err), err, printed)
			}
		})
	}
}

func TestToolsInAScriptWaitForAClosedZooKeeper(t *testing.T) {
	failEveryDial(t)
	for _, line := range zooKeeperTools {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			var saidAfter []time.Duration
			stderr := awaitedLog{text: waitingLine + "closed:1,typo:1", seen: func() { saidAfter = append(saidAfter, time.Since(began)) }}
			out, took, err := timed(t, line+" --zookeeper closed:1,typo:1", &stderr)
			if cmdutil.ExitCode(err) != 3 || took < 18*time.Second || took > 20*time.Second || !slices.Equal(saidAfter, []time.Duration{0}) ||
				strings.Contains(out, waitingLine) || strings.HasSuffix(line, "json") && out != "" && !json.Valid([]byte(out)) {
				t.Errorf("%s: said so after %v; exit code %d after %v, %v\n%s%s", line, saidAfter, cmdutil.ExitCode(err), took, err, out, stderr.String())
			}
		})
	}
}

func TestWhoWaitsForZooKeeper(t *testing.T) {
	failEveryDial(t)
	slow := " --config " + testenv.PropertiesFile(t, "zookeeper.connection.timeout.ms=600000")
	for _, tc := range []struct {
		line     string
		terminal bool
		want     time.Duration
	}{
		{"topics ls --zookeeper closed:1 --timeout 45s", true, 45 * time.Second},
		{"topics ls --zookeeper closed:1 --timeout 45s", false, 45 * time.Second},
		{"zk create /a --zookeeper closed:1 --timeout 45s", true, 45 * time.Second},
		{"wait --zookeeper closed:1 --timeout 2m", true, 2 * time.Minute},
		{"topics ls --zookeeper closed:1,far:1", true, 18 * time.Second}, // one of them may yet answer
		{"run --broker-id 1 --zookeeper closed:1", true, 18 * time.Second},
		{"topics ls --zookeeper closed:1" + slow, false, 30 * time.Second},
		{"wait --zookeeper closed:1" + slow, false, time.Minute},
		{"status --watch --zookeeper closed:1", false, 3 * time.Minute},
		{"__complete topics describe --zookeeper closed:1 t", false, 0},
		{"__complete zk ls --zookeeper closed:1 /", false, 0},
	} {
		stderr := io.Discard
		if tc.terminal {
			stderr, _ = testenv.Terminal(t)
		}
		synctest.Test(t, func(t *testing.T) {
			if _, took, err := timed(t, tc.line, stderr); took < tc.want || took > tc.want+time.Second {
				t.Errorf("%+v: gave up after %v: %v", tc, took, err)
			}
		})
	}
}

// listRoot returns "zk ls /" for a ZooKeeper that is not running, and that server's address.
func listRoot(t *testing.T) (*exec.Cmd, string) {
	address := fmt.Sprint("127.0.0.1:", testenv.FreePort(t))
	return testenv.Command(t.Context(), "zkcontroller", "zk", "ls", "/", "--zookeeper", address), address
}

func TestAScriptMayStartAToolBeforeZooKeeper(t *testing.T) {
	t.Parallel()
	cmd, address := listRoot(t)
	var out strings.Builder
	cmd.Stdout = &out
	tool := testenv.Start(t, "zk ls", cmd)
	tool.Await("the tool says that it waits", func() bool { return tool.Printed(waitingLine + address) })
	server, err := zkserver.New(zkserver.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer server.Close()
	ln, err := net.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	go server.Serve(ln)
	<-tool.Exited
	if !cmd.ProcessState.Success() || !strings.Contains(out.String(), "zookeeper") || strings.Contains(out.String(), waitingLine) {
		t.Errorf("%v, standard output %q", cmd.ProcessState, out.String())
	}
	again, err := testenv.Command(t.Context(), "zkcontroller", cmd.Args[1:]...).CombinedOutput()
	if err != nil || strings.Contains(string(again), waitingLine) {
		t.Errorf("with ZooKeeper running: %v\n%s", err, again)
	}
}

func TestAToolOnATerminalDoesNotWaitForZooKeeper(t *testing.T) {
	t.Parallel()
	cmd, _ := listRoot(t)
	terminal, screen := testenv.Terminal(t)
	cmd.Stderr = terminal
	out, err := cmd.Output()
	if shown := screen(); cmd.ProcessState.ExitCode() != 3 || len(out) > 0 || !strings.Contains(shown, "give --timeout") || strings.Contains(shown, waitingLine) {
		t.Errorf("%v, standard output %q, on the terminal %q", err, out, shown)
	}
}

func TestAddressesAsPrinted(t *testing.T) {
	c := startToolCluster(t, "--zookeeper")
	broker := c.Bootstrap()[0]
	port := func(address string) string { return address[strings.LastIndex(address, ":")+1:] }
	for _, to := range []string{"--bootstrap-server=PLAINTEXT://" + broker, "--bootstrap-server=" + port(broker), "--zookeeper=" + port(c.ZooKeeper.Connect())} {
		if got := printedBy(t, "topics", "ls", to); got != "pay\n" {
			t.Errorf("%s: %q", to, got)
		}
	}
	err := run(t.Context(), []string{"topics", "ls", "--bootstrap-server=SSL://" + broker}, io.Discard)
	if cmdutil.ExitCode(err) != 2 || !strings.Contains(err.Error(), "does not turn on TLS") {
		t.Error(err)
	}
}
