package docker

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/system/program"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// "make up" starts docker-compose.yml, and the cluster leads a new topic.
func TestCompose(t *testing.T) {
	requireDocker(t)
	for _, name := range []string{"ZOOKEEPER", "CONTROLLER", "BROKER1", "BROKER2", "BROKER3"} {
		port, err := testenv.FreePort()
		if err != nil {
			t.Fatal(err)
		}
		t.Setenv("ZKC_PORT_"+name, fmt.Sprint(port))
	}
	port := os.Getenv("ZKC_PORT_ZOOKEEPER")
	t.Setenv("COMPOSE_PROJECT_NAME", "zkcontroller-test-"+port) // spares a cluster that the user has started
	t.Setenv("UP", "docker")
	run := func(args ...string) {
		t.Helper()
		cmd := testenv.Command(t.Context(), "make", args...)
		cmd.Dir = testenv.Root()
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("make %s: %v\n%s", strings.Join(args, " "), err, out)
		}
	}
	defer run("down")
	run("up")

	zk := "127.0.0.1:" + port
	program.Must(t, "topics", "create", "--yes", "--zookeeper", zk, "--topic", "orders", "--partitions", "3", "--replication-factor", "3")
	testenv.Eventually(t, "the topic is led", func() bool {
		s, ok := program.StatusOf(t, zk)
		return ok && s.Partitions == 3 && s.Healthy()
	})
}
