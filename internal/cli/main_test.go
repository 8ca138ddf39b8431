package cli

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

var shared testenv.SharedZooKeeper

func main() { os.Exit(Main()) }

// run executes one command line in this process.
func run(ctx context.Context, args []string, stdout io.Writer) error {
	streams := &cmdutil.Streams{Out: stdout, Err: os.Stderr}
	defer streams.Flush()
	return execute(ctx, args, streams)
}

func TestMain(m *testing.M) {
	testscript.Main(stopAfter{m}, map[string]func(){"zkcontroller": main})
}

// stopAfter ends the shared ZooKeeper when all tests have run.
type stopAfter struct{ m *testing.M }

func (s stopAfter) Run() int {
	defer shared.Stop()
	return testenv.RunWithUtilities(s.m)
}

// TestScripts runs the commands as a shell would. Scripts under zookeeper/ get a
// chroot of their own on the shared ZooKeeper: the embedded one, or Apache's with TEST_ZOOKEEPER=apache.
func TestScripts(t *testing.T) {
	t.Parallel()
	testscript.Run(t, testscript.Params{Dir: "testdata/script", Cmds: commands})
}

func TestScriptsOnZooKeeper(t *testing.T) {
	t.Parallel()
	z := shared.Get(t)
	testscript.Run(t, testscript.Params{
		Dir: "testdata/zookeeper", Cmds: commands,
		Setup: func(e *testscript.Env) error {
			for _, name := range []string{"PORT", "PORT2", "PORT3"} {
				e.Setenv(name, strconv.Itoa(testenv.FreePort(e.T().(testing.TB))))
			}
			e.Setenv("ZK", fmt.Sprintf("%s/test%d", z.Addr(), scriptChroots.Add(1)))
			e.Setenv("ZK_ROOT", z.Addr())
			return nil
		},
	})
}

// scriptChroots numbers the chroots on the shared server, which outlives a round of -count.
var scriptChroots atomic.Int64

var commands = map[string]func(ts *testscript.TestScript, neg bool, args []string){
	"code":       exits,
	"until":      until,
	"informed":   informed,
	"expand":     expand,
	"fill":       fill,
	"onesession": oneSession,
}

// exits runs zkcontroller and checks its exit code: code 2 topics bogus.
func exits(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: code N ARGS...")
	}
	want, err := strconv.Atoi(args[0])
	ts.Check(err)
	err = ts.Exec("zkcontroller", args[1:]...)
	got := 0
	if err != nil {
		exit, ok := err.(*exec.ExitError)
		if !ok {
			ts.Fatalf("%v", err)
		}
		got = exit.ExitCode()
	}
	if got != want {
		ts.Fatalf("exit code %d, want %d", got, want)
	}
}

// informed waits until all brokers have the current metadata: informed $ZK.
func informed(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 1 {
		ts.Fatalf("usage: informed ZOOKEEPER")
	}
	ts.Check(awaitMetadata(context.Background(), args[0]))
}

// until runs zkcontroller again and again until its output matches.
func until(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 2 {
		ts.Fatalf("usage: until PATTERN ARGS...")
	}
	pattern := regexp.MustCompile("(?m)" + args[0])
	// Each try starts a process, so a long wait asks less and less often.
	for begin := time.Now(); ; time.Sleep(20*time.Millisecond + min(time.Since(begin)/5, time.Second)) {
		err := ts.Exec("zkcontroller", args[1:]...)
		if err == nil || strings.Contains(err.Error(), "exit status") {
			if pattern.MatchString(ts.ReadFile("stdout") + ts.ReadFile("stderr")) {
				return
			}
		}
		if time.Since(begin) > time.Minute {
			ts.Fatalf("%q does not come", args[0])
		}
	}
}

// The second signal must not wait for anything; the first one ends a one-shot
// command with 130.
func TestInterrupted(t *testing.T) {
	if os.Getenv("ZKC_TEST_INTERRUPT") != "" {
		signal.Reset()
		os.Args = []string{"zkcontroller", "topics", "list", "--timeout", "1m", "--zookeeper", os.Getenv("ZKC_TEST_INTERRUPT")}
		main()
		return
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	port := testenv.FreePort(t)
	cmd := testenv.Command(t.Context(), self, "-test.run=^TestInterrupted$")
	// The folder of testscript.Main, which the signal keeps from being removed, goes with the test's own.
	cmd.Env = append(os.Environ(), fmt.Sprint("ZKC_TEST_INTERRUPT=127.0.0.1:", port), "TMPDIR="+t.TempDir())
	ready, err := cmd.StderrPipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd.Env = append(cmd.Env, "ZKC_LOG_LEVEL=trace")
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	// Its first output shows that it waits for ZooKeeper and handles signals.
	if _, err := ready.Read(make([]byte, 1)); err != nil {
		t.Fatalf("it said nothing: %v", err)
	}
	if err := cmd.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	_ = cmd.Wait()
	if code := cmd.ProcessState.ExitCode(); code != 130 {
		t.Errorf("exit code %d, want 130", code)
	}
}

func TestExitCodes(t *testing.T) {
	for _, tc := range []struct {
		args string
		want int
	}{
		{"version", 0},
		{"", 2},
		{"bogus", 2},
		{"topics", 2},
		{"topics bogus", 2},
		{"topics list --bogus", 2},
		{"topics list", 2},
		{"topics list --zookeeper a:1 --bootstrap-server b:2", 2},
		{"topics create --zookeeper 127.0.0.1:1", 2},
		{"topics create --zookeeper 127.0.0.1:1 --topic a/b", 2},
		{"topics create --zookeeper 127.0.0.1:1 --topic t --replica-assignment 1:1", 2},
		{"topics create --zookeeper 127.0.0.1:1 --topic t --replica-assignment 1:2,1", 2},
		{"topics create --zookeeper 127.0.0.1:1 --topic t --config x", 2},
		{"topics alter --zookeeper 127.0.0.1:1 --topic t", 2},
		{"reassign execute --zookeeper 127.0.0.1:1 --reassignment-json-file /does/not/exist", 2},
		{"elect preferred --zookeeper 127.0.0.1:1", 2},
		{"elect unclean --zookeeper 127.0.0.1:1 --all-topic-partitions", 2},
		{"run", 2},
		{"run --zookeeper a:1", 2},
		{"run --zookeeper a:1 --broker-id x", 2},
		{"run --zookeeper a:1 --broker-id 1 --inter-broker-protocol-version 7.7", 2},
		{"run --zookeeper a:1 --broker-id 1 --listener SSL://127.0.0.1:0", 2},
		{"broker --zookeeper a:1", 2},
		{"broker --zookeeper a:1 --ids 3-1", 2},
		{"broker --zookeeper a:1 --ids 1 --profile Z", 2},
		{"fault", 2},
		{"fault kill 1 --admin 127.0.0.1:1", 3},
		{"status --watch", 2},
		{"topics list --zookeeper 127.0.0.1:1 --timeout 300ms", 3},
		{"topics list --bootstrap-server 127.0.0.1:1 --timeout 300ms", 3},
		{"status --zookeeper 127.0.0.1:1 --timeout 300ms", 3},
	} {
		t.Run(tc.args, func(t *testing.T) {
			var out strings.Builder
			err := run(context.Background(), strings.Fields(tc.args), &out)
			if got := cmdutil.ExitCode(err); got != tc.want {
				t.Errorf("exit code %d, want %d: %v", got, tc.want, err)
			}
			if tc.want != 0 && out.Len() != 0 {
				t.Errorf("stdout has %q", out.String())
			}
		})
	}
}

// Errors of local files and ports do not get the exit code of an unreachable server.
func TestExitCodeOfLocalErrors(t *testing.T) {
	_, file := os.Open("/does/not/exist")
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	_, taken := net.Listen("tcp", ln.Addr().String())
	_, unreachable := net.Dial("tcp", "127.0.0.1:1")
	for _, tc := range []struct {
		err  error
		want int
	}{{file, 1}, {taken, 1}, {unreachable, 3}} {
		if got := cmdutil.ExitCode(fmt.Errorf("broker 1: %w", tc.err)); got != tc.want {
			t.Errorf("%v: exit code %d, want %d", tc.err, got, tc.want)
		}
	}
}
