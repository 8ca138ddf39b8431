package nodes

import (
	"context"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/node/brokernode"
	"github.com/zkcontroller/zkcontroller/internal/node/controllernode"
	"github.com/zkcontroller/zkcontroller/internal/node/nodenet"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// BenchmarkGuard compares a failover and a broker's return with and without the guard against lost disks, by the
// medians. The goal for both ratios is 1.25. Six emulated brokers have 100,000 partitions of three replicas.
// A time ends when the controller has the answers to its LeaderAndIsr requests.
func BenchmarkGuard(b *testing.B) {
	r := newGuardCostRig(b, 100_000)
	var failovers, returns [2][]float64
	for b.Loop() {
		for i, guard := range []bool{false, true} {
			failover, back := r.measure(guard)
			failovers[i], returns[i] = append(failovers[i], failover.Seconds()), append(returns[i], back.Seconds())
		}
	}
	b.Logf("seconds without and with the guard: failovers %.2f, returns %.2f", failovers, returns)
	b.ReportMetric(median(failovers[1])/median(failovers[0]), "failover-ratio")
	b.ReportMetric(median(returns[1])/median(returns[0]), "return-ratio")
}

func median(xs []float64) float64 { return slices.Sorted(slices.Values(xs))[len(xs)/2] }

const guardCostBrokers = 6

type guardCostRig struct {
	*testing.B
	store   zkstore.Options
	net     nodenet.Network
	brokers *brokernode.Brokers
}

func newGuardCostRig(b *testing.B, partitions int) *guardCostRig {
	server := must(zkserver.New(zkserver.Options{}))
	b.Cleanup(func() { server.Close() })
	r := &guardCostRig{B: b, net: nodenet.NewMemory().Network(),
		store: zkstore.Options{Servers: []string{"zookeeper:2181"}, SessionTimeout: time.Minute, Dialer: server.Dial}}
	o := brokernode.BrokersOptions{ZooKeeper: r.store, Network: r.net, Log: logging.OrDiscard(nil), Patience: time.Minute}
	for id := range kafka.BrokerID(guardCostBrokers) {
		p := brokernode.LocalBroker(id+1, "127.0.0.1", 0, kafka.V3_9IV0)
		p.KeepRecords()
		o.Brokers = append(o.Brokers, p)
	}
	r.brokers = must(brokernode.NewBrokers(b.Context(), o, nil))
	var running sync.WaitGroup
	running.Go(func() { _ = r.brokers.Run(b.Context()) })
	b.Cleanup(running.Wait)

	c, _, stop := r.startController(false)
	defer stop()
	r.await(c, func(g controller.Gauges) bool { return g.ActiveBrokers == guardCostBrokers })
	for n := range partitions / 1000 {
		topic := zkpaths.Topic{Version: 1}
		for i := range kafka.BrokerID(1000) {
			a := zkpaths.PartitionAssignment{Partition: int32(i)}
			a.Replicas = []kafka.BrokerID{i%guardCostBrokers + 1, (i+1)%guardCostBrokers + 1, (i+2)%guardCostBrokers + 1}
			topic.Partitions = append(topic.Partitions, a)
		}
		must(c.Node.Session().Transact(b.Context(), zkpaths.CreateTopic(fmt.Sprint("topic-", n), topic, nil, false)))
	}
	r.await(c, func(g controller.Gauges) bool { return g.Partitions == partitions })
	return r
}

// handled is the name and the time of an event.
type handled struct {
	name       string
	begin, end time.Time
}

func (r *guardCostRig) startController(guard bool) (c *controllernode.Controller, log chan handled, stop func()) {
	rules := controllernode.Defaults(900, kafka.V3_9IV0)
	rules.AutoRebalance = false
	c = must(controllernode.NewController(r.Context(), controllernode.ControllerOptions{Rules: rules, GuardLostDisks: guard, ZooKeeper: r.store, Network: r.net,
		Listeners: []nodenet.Listener{{Name: "PLAINTEXT", Bind: "127.0.0.1:0", Advertise: []kafka.Endpoint{{Listener: "PLAINTEXT", Host: "127.0.0.1"}}}}}, nil))
	log = make(chan handled, 1<<20)
	runningController{Controller: c}.vitals().Observe(func(name string, _, took time.Duration) { log <- handled{name, time.Now().Add(-took), time.Now()} })
	ctx, cancel := context.WithCancel(r.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = c.Run(ctx) })
	return c, log, func() { cancel(); running.Wait() }
}

// await also waits until the brokers have answered all requests, and have had a moment to finish their work.
func (r *guardCostRig) await(c *controllernode.Controller, ok func(controller.Gauges) bool) {
	for done := false; !done; time.Sleep(2 * time.Second) {
		g, answered := runningController{Controller: c}.vitals().Gauges(r.Context())
		done = answered && g.Ready && ok(g) && c.Node.Channels().Stats().TotalQueueSize == 0
	}
	runtime.GC()
}

// untilAnswers returns the time from the first event of a name to the end of n answers to LeaderAndIsr.
func untilAnswers(log chan handled, first events.Event, n int) time.Duration {
	e := <-log
	for e.name != first.Name() {
		e = <-log
	}
	begin := e.begin
	for n > 0 {
		if e = <-log; e.name == (events.LeaderAndISRResponse{}).Name() {
			n--
		}
	}
	return e.end.Sub(begin)
}

func (r *guardCostRig) measure(guard bool) (failover, back time.Duration) {
	c, log, stop := r.startController(guard)
	defer stop()
	failover = untilAnswers(log, events.Startup{}, guardCostBrokers)
	inSync := func(g controller.Gauges) bool { return g.UnderReplicated == 0 }
	r.await(c, inSync)
	must(r.brokers.Fault(r.Context(), brokers.FaultRequest{Broker: 1, Op: "kill"}))
	r.await(c, func(g controller.Gauges) bool { return g.ActiveBrokers == guardCostBrokers-1 })
	for len(log) > 0 {
		<-log
	}
	must(r.brokers.Fault(r.Context(), brokers.FaultRequest{Broker: 1, Op: "start"}))
	back = untilAnswers(log, events.BrokerChange{}, 1)
	r.await(c, inSync)
	return failover, back
}
