package assembly_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/zkcontroller/zkcontroller/assembly"
	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/node/nodenet"
	"github.com/zkcontroller/zkcontroller/internal/tests/nodetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// runExample runs a controller and then two brokers, as the package's example does, with a replicated topic.
func runExample(ctx context.Context, zooKeeper zkstore.Options, preflight bool) error {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	network, version := assembly.Network(nodenet.NewMemory().Network()), kafka.V2_6IV0
	c := must(assembly.NewController(ctx, assembly.ControllerOptions{Rules: assembly.Defaults(1000, version), ZooKeeper: zooKeeper, Network: network, Preflight: preflight}))
	running.Go(func() { check(c.Run(ctx)) })
	synctest.Wait() // it has created /brokers
	b, err := assembly.NewBrokers(ctx, assembly.BrokersOptions{ZooKeeper: zooKeeper, Network: network,
		Brokers: []assembly.BrokerOptions{assembly.LocalBroker(1, "b1", 0, version), assembly.LocalBroker(2, "b2", 0, version)}})
	if err != nil {
		return err
	}
	running.Go(func() { check(b.Run(ctx)) })
	check(c.Await(ctx, func(g controller.Gauges) bool { return g.Ready && g.ActiveBrokers == 2 }))

	session := must(zkstore.Dial(ctx, zooKeeper, nil))
	defer session.Close(ctx)
	must(session.Write(ctx, zkpaths.Unfenced, []zkpaths.Write{ // they exist in a second run
		{Op: zkpaths.Create, Path: "/config/topics/orders", Data: []byte(`{"version":1,"config":{}}`)},
		{Op: zkpaths.Create, Path: "/brokers/topics/orders", Data: []byte(`{"version":1,"partitions":{"0":[1,2]}}`)},
	}))
	synctest.Wait()
	partition := kafka.TopicPartition{Topic: "orders"}
	node, _, err := adminzk.Get(ctx, session, zkpaths.PartitionStatePath(partition))
	if err == nil && must(zkpaths.DecodePartitionState(partition, node.Data, 0)).Leader < 0 {
		return errors.New("the partition has no leader")
	}
	return err
}

// Preflight is for real brokers, so the chroot of "zkcontroller run" may have replicas on disk.
func TestExampleRunsAgainOnItsChroot(t *testing.T) {
	for _, preflight := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			server := must(zkserver.New(zkserver.Options{}))
			defer server.Close()
			zooKeeper := zkstore.Options{Servers: []string{"zookeeper:2181"}, Chroot: "/sandbox", Dialer: server.Dial, SessionTimeout: nodetest.LongSession}
			check(runExample(t.Context(), zooKeeper, preflight))
			err := runExample(t.Context(), zooKeeper, preflight)
			e, typed := errors.AsType[*assembly.Error](err)
			refused := typed && e.Kind == assembly.Refused
			if refused != preflight || (err == nil) == preflight {
				t.Errorf("preflight %v: the second run ends with %v", preflight, err)
			}
		})
	}
}
