package kafka

import (
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// TestLeavingAPausedZooKeeper: SIGTERM ends the program with 0 within five
// seconds although ZooKeeper takes everything and answers nothing, be the
// session fresh, suspect, over, or not there yet.
func TestLeavingAPausedZooKeeper(t *testing.T) {
	z := testenv.ZooKeeper(t)
	t.Setenv("ZKC_ZOOKEEPER_SESSION_TIMEOUT_MS", "3000") // so that it is over soon
	run := func() *testenv.Process {
		return program.Start(t, "controller", "run", "--zookeeper", z.Addr(), "--broker-id", "1000", "--inter-broker-protocol-version", "2.4")
	}
	signal := func(sig syscall.Signal) {
		if err := z.Signal(sig); err != nil {
			t.Fatal(err)
		}
	}
	said := func(c *testenv.Process, text string) func() bool {
		return func() bool { return strings.Contains(c.Output(), text) }
	}
	for _, symptom := range []string{"", "connection to ZooKeeper lost", "no response from ZooKeeper for a whole session timeout"} {
		c := run()
		testenv.Eventually(t, "in charge", said(c, "msg=ready"))
		signal(syscall.SIGSTOP)
		if symptom != "" {
			testenv.Eventually(t, symptom, said(c, symptom))
		}
		c.Stop(5 * time.Second)
		signal(syscall.SIGCONT)
	}
}

// TestLeavingBeforeTheSession: the same while the first session is being opened.
func TestLeavingBeforeTheSession(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0") // accepts, and says nothing
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	c := program.Start(t, "controller", "run", "--zookeeper", l.Addr().String(), "--broker-id", "1000")
	conn, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	c.Stop(5 * time.Second)
}
