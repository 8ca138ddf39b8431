package assembly_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/assembly"
	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/adminport"
	"github.com/zkcontroller/zkcontroller/internal/node/brokernode"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/node/nodenet"
	"github.com/zkcontroller/zkcontroller/internal/tests/leaks"
	"github.com/zkcontroller/zkcontroller/internal/tests/nodetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkserver"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

func TestMain(m *testing.M) { leaks.Exit(m.Run()) }

// Brokers forwards to an internal type, which most other tests use directly. This test calls each method.
func TestBrokerJoinsCluster(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	server, err := zkserver.New(zkserver.Options{})
	check(err)
	t.Cleanup(func() { server.Close() })
	network := nodenet.NewMemory().Network()

	c, err := cluster.StartCluster(ctx, cluster.ClusterOptions{
		Server:         server,
		ControllerID:   1000,
		ControllerBind: "127.0.0.1:7000",
		Version:        kafka.V3_9IV0,
		Brokers:        []brokernode.BrokerOptions{brokernode.LocalBroker(1, "127.0.0.1", 7001, kafka.V3_9IV0)},
		SessionTimeout: nodetest.LongSession,
		Network:        network,
		Admin:          "127.0.0.1:0",
	}, adminport.Serve)
	check(err)
	defer c.Close()
	check(c.Ready(ctx))
	check(c.CreateTopic(ctx, cluster.Topic{Name: "orders", Partitions: 1, Replication: 1}))
	if want := []string{"127.0.0.1:7001"}; !slices.Equal(c.Bootstrap(), want) || !slices.Equal(c.BootstrapOn("PLAINTEXT"), want) {
		t.Errorf("Bootstrap is %v, and BootstrapOn %v", c.Bootstrap(), c.BootstrapOn("PLAINTEXT"))
	}
	if want := "127.0.0.1:7000"; c.Controller() != want || c.ControllerOn("PLAINTEXT") != want {
		t.Errorf("Controller is %q, and ControllerOn %q", c.Controller(), c.ControllerOn("PLAINTEXT"))
	}
	if e, ok := errors.AsType[*errkind.Error](c.KRaft(ctx, "prepare")); !ok || e.Kind != errkind.Refused {
		t.Errorf("KRaft without its options: %v", e)
	}

	options := assembly.BrokersOptions{
		Brokers:   []assembly.BrokerOptions{assembly.LocalBroker(2, "127.0.0.1", 7002, kafka.V3_9IV0)},
		ZooKeeper: zkstore.Options{Servers: []string{"zookeeper:2181"}, Dialer: server.Dial, SessionTimeout: nodetest.LongSession},
		Network:   assembly.Network(network),
		Admin:     "127.0.0.1:0",
	}
	unused, err := assembly.NewBrokers(ctx, options)
	check(err)
	unused.Close() // frees the port for b
	b, err := assembly.NewBrokers(ctx, options)
	check(err)
	nodetest.Run(t, b.Run)
	check(c.Await(ctx, func(g controller.Gauges) bool { return g.ActiveBrokers == 2 }))
	if got := nodenet.Address(b.Advertised()[0][0]); got != "127.0.0.1:7002" {
		t.Errorf("broker 2 advertises %s", got)
	}
	if c.Admin() == "" || b.Admin() == "" {
		t.Errorf("the admin ports are %q and %q", c.Admin(), b.Admin())
	}
	if resp, err := c.Fault(ctx, brokers.FaultRequest{Broker: 1, Op: "status"}); err != nil || resp.State == nil {
		t.Errorf("status of broker 1: %+v, %v", resp, err)
	}
	if resp, err := b.Fault(ctx, brokers.FaultRequest{Broker: 2, Op: "status"}); err != nil || resp.State == nil {
		t.Errorf("status of broker 2: %+v, %v", resp, err)
	}

	check(c.Close())
	<-c.Done()
	check(c.Err())
}
