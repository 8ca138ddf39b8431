package browser

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// server is a zkcontroller process that serves a dashboard.
type server struct {
	t      testing.TB
	output string // the file with all that it has printed
	stop   func()

	host               string // HOST:PORT of the dashboard
	zooKeeper, brokers string // of dev
}

// startDev runs "dev" until the test ends. Only the test moves leaders: the controller's periodic election,
// whose first comes after five seconds, would hit another moment of each run.
func startDev(t testing.TB, args ...string) *server {
	t.Helper()
	config := filepath.Join(t.TempDir(), "server.properties")
	if err := os.WriteFile(config, []byte("auto.leader.rebalance.enable=false\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	s := start(t, append([]string{"dev", "--config", config}, args...))
	s.printed(`(Ready) in`)
	s.zooKeeper, s.brokers = s.printed(`ZooKeeper +(\S+)\s`), s.printed(`Brokers +(\S+)\s`)
	return s
}

// startDashboard runs "dashboard" until the test ends.
func startDashboard(t testing.TB, args ...string) *server {
	t.Helper()
	return start(t, append([]string{"dashboard"}, args...))
}

func start(t testing.TB, args []string) *server {
	t.Helper()
	findBrowser(t) // a test that will be skipped need not start anything
	s := &server{t: t, output: filepath.Join(t.TempDir(), "output")}
	out, err := os.Create(s.output)
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	ctx, cancel := context.WithCancel(context.Background())
	cmd := testenv.Command(ctx, program, args...)
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = out, out, patience
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	s.stop = sync.OnceFunc(func() {
		cancel()
		if err := cmd.Wait(); cmd.ProcessState == nil || !cmd.ProcessState.Success() {
			t.Errorf("%s did not end in order: %v", args[0], err)
		}
	})
	t.Cleanup(func() {
		if s.stop(); t.Failed() {
			text, _ := os.ReadFile(s.output) // the test has failed already
			t.Logf("the last that %s printed:\n%s", args[0], text[max(0, len(text)-3000):])
		}
	})
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	s.host = s.printed(`Dashboard +http://(\S+)/`)
	return s
}

// printed waits for output that matches a pattern, and returns the pattern's group.
func (s *server) printed(pattern string) string {
	s.t.Helper()
	var match [][]byte
	if re := regexp.MustCompile(pattern); !eventually(func() bool {
		text, _ := os.ReadFile(s.output) // without the file nothing matches
		match = re.FindSubmatch(text)
		return match != nil
	}) {
		s.t.Fatalf("the program did not print %s", pattern)
	}
	return string(match[1])
}

// fault does something to a broker of dev, from outside the page.
func (s *server) fault(op string, broker int) {
	s.t.Helper()
	run(s.t, program, "broker", "fault", "--admin", s.host, "--broker", strconv.Itoa(broker), "--op", op)
}

// createTopic creates a topic with replicas such as "1:2,2:3", so that a test knows who leads.
func (s *server) createTopic(name, replicas string) {
	s.t.Helper()
	run(s.t, program, "topics", "create", "--yes", "--bootstrap-server", s.brokers, "--topic", name, "--replica-assignment", replicas)
}

// run runs a command that must succeed, and returns its output.
func run(t testing.TB, name string, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	cmd := testenv.Command(ctx, name, args...)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", cmd, err, out, &stderr)
	}
	return string(out)
}
