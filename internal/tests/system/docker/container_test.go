package docker

import (
	"context"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"testing"

	"github.com/moby/moby/api/types/container"
	dnet "github.com/moby/moby/api/types/network"
	"github.com/moby/moby/client"
	"github.com/testcontainers/testcontainers-go"
	"github.com/testcontainers/testcontainers-go/network"

	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

// zooKeeperContainer is one server and where it is published. The port is
// fixed: one that Docker picks changes at a restart.
type zooKeeperContainer struct {
	*testcontainers.DockerContainer
	addr string
}

// startZooKeeper starts a server. Settings that give an overloaded machine time
// are raised; tickTime stays low so that sessions end soon.
func startZooKeeper(t *testing.T, env map[string]string, more ...testcontainers.ContainerCustomizer) zooKeeperContainer {
	t.Helper()
	image := zooKeeperImage(t)
	port := testenv.FreePort(t)
	all := map[string]string{
		"ZOO_4LW_COMMANDS_WHITELIST": "ruok,srvr,mntr", "ZOO_ADMINSERVER_ENABLED": "false", "ZOO_MAX_CLIENT_CNXNS": "0",
		"ZOO_TICK_TIME": "500", "ZOO_INIT_LIMIT": "40", "ZOO_SYNC_LIMIT": "20", "JVMFLAGS": "-Xmx128m",
	}
	for k, v := range env {
		all[k] = v
	}
	opts := append([]testcontainers.ContainerCustomizer{
		testcontainers.WithEnv(all),
		testcontainers.WithExposedPorts("2181/tcp"),
		testcontainers.WithHostConfigModifier(func(h *container.HostConfig) {
			h.PortBindings = dnet.PortMap{dnet.MustParsePort("2181/tcp"): {{
				HostIP: netip.MustParseAddr("127.0.0.1"), HostPort: strconv.Itoa(port),
			}}}
		}),
	}, more...)
	c, err := testcontainers.Run(t.Context(), image, opts...)
	testcontainers.CleanupContainer(t, c) // also what Run left half-way
	if err != nil {
		t.Fatalf("start %s: %v", image, err)
	}
	z := zooKeeperContainer{c, fmt.Sprintf("127.0.0.1:%d", port)}
	t.Logf("real: container %s at %s", image, z.addr)
	return z
}

// startStandalone starts one server and waits until it serves.
func startStandalone(t *testing.T, env map[string]string) zooKeeperContainer {
	t.Helper()
	z := startZooKeeper(t, env)
	z.awaitServing(t)
	return z
}

// awaitServing asks with a deadline for each attempt. A starting ZooKeeper may
// accept a connection and never answer it, and BusyBox's nc would wait for ever.
func (z zooKeeperContainer) awaitServing(t *testing.T) {
	t.Helper()
	testenv.Eventually(t, "ZooKeeper serves", func() bool { return strings.Contains(z.srvr(), "Mode: ") })
}

// startEnsemble starts three servers and waits until all serve.
func startEnsemble(t *testing.T) []zooKeeperContainer {
	t.Helper()
	requireDocker(t)
	nw, err := network.New(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = nw.Remove(context.Background()) }) // the test's context is over by then
	const servers = "server.1=zk1:2888:3888;2181 server.2=zk2:2888:3888;2181 server.3=zk3:2888:3888;2181"
	var nodes []zooKeeperContainer
	for i := 1; i <= 3; i++ {
		// One alone has no quorum and never serves: start all, then wait.
		nodes = append(nodes, startZooKeeper(t, map[string]string{"ZOO_MY_ID": strconv.Itoa(i), "ZOO_SERVERS": servers},
			network.WithNetwork([]string{fmt.Sprintf("zk%d", i)}, nw)))
	}
	for _, z := range nodes {
		z.awaitServing(t)
	}
	return nodes
}

// srvr asks from outside; it returns "" if the server does not answer.
func (z zooKeeperContainer) srvr() string {
	s, err := testenv.FourLetterWord(z.addr, "srvr")
	if err != nil {
		return ""
	}
	return s
}

func connectString(nodes []zooKeeperContainer) string {
	var addrs []string
	for _, z := range nodes {
		addrs = append(addrs, z.addr)
	}
	return strings.Join(addrs, ",")
}

func leaderOf(nodes []zooKeeperContainer) int {
	for i, z := range nodes {
		if strings.Contains(z.srvr(), "Mode: leader") {
			return i
		}
	}
	return -1
}

func dockerClient(t *testing.T) *testcontainers.DockerClient {
	t.Helper()
	c, err := testcontainers.NewDockerClientWithOpts(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

func (z zooKeeperContainer) killNow(t *testing.T) {
	t.Helper()
	if _, err := dockerClient(t).ContainerKill(t.Context(), z.GetContainerID(), client.ContainerKillOptions{Signal: "KILL"}); err != nil {
		t.Fatal(err)
	}
}

// cut takes the server off its network until the returned function is called.
// It goes on running, so sessions expire in time and for good.
func (z zooKeeperContainer) cut(t *testing.T) (heal func()) {
	t.Helper()
	docker := dockerClient(t)
	found, err := docker.ContainerInspect(t.Context(), z.GetContainerID(), client.ContainerInspectOptions{})
	if err != nil {
		t.Fatal(err)
	}
	var name string
	for n := range found.Container.NetworkSettings.Networks {
		name = n
	}
	if _, err := docker.NetworkDisconnect(t.Context(), name, client.NetworkDisconnectOptions{Container: z.GetContainerID(), Force: true}); err != nil {
		t.Fatal(err)
	}
	return func() {
		t.Helper()
		if _, err := docker.NetworkConnect(t.Context(), name, client.NetworkConnectOptions{Container: z.GetContainerID()}); err != nil {
			t.Fatal(err)
		}
	}
}
