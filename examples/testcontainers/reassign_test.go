// This test reassigns a partition by writing a znode in Apache ZooKeeper. It needs Docker.
package example

import (
	"cmp"
	"net/netip"
	"os"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/api/types/network"
	"github.com/stretchr/testify/require"
	"github.com/testcontainers/testcontainers-go"
	"github.com/testcontainers/testcontainers-go/wait"

	"github.com/zkcontroller/zkcontroller/zktest"
)

func TestReassignment(t *testing.T) {
	address := startZooKeeper(t) // first, so that the cleanup stops it after the cluster
	c := zktest.StartCluster(t, zktest.Fixture(), zktest.OnZooKeeper(address))
	conn, _, err := zk.Connect(c.ZooKeeper.Servers(), 10*time.Second, zk.WithLogInfo(false))
	require.NoError(t, err)
	defer conn.Close()
	create := func(path, data string) { // the cluster has a chroot, which Path adds
		_, err := conn.Create(c.ZooKeeper.Path(path), []byte(data), 0, zk.WorldACL(zk.PermAll))
		require.NoError(t, err)
	}

	create("/brokers/topics/orders", `{"version":1,"partitions":{"0":[1,2]}}`)
	create("/admin/reassign_partitions", `{"version":1,"partitions":[{"topic":"orders","partition":0,"replicas":[3,2]}]}`)
	require.NoError(t, c.AwaitReassignment(t.Context(), "orders", 0))

	require.EqualValues(t, 3, c.Leader("orders", 0))
	require.Equal(t, "/admin/reassign_partitions", c.ReplicaTransitions("orders", 0, 3)[0].Watch)
	require.Equal(t, []zktest.State{
		zktest.NewReplica, zktest.OnlineReplica, zktest.OfflineReplica,
		zktest.ReplicaDeletionStarted, zktest.ReplicaDeletionSuccessful, zktest.NonExistentReplica,
	}, c.ReplicaTransitions("orders", 0, 1).States())
}

func startZooKeeper(t *testing.T) (address string) {
	onLoopback := func(h *container.HostConfig) { // the server asks for no password
		h.PortBindings = network.PortMap{network.MustParsePort("2181/tcp"): {{HostIP: netip.MustParseAddr("127.0.0.1")}}}
	}
	server, err := testcontainers.Run(t.Context(), cmp.Or(os.Getenv("ZOOKEEPER_IMAGE"), "zookeeper:3.9"),
		testcontainers.WithExposedPorts("2181/tcp"),
		testcontainers.WithHostConfigModifier(onLoopback),
		testcontainers.WithWaitStrategy(wait.ForListeningPort("2181/tcp")))
	testcontainers.CleanupContainer(t, server)
	require.NoError(t, err)
	address, err = server.PortEndpoint(t.Context(), "2181/tcp", "")
	require.NoError(t, err)
	return address
}
