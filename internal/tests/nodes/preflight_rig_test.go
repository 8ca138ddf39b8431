package nodes

import (
	"context"
	"maps"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/node/brokernode"
	"github.com/zkcontroller/zkcontroller/internal/node/controllernode"
	"github.com/zkcontroller/zkcontroller/internal/node/nodenet"
	"github.com/zkcontroller/zkcontroller/internal/ports/brokerport"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/internal/tests/nodetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// runRig has controllers as the command run starts them, beside PLAINTEXT brokers. Its time is virtual.
type runRig struct {
	*securedRig
	zk *zkstore.Session
}

func withRunRig(t *testing.T, test func(runRig)) {
	synctest.Test(t, func(t *testing.T) {
		r := newSecuredRig(t)
		test(runRig{r, r.session()})
	})
}

// background runs f until stop is called or the test ends.
func (r runRig) background(f func(context.Context) error) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- f(ctx) }()
	stop = sync.OnceFunc(func() {
		cancel()
		if err := <-done; err != nil {
			r.Error(err)
		}
	})
	r.Cleanup(stop)
	return stop
}

// startBroker returns once the broker is registered.
func (r runRig) startBroker(id kafka.BrokerID, release string, settings brokerport.Settings, edits ...func(*brokernode.BrokersOptions)) (stop func()) {
	p := brokernode.LocalBroker(id, "127.0.0.1", 0, nodetest.Version(r.T, release))
	p.Broker.Release, p.Settings = p.Broker.Version, brokerport.Settings{configkeys.NoCandidate: "false"} // it stands for one of Kafka's
	maps.Copy(p.Settings, settings)
	p.KeepRecords()
	o := brokernode.BrokersOptions{Brokers: []brokernode.BrokerOptions{p}, ZooKeeper: r.store, Network: r.net, Log: r.log, Patience: stopTimeout}
	o.Force = true // it returns empty, like a broker of Kafka that has lost its disk
	for _, edit := range edits {
		edit(&o)
	}
	stop = r.background(must(brokernode.NewBrokers(r.ctx, o, nil)).Run)
	r.until("the broker is registered", func() bool { return r.node(zkpaths.BrokerPath(id)).Data != nil })
	return stop
}

// asCandidate makes a broker stand for election, as Kafka's do.
func asCandidate(o *brokernode.BrokersOptions) {
	o.Candidate = &controllernode.ControllerOptions{Rules: controllernode.Defaults(o.Brokers[0].Broker.ID, o.Brokers[0].Broker.Version), Network: o.Network}
}

type runningController struct {
	*controllernode.Controller
	stop func()
}

func hidden(o *controllernode.ControllerOptions)      { o.Listeners = nil }
func takingOver(o *controllernode.ControllerOptions)  { o.Rules.TakeOver = true }
func registering(o *controllernode.ControllerOptions) { o.Rules.Register = true }
func allowUnsafe(o *controllernode.ControllerOptions) { o.AllowUnsafe = true }

// startController starts one with a listener and without any given key. Its event log must replay.
func (r runRig) startController(id kafka.BrokerID, edits ...func(*controllernode.ControllerOptions)) runningController {
	o := controllernode.ControllerOptions{Rules: controllernode.Defaults(id, kafka.V3_9IV0), Preflight: true, ZooKeeper: r.store, Network: r.net, Log: r.log,
		Record:    filepath.Join(r.TempDir(), "events"),
		Listeners: []nodenet.Listener{{Name: "PLAINTEXT", Bind: "127.0.0.1:0", Advertise: []kafka.Endpoint{{Listener: "PLAINTEXT", Host: "127.0.0.1"}}}}}
	for _, edit := range edits {
		edit(&o)
	}
	c := must(controllernode.NewController(r.ctx, o, nil))
	r.Cleanup(func() { nodetest.Replays(r.T, o.Record) })
	stop := r.background(c.Run)
	synctest.Wait()
	return runningController{c, stop}
}

func (r runRig) node(path string) zkpaths.Node {
	n, _, err := adminzk.Get(r.ctx, r.zk, path)
	r.check(err)
	return n
}

// holder returns the id in /controller, or kafka.NoController.
func (r runRig) holder() kafka.BrokerID {
	node, err := zkpaths.DecodeController(r.node(zkpaths.Controller).Data)
	if err != nil {
		return kafka.NoController
	}
	return node.Broker
}

func (r runRig) untilHolder(id kafka.BrokerID) {
	r.Helper()
	r.until("the controller is "+strconv.Itoa(int(id)), func() bool { return r.holder() == id })
	synctest.Wait()
}

func (r runRig) untilReady(c runningController, brokers int) {
	r.Helper()
	r.check(c.Await(r.ctx, func(g controller.Gauges) bool { return g.Ready && g.ActiveBrokers == brokers }))
	synctest.Wait()
}

func (r runRig) send(c runningController, req kmsg.Request) (kmsg.Response, error) {
	return r.request(nodenet.Address(c.Advertised()[0]), nil, req)
}

// createDefault creates a topic with the default numbers of partitions and replicas, and returns its znode.
func (r runRig) createDefault(c runningController, name string) zkpaths.Topic {
	r.Helper()
	must(r.send(c, &kmsg.CreateTopicsRequest{Version: 4, TimeoutMillis: 60_000,
		Topics: []kmsg.CreateTopicsRequestTopic{{Topic: name, NumPartitions: -1, ReplicationFactor: -1}}}))
	return must(zkpaths.DecodeTopic(name, r.node(zkpaths.TopicPath(name)).Data))
}

func (r runRig) deleteTopic(c runningController, name string) kafka.ErrorCode {
	resp := must(r.send(c, &kmsg.DeleteTopicsRequest{Version: 3, TimeoutMillis: 60_000, TopicNames: []string{name}}))
	return kafka.ErrorCode(resp.(*kmsg.DeleteTopicsResponse).Topics[0].ErrorCode)
}

// loggedOnce checks that exactly one line has all words.
func (r runRig) loggedOnce(words ...string) {
	r.Helper()
	if got := r.lines(words...); len(got) != 1 {
		r.Errorf("%d lines have %q; the log: %q", len(got), words, r.lines())
	}
}

func (c runningController) vitals() *controllernode.Vitals {
	return controllernode.NewVitals(func() []*controllernode.Node { return []*controllernode.Node{c.Node} })
}

const stopTimeout = 2 * time.Second
