package browser

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// server is a zkcontroller process that serves a dashboard.
type server struct {
	*testenv.Process
	t    testing.TB
	stop func() // fails the test unless the process ends in order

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
	s.AwaitMatch(`(Ready) in`)
	s.zooKeeper, s.brokers = s.AwaitMatch(`ZooKeeper +(\S+)\s`), s.AwaitMatch(`Brokers +(\S+)\s`)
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
	s := &server{Process: testenv.Start(t, args[0], exec.Command(program, args...)), t: t}
	s.stop = sync.OnceFunc(func() { s.Stop(patience) })
	t.Cleanup(s.stop)
	s.host = s.AwaitMatch(`Dashboard +http://(\S+)/`)
	return s
}

// fault does something to a broker of dev, from outside the page.
func (s *server) fault(op string, broker int) {
	s.t.Helper()
	run(s.t, program, "fault", op, strconv.Itoa(broker), "--admin", s.host)
}

// createTopic creates a topic with replicas such as "1:2,2:3", so that a test knows who leads.
func (s *server) createTopic(name, replicas string) {
	s.t.Helper()
	run(s.t, program, "topics", "create", "--yes", "--bootstrap-server", s.brokers, "--topic", name, "--replica-assignment", replicas)
}

// write creates a znode, as a user's zkCli would.
func (s *server) write(path, data string) {
	s.t.Helper()
	run(s.t, program, "zk", "create", "--yes", "--zookeeper", s.zooKeeper, path, data)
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
