// The module internal/tests/system/docker uses this file through a symbolic link.

package kafka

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

// status is the part of "status -o json" that is looked at.
type status struct {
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

// statusOf asks ZooKeeper; ok is false where it does not answer.
func statusOf(t *testing.T, zk string) (s status, ok bool) {
	t.Helper()
	out, code := zkc(t, "status", "--zookeeper", zk, "-o", "json", "--timeout", "5s")
	if code > 1 || strings.Contains(out, "there is no /kafka in this ZooKeeper") { // the first server to start creates it
		return s, false
	}
	// With exit code 1, standard error follows the JSON. A slow run reports its progress there.
	if err := json.NewDecoder(strings.NewReader(out)).Decode(&s); err != nil {
		t.Fatalf("status: %v\n%s", err, out)
	}
	return s, true
}

func (s status) controlledBy(id int) bool { return s.Controller != nil && s.Controller.ID == id }

func (s status) has(ids ...int) bool {
	var have []int
	for _, b := range s.Brokers {
		have = append(have, b.ID)
	}
	return slices.Equal(have, ids)
}

func (s status) healthy() bool {
	return s.Controller != nil && len(s.Leaderless)+len(s.UnderReplicated)+len(s.Problems) == 0
}

// sessionTimeout is short, so that expiry is seen soon.
const sessionTimeout = 4 * time.Second

// startController starts "run" with a listener. Its sessions, and those of whatever
// else the test starts, end soon.
func startController(t *testing.T, zk string, id int, more ...string) *child {
	t.Helper()
	t.Setenv("ZKC_ZOOKEEPER_SESSION_TIMEOUT_MS", strconv.FormatInt(sessionTimeout.Milliseconds(), 10))
	return runController(t, zk, id, more...)
}

// runController does so with the usual sessions, for tests that run in parallel.
func runController(t *testing.T, zk string, id int, more ...string) *child {
	t.Helper()
	port, err := testenv.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	return start(t, fmt.Sprintf("controller %d", id), append([]string{binary, "run", "--zookeeper", zk, "--broker-id", strconv.Itoa(id),
		"--listener", fmt.Sprintf("PLAINTEXT://127.0.0.1:%d", port)}, more...)...)
}

// startEmulated starts emulated brokers 1 to 3 that ask the controller, as those of 3.9 do.
func startEmulated(t *testing.T, zk string) *child {
	t.Helper()
	return start(t, "brokers", binary, "broker", "--zookeeper", zk, "--ids", "1-3", "--profile", "3.9")
}

// sessionsExpire has controller and brokers connect to one address, that can be
// cut off, and looks through another.
func sessionsExpire(t *testing.T, to, lookAt string, cut func() (heal func())) {
	t.Helper()
	zk := lookAt + "/kafka"
	a := startController(t, to+"/kafka", 1000)
	await(t, "controller elected", func() bool { s, ok := statusOf(t, zk); return ok && s.controlledBy(1000) })
	brokers := startEmulated(t, to+"/kafka")
	await(t, "brokers registered", func() bool { s, ok := statusOf(t, zk); return ok && s.has(1, 2, 3) })
	must(t, "topics", "create", "--zookeeper", zk, "--topic", "t", "--partitions", "6", "--replication-factor", "2")
	await(t, "all led", func() bool { s, ok := statusOf(t, zk); return ok && s.Partitions == 6 && s.healthy() })
	before, _ := statusOf(t, zk)

	heal := cut()
	// The sessions end on the server's clock; the controller knows by its own.
	await(t, "the controller resigned by itself", func() bool { return contains(a, "session expired") })
	// Each session counts from its own last ping, so a broker's may outlive the controller's.
	await(t, "the brokers gave up their sessions", func() bool { return strings.Count(brokers.out.String(), "session expired") >= 3 })
	heal()
	await(t, "elected again, and every broker has a new epoch", func() bool {
		s, ok := statusOf(t, zk)
		for _, old := range before.Brokers {
			if slices.Contains(s.Brokers, old) {
				return false
			}
		}
		return ok && s.controlledBy(1000) && s.has(1, 2, 3) && *s.Epoch > *before.Epoch && s.healthy()
	})
	must(t, "topics", "create", "--zookeeper", zk, "--topic", "u", "--partitions", "2", "--replication-factor", "3")
	await(t, "a new topic is led", func() bool { s, ok := statusOf(t, zk); return ok && s.Partitions == 8 && s.healthy() })
	brokers.leave(10 * time.Second)
	a.leave(5 * time.Second)
}

func contains(c *child, text string) bool { return strings.Contains(c.out.String(), text) }
