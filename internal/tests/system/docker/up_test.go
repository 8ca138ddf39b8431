package docker

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// checkPortsClosed fails if a service, other than those given, listens.
func (p *project) checkPortsClosed(t *testing.T, except ...string) {
	t.Helper()
	for _, service := range published {
		if slices.Contains(except, service) {
			continue
		}
		if conn, err := net.Dial("tcp", p.addr(service)); err == nil {
			conn.Close()
			t.Errorf("%s listens", service)
		}
	}
}

// upFails runs up.sh, which must exit with code and print each of the texts.
func (p *project) upFails(t *testing.T, code int, texts ...string) {
	t.Helper()
	out, got := p.run(t, "scripts/up.sh")
	if got != code {
		t.Errorf("exit code %d, want %d:\n%s", got, code, out)
	}
	for _, text := range texts {
		contains(t, "the output of up.sh", out, text)
	}
}

// otherZooKeeper starts a server that stands for the user's own. Nothing may be written to it.
func otherZooKeeper(t *testing.T, addr string) (checkUntouched func()) {
	t.Helper()
	program.Start(t, "the user's ZooKeeper", "zookeeper", "--listen", addr).Await("it serves", func() bool {
		answer, _ := testenv.FourLetterWord(addr, "srvr")
		return strings.Contains(answer, "Mode: ")
	})
	return func() {
		t.Helper()
		if znodes := program.Must(t, "zk", "ls", "/", "--zookeeper", addr); strings.TrimSpace(znodes) != "zookeeper" {
			t.Errorf("the user's ZooKeeper has:\n%s", znodes)
		}
	}
}

// Without Docker, "make up" gives the cluster of docker-compose.yml.
func TestUpWithoutDocker(t *testing.T) {
	t.Parallel()
	p := newProject(t, withJava, onlyMaxDelay...)
	// Variables that were exported for another cluster have no effect.
	other := fmt.Sprintf("127.0.0.1:%d", testenv.FreePort(t))
	checkUntouched := otherZooKeeper(t, other)
	p.set("ZKC_ZOOKEEPER="+other, "ZKC_ADMIN="+other)
	p.must(t, "make", "up")
	p.followManual(t)
	p.checkDashboardCommands(t)
	p.checkWrittenISR(t)
	p.checkEveryWayToStart(t)
	p.checkFailover(t)

	writeRecords(t, p.addr("broker2"), "orders", 100)
	p.cluster(t, "stop")
	p.checkPortsClosed(t)
	t.Run("another ZooKeeper has the port", func(t *testing.T) {
		checkUntouched := otherZooKeeper(t, p.addr("zookeeper"))
		if out, code := p.run(t, "scripts/cluster.sh", "start", "controller"); code != 3 {
			t.Errorf("cluster start controller: exit code %d\n%s", code, out)
		}
		checkUntouched()
	})
	p.cluster(t, "start")
	checkRecords(t, p.addr("broker2"), "orders", 100)

	// A second "make up" takes new settings, and keeps the records.
	p.must(t, "make", "up", "PROTOCOL_VERSION=3.9")
	checkRecords(t, p.addr("broker2"), "orders", 100)
	p.awaitInSync(t, 1)
	p.cluster(t, "fault", "stop", "1")
	p.checkAlterPartition(t)

	p.must(t, "make", "down")
	p.checkPortsClosed(t)
	if _, err := os.Stat(p.state()); err == nil {
		t.Errorf("make down has left %s", p.state())
	}
	checkUntouched()
}

func TestUpRefusesPortsInUse(t *testing.T) {
	t.Parallel()
	for name, up := range map[string]string{"Docker": withDocker, "Java": withJava, "either": withDocker} {
		t.Run(name, func(t *testing.T) {
			p := newProject(t, up)
			if name == "either" {
				p.set("UP=")
			}
			checkUntouched := otherZooKeeper(t, p.addr("zookeeper"))
			listener, err := net.Listen("tcp", p.addr("broker3"))
			check(t, err)
			defer listener.Close()

			p.upFails(t, 4, fmt.Sprintf("port %d, for zookeeper, is in use", p.ports["zookeeper"]), "ZKC_PORT_BROKER3", "nothing was started")
			checkUntouched()
			if _, err := os.Stat(p.state()); err == nil {
				t.Error("processes were started")
			}
			if up == withDocker && p.containers(t, "{{.Names}}", "--all") != "" {
				t.Error("containers were created")
			}
		})
	}
}

func TestUpRefusesBadVariables(t *testing.T) {
	t.Parallel()
	p := newProject(t, withJava)
	for variable, want := range map[string]string{
		"ZKC_PORT_BROKER1=70000":                               "ZKC_PORT_BROKER1=70000 is not a port",
		"ZKC_PORT_BROKER1=" + strconv.Itoa(p.ports["standby"]): "two services have port",
		"COMPOSE_PROJECT_NAME=a/b":                             "is not a project's name",
		"UP=podman":                                            "give docker or java",
		"ZKC_LOG_LEVEL=warn":                                   "give info, debug or trace",
	} {
		bad := *p
		bad.env = append(slices.Clone(p.env), variable)
		bad.upFails(t, 2, want)
	}
}

// Another server takes ZooKeeper's port after up.sh has found it free, and answers while Java starts.
func TestUpWaitsForItsOwnZooKeeper(t *testing.T) {
	t.Parallel()
	p, dir := newProject(t, withJava), t.TempDir()
	java, err := exec.LookPath("java")
	check(t, err)
	slowJava := fmt.Sprintf("#!/bin/sh\nif [ \"$1\" != -version ]; then\n  until [ -e '%s/taken' ]; do sleep 0.1; done\n  sleep 2\nfi\nexec '%s' \"$@\"\n", dir, java)
	check(t, os.WriteFile(filepath.Join(dir, "java"), []byte(slowJava), 0o755))
	p.set("PATH=" + dir + ":" + os.Getenv("PATH"))
	cmd := exec.Command("scripts/up.sh")
	cmd.Dir, cmd.Env = p.dir, p.env
	up := testenv.Start(t, "up.sh", cmd)
	up.Await("Java is started", func() bool { _, err := os.Stat(filepath.Join(p.state(), "zookeeper.pid")); return err == nil })
	checkUntouched := otherZooKeeper(t, p.addr("zookeeper"))
	check(t, os.WriteFile(filepath.Join(dir, "taken"), nil, 0o644))

	testenv.Eventually(t, "up.sh ends", up.Ended)
	if code := cmd.ProcessState.ExitCode(); code != 1 {
		t.Errorf("exit code %d, want 1", code)
	}
	contains(t, "the output of up.sh", up.Output(), "Address already in use")
	checkUntouched()
	p.checkPortsClosed(t, "zookeeper")
}

// ZooKeeper starts, a later service does not, and nothing is left running.
func TestUpStopsAllAfterAFailure(t *testing.T) {
	t.Parallel()
	for up, variable := range map[string]string{withJava: "ZKC_REPLICA_LAG_TIME_MAX_MS=banana", withDocker: "PROTOCOL_VERSION=banana"} {
		t.Run(up, func(t *testing.T) {
			p := newProject(t, up, variable)
			p.upFails(t, 1, "banana", "all its services are stopped")
			p.checkPortsClosed(t)
			if _, err := os.Stat(p.state()); up == withDocker && err == nil {
				t.Error("it fell back to processes")
			}
		})
	}
}

// After a reboot, the noted ids belong to other processes.
func TestDownSparesAReusedProcessID(t *testing.T) {
	t.Parallel()
	p := newProject(t, withJava)
	other := testenv.Start(t, "sleep", exec.Command("sleep", "3600"))
	check(t, os.MkdirAll(p.state(), 0o755))
	for _, service := range published {
		check(t, os.WriteFile(filepath.Join(p.state(), service+".pid"), []byte(strconv.Itoa(other.Cmd.Process.Pid)+"\n"), 0o644))
	}
	p.must(t, "make", "down")
	other.Kill()
	if ended := other.Cmd.ProcessState.String(); ended != "signal: killed" {
		t.Errorf("the other process ended with %s", ended)
	}
	if _, err := os.Stat(p.state()); err == nil {
		t.Errorf("make down has left %s", p.state())
	}
}

// Two clones in folders of the same name have the same Compose project.
func TestContainersOfAnotherCloneStay(t *testing.T) {
	t.Parallel()
	dir := freshClone(t)
	theirs := newProject(t, withDocker)
	theirs.dir = dir
	theirs.compose(t, "up", "--detach", "zookeeper")
	before := theirs.containers(t, "{{.ID}}")

	ours := *theirs
	ours.dir = testenv.Root()
	ours.upFails(t, 4, "was started from", "COMPOSE_PROJECT_NAME")
	contains(t, "the output of make down", ours.must(t, "make", "down"), "its containers stay")
	if out, code := ours.run(t, "scripts/cluster.sh", "stop"); code != 3 {
		t.Errorf("cluster stop: exit code %d\n%s", code, out)
	}
	if after := theirs.containers(t, "{{.ID}}"); before == "" || after != before {
		t.Errorf("the running containers were %q, and are %q", before, after)
	}
}
