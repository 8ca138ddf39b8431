package cli

import (
	"context"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// brokerUntil runs a broker until its log has a text, and then stops it.
func brokerUntil(t *testing.T, text, settings string, flags ...string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	log := &awaitedLog{text: text, seen: cancel}
	root := rootCommand()
	root.SetOut(io.Discard)
	root.SetErr(log)
	root.SetArgs(append([]string{"broker", "--config", testenv.PropertiesFile(t, "listeners=PLAINTEXT://127.0.0.1:0 "+settings)}, flags...))
	done := make(chan error, 1)
	go func() { done <- root.ExecuteContext(ctx) }()
	select {
	case err := <-done:
		if err != nil || !strings.Contains(log.String(), text) {
			t.Fatalf("%v; want %q in:\n%s", err, text, log)
		}
	case <-time.After(2 * time.Minute):
		t.Fatalf("the broker does not stop:\n%s", log)
	}
}

// awaitedLog is a buffer for concurrent writers. It calls seen, if set, when a line has the text.
type awaitedLog struct {
	text string
	seen func()
	mu   sync.Mutex
	all  strings.Builder
}

func (l *awaitedLog) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.seen != nil && strings.Contains(string(line), l.text) {
		l.seen()
	}
	return l.all.Write(line)
}

func (l *awaitedLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.all.String()
}

func emptyZooKeeper(t *testing.T) string {
	t.Helper()
	return "--zookeeper=" + zktest.StartZooKeeper(t).Connect() + "/kafka"
}

func TestBrokerIDsAreGeneratedAndKept(t *testing.T) {
	zk, first := emptyZooKeeper(t), "log.dirs="+t.TempDir()
	for _, tc := range []struct{ settings, id string }{
		{first, "1001"},
		{"broker.id=-1 log.dirs=" + t.TempDir(), "1002"},
		{first, "1001"},
		{"reserved.broker.max.id=5000", "5003"},
		{"node.id=44", "44"},
	} {
		brokerUntil(t, "controller_id="+tc.id, tc.settings+" controlled.shutdown.enable=false", zk, "--controller")
	}
}

// The broker says what is missing, and does not wait an hour for its second try to leave.
func TestBrokerWithoutAController(t *testing.T) {
	t.Parallel()
	brokerUntil(t, "the cluster has no controller", "broker.id=1 controlled.shutdown.retry.backoff.ms=3600000", emptyZooKeeper(t))
}
