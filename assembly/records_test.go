package assembly_test

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/assembly"
	"github.com/zkcontroller/zkcontroller/internal/tests/nodetest"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestOneBrokerCoordinatesGroups(t *testing.T) {
	runInMemory(t, "default settings", func(r *rig) {
		r.startController(assembly.ControllerOptions{Rules: assembly.Defaults(1000, kafka.V3_9IV0), Listeners: advertised})
		r.startBroker()
		find := &kmsg.FindCoordinatorRequest{Version: 1, CoordinatorKey: "billing"}
		r.request("127.0.0.1:7001", find) // creates the offsets topic
		time.Sleep(time.Second)
		found := r.request("127.0.0.1:7001", find).(*kmsg.FindCoordinatorResponse)
		r.expect("the error", kafka.ErrorCode(found.ErrorCode), kafka.NoError)
		r.expect("the coordinator", found.NodeID, int32(1))
	})
}

func TestWhichBrokersTakeRecords(t *testing.T) {
	for name, c := range map[string]struct {
		change        func(o *assembly.BrokerOptions, dir string)
		takes, onDisk bool
	}{
		"by default":     {change: func(*assembly.BrokerOptions, string) {}, takes: true},
		"WithoutRecords": {change: func(o *assembly.BrokerOptions, _ string) { o.WithoutRecords = true }},
		"LogDirs":        {change: func(o *assembly.BrokerOptions, dir string) { o.LogDirs = []string{dir} }, takes: true, onDisk: true},
	} {
		runInMemory(t, name, func(r *rig) {
			r.startController(assembly.ControllerOptions{Rules: assembly.Defaults(1000, kafka.V3_9IV0), Listeners: advertised})
			broker, dir := assembly.LocalBroker(1, "127.0.0.1", 7001, kafka.V3_9IV0), r.TempDir()
			c.change(&broker, dir)
			b := must(assembly.NewBrokers(r.ctx, assembly.BrokersOptions{
				Brokers:   []assembly.BrokerOptions{broker},
				ZooKeeper: r.zooKeeper,
				Network:   assembly.Network(r.network),
			}))
			nodetest.Run(r.T, b.Run)
			check(b.Ready(r.ctx))
			r.createTopic("127.0.0.1:7000")

			client := must(kgo.NewClient(kgo.SeedBrokers(b.Bootstrap()...), kgo.Dialer(r.network.Dial), kgo.DisableIdempotentWrite()))
			defer client.Close()
			ctx, cancel := context.WithTimeout(r.ctx, 20*time.Second)
			defer cancel()
			r.expect("the record is taken", client.ProduceSync(ctx, &kgo.Record{Topic: "orders"}).FirstErr() == nil, c.takes)
			r.expect("it is on disk", len(must(filepath.Glob(filepath.Join(dir, "orders-0", "*.log")))) > 0, c.onDisk)
		})
	}
}
