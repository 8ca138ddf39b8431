package docker

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// The values of UP, which selects how "make up" runs the services.
const (
	withDocker = "docker"
	withJava   = "java"
)

// published lists the services of docker-compose.yml, each of which has a port.
var published = []string{"zookeeper", "controller", "standby", "broker1", "broker2", "broker3", "dashboard"}

// project is the cluster of docker-compose.yml and "make up", with free ports and a name of its
// own, so that it spares the user's cluster and those of other tests.
type project struct {
	name  string
	dir   string         // the clone in which commands run
	env   []string       // their environment; a later entry overrides an earlier one
	ports map[string]int // by service
}

// newProject starts nothing, and ends whatever the test starts. Start the cluster with
// p.must(t, "make", "up") or p.compose(t, "up", "--detach"). Both use the prebuilt image.
func newProject(t *testing.T, up string, variables ...string) *project {
	t.Helper()
	p := &project{dir: testenv.Root(), ports: map[string]int{}}
	p.env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "ZKC_") || strings.HasPrefix(v, "PROTOCOL_VERSION=") })
	if up == withDocker {
		requireCompose(t)
		p.set("ZOOKEEPER_IMAGE="+zooKeeperImage(t), "ZKCONTROLLER_IMAGE="+buildImage(t), "IMAGE_TARGET=prebuilt")
	} else {
		testenv.Require(t, testenv.Java)
		testenv.Require(t, testenv.Bash)
	}
	for _, service := range published {
		port := testenv.FreePort(t)
		p.ports[service] = port
		p.set(fmt.Sprintf("ZKC_PORT_%s=%d", strings.ToUpper(service), port))
	}
	p.name = fmt.Sprintf("zkcontroller-test-%d", p.ports["zookeeper"])
	p.set("UP="+up, "COMPOSE_PROJECT_NAME="+p.name, "ZKC_JARS="+testenv.JarsDir())
	p.set(variables...)
	t.Cleanup(func() {
		if t.Failed() {
			for _, service := range published {
				out, _ := p.run(t, "bash", "-c", "scripts/cluster.sh logs "+service+" | tail -n 15")
				t.Logf("the last lines of %s:\n%s", service, out)
			}
		}
		p.must(t, "make", "down")
	})
	return p
}

// set sets variables, given as NAME=VALUE, for later commands.
func (p *project) set(variables ...string) { p.env = append(p.env, variables...) }

// addr returns the address of a service on this machine.
func (p *project) addr(service string) string { return fmt.Sprintf("127.0.0.1:%d", p.ports[service]) }

// state returns the folder of the services that run as processes.
func (p *project) state() string { return filepath.Join(p.dir, ".cache", "up-"+p.name) }

// run runs a command in the clone, and returns both of its outputs. It also works in a cleanup.
func (p *project) run(t *testing.T, name string, args ...string) (output string, code int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 4*testenv.Patience) // it may compile the program
	defer cancel()
	cmd := testenv.Command(ctx, name, args...)
	cmd.Dir, cmd.Env = p.dir, p.env
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		t.Fatalf("%s: %v", name, err)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

// must is run for a command that has to succeed.
func (p *project) must(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, code := p.run(t, name, args...)
	if code != 0 {
		t.Fatalf("%s %s: exit code %d\n%s", name, strings.Join(args, " "), code, out)
	}
	return out
}

// cluster runs a command of scripts/cluster.sh.
func (p *project) cluster(t *testing.T, args ...string) string {
	t.Helper()
	return p.must(t, "scripts/cluster.sh", args...)
}

// compose runs a command of Compose v2, or else of docker-compose.
func (p *project) compose(t *testing.T, args ...string) string {
	t.Helper()
	if hasComposeV2() {
		return p.must(t, "docker", append([]string{"compose"}, args...)...)
	}
	return p.must(t, "docker-compose", args...)
}

// containers lists the project's running containers in a format of "docker ps".
func (p *project) containers(t *testing.T, format string, flags ...string) string {
	t.Helper()
	return p.must(t, "docker", append([]string{"ps", "--filter", "label=com.docker.compose.project=" + p.name, "--format", format}, flags...)...)
}
