package cli

import (
	"os/exec"
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

func TestTakeOverFoundsNoCluster(t *testing.T) {
	t.Parallel()
	// With such a file, run connects to ZooKeeper twice before its controller does: to compare addresses, and to load ACLs.
	const brokersFile = "broker.id=1 advertised.listeners=PLAINTEXT://127.0.0.1:0 authorizer.class.name=kafka.security.authorizer.AclAuthorizer"
	for name, chroot := range map[string]string{"forgotten chroot": "", "mistyped chroot": "/kafak/main"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := treetest.Serve(t, treetest.Below("/kafka", treetest.Healthy().Tree))
			root, err := zkstore.Dial(t.Context(), zkstore.Options{Servers: []string{server}}, func(zkpaths.Notice) {})
			if err != nil {
				t.Fatal(err)
			}
			defer root.Close(t.Context())
			topZnodes := func() []string {
				nodes, err := root.Read(t.Context(), []zkpaths.Read{{Op: zkpaths.GetChildren, Path: "/"}})
				if err != nil {
					t.Fatal(err)
				}
				return slices.Sorted(slices.Values(nodes[0].Children))
			}
			start := func(id string, more ...string) *testenv.Process {
				args := append([]string{"run", "--zookeeper", server + chroot, "--broker-id", id}, more...)
				return testenv.Start(t, "run "+id, exec.Command(installed(t), args...))
			}
			before := topZnodes()

			taker := start("1000", "--take-over", "--config", testenv.PropertiesFile(t, brokersFile), "--listener", "PLAINTEXT://127.0.0.1:0")
			first := taker.AwaitMatch(`(msg=ready|there is no /brokers at .*zookeeper.connect)`)
			if after := topZnodes(); !slices.Equal(after, before) {
				t.Fatalf("after %q, ZooKeeper has %v in place of %v", first, after, before)
			}

			start("1001") // a plain run founds the cluster
			taker.AwaitMatch(`(msg=ready)`)
		})
	}
}
