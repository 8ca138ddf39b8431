package cli

import (
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// startCandidate runs a controller with a long session, and returns its dashboard when it is active or stands by.
func startCandidate(t *testing.T, zookeeper string, id int, more ...string) (d dashboardClient, stop func()) {
	admin := securedNodes{T: t}.freeAddress()
	_, stop = serveInTest(t, append([]string{"run", "--zookeeper", zookeeper, "--broker-id", fmt.Sprint(id), "--admin", admin,
		"--inter-broker-protocol-version=2.6", "--config", testenv.PropertiesFile(t, "zookeeper.session.timeout.ms=40000")}, more...)...)
	d = dashboardClient{t, "http://" + admin}
	testenv.Eventually(t, "a ready controller", func() bool { status, _ := d.do("GET /readyz", ""); return status == http.StatusOK })
	return d, stop
}

func TestDashboardOfAStandby(t *testing.T) {
	z := zktest.StartZooKeeper(t)
	active, stopActive := startCandidate(t, z.Connect(), 7)
	standby, _ := startCandidate(t, z.Connect(), 8)
	node, err := zkpaths.DecodeController([]byte(z.Data(zkpaths.Controller)))
	if err != nil {
		t.Fatal(err)
	}
	var got struct {
		Controller struct {
			ID    int
			Since time.Time
		}
		Standby []int
	}
	since := time.UnixMilli(node.Timestamp).UTC()
	if standby.decode("/api/v1/cluster", &got); got.Controller.ID != 7 || !got.Controller.Since.Equal(since) || !slices.Equal(got.Standby, []int{8}) {
		t.Errorf("want controller 7 since %v and 8 standing by, got %+v", since, got)
	}
	page := standby.await("/", `id="health"`)
	facts, role := fmt.Sprint(textsOf(page, "p", `id="facts"`)), fmt.Sprint(textsOf(page, "p", `id="standby"`))
	if !strings.Contains(facts, "Controller 7 since") || !strings.Contains(facts, since.Format(time.TimeOnly)) || !strings.Contains(role, "8, stands by") {
		t.Errorf("the page says %s and %s", facts, role)
	}
	if strings.Contains(active.await("/", `id="health"`), `id="standby"`) {
		t.Error("the active controller says that it stands by")
	}
	standby.want("POST /actions/kill?broker=1", http.StatusForbidden, "read-only")

	stopActive()
	if body := standby.await("/api/v1/cluster", `"controller":{"id":8,`); strings.Contains(body, `"standby"`) {
		t.Errorf("the successor still stands by: %s", body)
	}
}

// holdWrites stops a controller between its decision and its write, as a long pause of its host would.
func holdWrites(t *testing.T, tap *treetest.Tap) (held <-chan struct{}, wake func()) {
	holds, woken := make(chan struct{}), make(chan struct{})
	hold := sync.OnceFunc(func() { close(holds) })
	tap.Before(func(op int32) {
		if op == zkwire.OpMulti {
			hold()
			<-woken
		}
	})
	wake = sync.OnceFunc(func() { close(woken) })
	t.Cleanup(wake)
	return holds, wake
}

// wantTold waits until the timeline, read from its oldest line, matches the patterns in their order.
func (d dashboardClient) wantTold(patterns ...string) (story string) {
	d.t.Helper()
	defer func() { d.t.Logf("the timeline:\n%s", story) }()
	testenv.Eventually(d.t, strings.Join(patterns, ", "), func() bool {
		lines := textsOf(d.want("GET /timeline", http.StatusOK, ""), "summary", "")
		slices.Reverse(lines)
		story = strings.Join(lines, "\n")
		return regexp.MustCompile("(?is)" + strings.Join(patterns, ".*")).MatchString(story)
	})
	return story
}

// ZooKeeper shows a watcher no refused writes, so only the controllers' records add those.
func TestDashboardWhenControllersFight(t *testing.T) {
	z, dir := zktest.StartZooKeeper(t), t.TempDir()
	tap, records := treetest.NewTap(t, z.Connect()), []string{"--event-log=" + filepath.Join(dir, "7.jsonl"), "--event-log=" + filepath.Join(dir, "8.jsonl")}
	tool := func(line string) {
		if _, err := outputAndError(t, line, "--zookeeper", z.Connect()); err != nil {
			t.Fatalf("%s: %v", line, err)
		}
	}
	old, _ := startCandidate(t, tap.Addr, 7, records[0])
	startCandidate(t, z.Connect(), 8, records[1])
	serveInTest(t, "broker", "--zookeeper", z.Connect(), "--ids=1", "--profile=2.6")
	old.await("/api/v1/events", `"joined":[1]`)
	alone, informed := startDashboard(t, "--zookeeper", z.Connect()), startDashboard(t, append(records, "--zookeeper", z.Connect())...)
	alone.await("/api/v1/cluster", `"controller":{"id":7,`)

	held, wake := holdWrites(t, tap)
	tool(`zk create /brokers/topics/orders {"version":2,"partitions":{"0":[1]}}`)
	select {
	case <-held:
	case <-time.After(time.Minute):
		t.Fatal("the old controller does not write")
	}
	tool("zk delete /controller --force")
	alone.await("/api/v1/cluster", "the only partition is led and in sync")
	informed.wantTold("controller 8 took over")
	wake()

	old.await("/", `id="standby"`)
	informed.wantTold("controller 8 took over", "refused the writes of controller 7", "controller 7 resigned")
	if story := alone.wantTold("controller 7 gave up or lost /controller", "controller 8 took over with epoch 2"); strings.Contains(story, "refused the writes") {
		t.Error("the watcher tells what it cannot know")
	}
	if state := z.Data("/brokers/topics/orders/partitions/0/state"); !strings.Contains(state, `"controller_epoch":2`) {
		t.Errorf("the state is %s", state)
	}
}
