package program

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// Status is the part of "status -o json" that is looked at.
type Status struct {
	Controller *struct {
		ID int `json:"id"`
	} `json:"controller"`
	Epoch   *int32 `json:"controller_epoch"`
	Brokers []struct {
		ID    int   `json:"id"`
		Epoch int64 `json:"epoch"`
	} `json:"brokers"`
	Topics          int      `json:"topics"`
	Partitions      int      `json:"partitions"`
	Leaderless      []string `json:"leaderless"`
	UnderReplicated []string `json:"under_replicated"`
	Reassignments   []any    `json:"reassignments"`
	Deletions       []string `json:"deletions"`
	Problems        []string `json:"problems"`
}

// StatusOf asks ZooKeeper; ok is false where it does not answer.
func StatusOf(t *testing.T, zk string) (s Status, ok bool) {
	t.Helper()
	out, code := Run(t, "status", "--zookeeper", zk, "-o", "json", "--timeout", "5s")
	if code > 1 || strings.Contains(out, "there is no /kafka in this ZooKeeper") { // the first server to start creates it
		return s, false
	}
	// With exit code 1, standard error follows the JSON. A slow run reports its progress there.
	if err := json.NewDecoder(strings.NewReader(out)).Decode(&s); err != nil {
		t.Fatalf("status: %v\n%s", err, out)
	}
	return s, true
}

// ControlledBy reports whether the node is the controller.
func (s Status) ControlledBy(id int) bool { return s.Controller != nil && s.Controller.ID == id }

// Has reports whether exactly these brokers are registered.
func (s Status) Has(ids ...int) bool {
	var have []int
	for _, b := range s.Brokers {
		have = append(have, b.ID)
	}
	return slices.Equal(have, ids)
}

// EpochOf returns the epoch of a broker, or -1 if it is not registered.
func (s Status) EpochOf(id int) int64 {
	for _, b := range s.Brokers {
		if b.ID == id {
			return b.Epoch
		}
	}
	return -1
}

// Healthy reports whether there is a controller and every partition is led and in sync.
func (s Status) Healthy() bool {
	return s.Controller != nil && len(s.Leaderless)+len(s.UnderReplicated)+len(s.Problems) == 0
}

// SessionTimeout is short, so that expiry is seen soon.
const SessionTimeout = 4 * time.Second

// StartController starts "run" with a listener. Its sessions, and those of whatever
// else the test starts, end soon.
func StartController(t *testing.T, zk string, id int, more ...string) *testenv.Process {
	t.Helper()
	t.Setenv("ZKC_ZOOKEEPER_SESSION_TIMEOUT_MS", strconv.FormatInt(SessionTimeout.Milliseconds(), 10))
	return RunController(t, zk, id, more...)
}

// RunController does so with the usual sessions, for tests that run in parallel.
func RunController(t *testing.T, zk string, id int, more ...string) *testenv.Process {
	t.Helper()
	port := testenv.FreePort(t)
	return Start(t, fmt.Sprintf("controller %d", id), append([]string{"run", "--zookeeper", zk, "--broker-id", strconv.Itoa(id),
		"--listener", fmt.Sprintf("PLAINTEXT://127.0.0.1:%d", port)}, more...)...)
}

// StartEmulated starts emulated brokers 1 to 3 that ask the controller, as those of 3.9 do.
func StartEmulated(t *testing.T, zk string) *testenv.Process {
	t.Helper()
	return Start(t, "brokers", "broker", "--zookeeper", zk, "--ids", "1-3", "--profile", "3.9")
}

// expirySlack is more than two ticks of the server, which cannot be watched while it is off the network.
const expirySlack = 7 * time.Second

// SessionsExpire has controller and brokers connect to one address, that can be
// cut off, and looks through another.
func SessionsExpire(t *testing.T, to, lookAt string, cut func() (heal func())) {
	t.Helper()
	zk := lookAt + "/kafka"
	a := StartController(t, to+"/kafka", 1000)
	testenv.Eventually(t, "controller elected", func() bool { s, ok := StatusOf(t, zk); return ok && s.ControlledBy(1000) })
	brokers := StartEmulated(t, to+"/kafka")
	testenv.Eventually(t, "brokers registered", func() bool { s, ok := StatusOf(t, zk); return ok && s.Has(1, 2, 3) })
	Must(t, "topics", "create", "--zookeeper", zk, "--topic", "t", "--partitions", "6", "--replication-factor", "2")
	testenv.Eventually(t, "all led", func() bool { s, ok := StatusOf(t, zk); return ok && s.Partitions == 6 && s.Healthy() })
	before, _ := StatusOf(t, zk)

	heal := cut()
	// Only the server can say that a session has ended. It does so at the tick after the timeout.
	const overdue = "no response from ZooKeeper for a whole session timeout"
	testenv.Eventually(t, "the controller's session is overdue", func() bool { return a.Printed(overdue) })
	// Each session counts from its own last ping, so a broker's may outlive the controller's.
	testenv.Eventually(t, "the brokers' sessions are overdue", func() bool { return strings.Count(brokers.Output(), overdue) >= 3 })
	time.Sleep(expirySlack)
	heal()
	testenv.Eventually(t, "elected again, and every broker has a new epoch", func() bool {
		s, ok := StatusOf(t, zk)
		for _, old := range before.Brokers {
			if slices.Contains(s.Brokers, old) {
				return false
			}
		}
		return ok && s.ControlledBy(1000) && s.Has(1, 2, 3) && *s.Epoch > *before.Epoch && s.Healthy()
	})
	Must(t, "topics", "create", "--zookeeper", zk, "--topic", "u", "--partitions", "2", "--replication-factor", "3")
	testenv.Eventually(t, "a new topic is led", func() bool { s, ok := StatusOf(t, zk); return ok && s.Partitions == 8 && s.Healthy() })
	brokers.Stop(10 * time.Second)
	a.Stop(5 * time.Second)
}
