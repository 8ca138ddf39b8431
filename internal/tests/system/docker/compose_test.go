package docker

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// onlyMaxDelay are settings under which the linger never releases an announcement.
var onlyMaxDelay = []string{"ZKC_ISR_CHANGE_CHECK_MS=100", "ZKC_ISR_CHANGE_LINGER_MS=3600000", "ZKC_ISR_CHANGE_MAX_DELAY_MS=1000"}

func contains(t *testing.T, what, text, want string) {
	t.Helper()
	if !strings.Contains(text, want) {
		t.Errorf("%s lacks %q:\n%s", what, want, text)
	}
}

// awaitInSync waits until all brokers are registered, and all of so many partitions are in sync.
func (p *project) awaitInSync(t *testing.T, partitions int) {
	t.Helper()
	testenv.Eventually(t, "brokers 1 to 3 are in sync", func() bool {
		s, ok := program.StatusOf(t, p.addr("zookeeper"))
		return ok && s.Has(1, 2, 3) && s.Partitions == partitions && s.Healthy()
	})
}

// followManual runs the commands of docs/containers.md that use the cluster, as printed. They leave
// the topic orders with one partition, and broker 1 down.
func (p *project) followManual(t *testing.T) {
	t.Helper()
	page, err := os.ReadFile(filepath.Join(p.dir, "docs/containers.md"))
	check(t, err)
	commands := regexp.MustCompile("(?s)```sh\n(alias cluster=.*?)```").FindSubmatch(page)
	if commands == nil {
		t.Fatal("the page defines no alias")
	}
	p.awaitInSync(t, 0)
	out := p.must(t, "bash", "-e", "-O", "expand_aliases", "-c", string(commands[1]))
	for _, want := range []string{"\n" + `{"version":1,"leader":1,`, "broker 1 killed"} {
		contains(t, "the output of the page's commands", out, want)
	}
	testenv.Eventually(t, "the timeline has the election", func() bool { // the controller logs it after it has told the brokers
		return strings.Contains(p.cluster(t, "timeline", "show", "--topic", "orders"), "orders-0: leader 1 -> 2")
	})
}

// checkWrittenISR starts broker 1. Its leader adds it to the ISR in ZooKeeper, and announces that.
func (p *project) checkWrittenISR(t *testing.T) {
	t.Helper()
	p.cluster(t, "fault", "start", "1")
	testenv.Eventually(t, "the dashboard shows the controller's event", func() bool {
		status, page := send(t, "GET", "http://"+p.addr("dashboard")+"/api/v1/events", "")
		return status == http.StatusOK && strings.Contains(page, `"because":"children of /isr_change_notification changed"`)
	})
	testenv.Eventually(t, "the leader logs its announcement", func() bool {
		return strings.Contains(p.cluster(t, "logs", "broker2"), "released_by=max-delay")
	})
}

// freshClone commits the working tree to a temporary repository, and clones that with the usual
// setting of Git for Windows. Unless .gitattributes prevents it, all lines then end in CRLF.
func freshClone(t *testing.T) string {
	t.Helper()
	requireDocker(t, "sh", "git", "tar")
	const script = `
		git ls-files -z --cached --others --exclude-standard | tar -c -f - --null -T - | tar -x -f - -C "$1"
		cd "$1"
		git init --quiet
		git add --force --all
		git -c user.name=test -c user.email=test@example.net -c commit.gpgsign=false -c maintenance.auto=false commit --quiet -m test
		git clone --quiet -c core.autocrlf=true . "$2"`
	origin, dir := t.TempDir(), t.TempDir()
	clone := testenv.Command(t.Context(), "sh", "-ec", script, "sh", origin, dir)
	clone.Dir = testenv.Root()
	if out, err := clone.CombinedOutput(); err != nil {
		t.Fatalf("clone the working tree: %v\n%s", err, out)
	}
	return dir
}

// Compose alone compiles the program and starts the cluster, which keeps its records.
func TestComposeInAFreshClone(t *testing.T) {
	t.Parallel()
	requireCompose(t)
	zooKeeperImage(t) // skips the test before the large Go image is pulled
	dir, base, image := freshClone(t), goImage(t), testImage+"-compiled"
	t.Cleanup(func() { removeImage(image) })
	p := newProject(t, withDocker, append(onlyMaxDelay, "IMAGE_TARGET=", "GO_IMAGE="+base, "ZKCONTROLLER_IMAGE="+image)...)
	p.dir = dir
	commit := p.must(t, "git", "rev-parse", "HEAD")
	p.compose(t, "up", "--detach")
	contains(t, "the version", p.cluster(t, "version"), strings.TrimSpace(commit))
	p.followManual(t)
	p.checkWrittenISR(t)

	bindings := regexp.MustCompile(`(\S+):\d+->`).FindAllStringSubmatch(p.containers(t, "{{.Ports}}"), -1)
	if len(bindings) != len(published) {
		t.Errorf("the published ports are %v, want one for each service", bindings)
	}
	for _, b := range bindings {
		if b[1] != "127.0.0.1" {
			t.Errorf("a port is published on %s", b[0])
		}
	}
	for port, want := range map[int]string{9092: "open", 9097: "closed"} {
		out := p.compose(t, "exec", "-T", "zookeeper", "sh", "-c", fmt.Sprintf("nc -w 1 broker2 %d </dev/null && echo open || echo closed", port))
		contains(t, fmt.Sprintf("another container's view of port %d", port), out, want)
	}

	writeRecords(t, p.addr("broker2"), "orders", 100)
	p.compose(t, "stop")
	if running := p.containers(t, "{{.Names}}"); running != "" {
		t.Fatalf("still running:\n%s", running)
	}
	p.compose(t, "start")
	checkRecords(t, p.addr("broker2"), "orders", 100)

	// New containers find the records too, so these are on the volumes.
	p.compose(t, "down")
	p.compose(t, "up", "--detach")
	checkRecords(t, p.addr("broker2"), "orders", 100)
}

// "make up" starts docker-compose.yml, here with brokers that ask the controller to change an ISR.
func TestCompose(t *testing.T) {
	t.Parallel()
	p := newProject(t, withDocker, append(onlyMaxDelay, "PROTOCOL_VERSION=3.9")...)
	p.must(t, "make", "up")
	p.checkQuietHealthChecks(t)
	p.followManual(t)
	p.checkDashboardCommands(t)
	p.checkAlterPartition(t)
	p.checkHostAddresses(t)
	p.checkEveryWayToStart(t)
	p.checkFailover(t)
	p.checkLateZooKeeper(t)
	p.checkRemedy(t)

	p.must(t, "make", "down")
	volumes := p.must(t, "docker", "volume", "ls", "--quiet", "--filter", "label=com.docker.compose.project="+p.name)
	if left := p.containers(t, "{{.Names}}", "--all") + volumes; left != "" {
		t.Errorf("make down has left:\n%s", left)
	}
}

// checkAlterPartition starts broker 1. The controller adds it to the ISR, so nothing is announced.
func (p *project) checkAlterPartition(t *testing.T) {
	t.Helper()
	before := p.cluster(t, "zkcli", "stat", "/isr_change_notification")
	p.cluster(t, "fault", "start", "1")
	testenv.Eventually(t, "the controller changes the ISR", func() bool {
		return strings.Contains(p.cluster(t, "timeline", "show", "--topic", "orders"), "AlterPartitionReceived")
	})
	p.awaitInSync(t, 1)
	if after := p.cluster(t, "zkcli", "stat", "/isr_change_notification"); after != before {
		t.Errorf("a broker has announced an ISR change:\n%s\nbefore:\n%s", after, before)
	}
}

// checkFailover kills the controller and a broker, and starts both again.
func (p *project) checkFailover(t *testing.T) {
	t.Helper()
	p.cluster(t, "kill", "controller", "broker3")
	testenv.Eventually(t, "the standby takes over", func() bool { s, ok := program.StatusOf(t, p.addr("zookeeper")); return ok && s.ControlledBy(1001) })
	if _, code := p.run(t, "scripts/cluster.sh", "fault", "status", "3"); code != 3 || strings.Contains(p.cluster(t, "logs", "controller"), "standing by") {
		t.Error("a killed service has started again by itself")
	}
	p.cluster(t, "start")
	p.awaitInSync(t, 1)
	testenv.Eventually(t, "the old controller stands by", func() bool {
		return strings.Contains(p.cluster(t, "logs", "controller"), "standing by: controller 1001 is in charge")
	})
}
