package assembly_test

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	logtest "github.com/sirupsen/logrus/hooks/test"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/assembly"
	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/groups"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/node/brokernode"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/internal/node/nodenet"
	"github.com/zkcontroller/zkcontroller/internal/ports/brokerport"
	"github.com/zkcontroller/zkcontroller/internal/ports/dispatch"
	"github.com/zkcontroller/zkcontroller/internal/ports/endpoint"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/protocol/zkfiles"
	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/internal/tests/nodetest"
	"github.com/zkcontroller/zkcontroller/isrnotify"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
	"github.com/zkcontroller/zkcontroller/zkstore"
	"github.com/zkcontroller/zkcontroller/zktest"
)

// Each case gives public constructors only what they require, and then does something ordinary with the result.
func TestMinimalOptions(t *testing.T) {
	for name, use := range map[string]func(*rig){
		"controller, dispatch and endpoint": useBareController,
		"brokers, brokerport and wire":      useBareBroker,
		"NewController and NewBrokers":      useControllerAndBrokers,
		"StartCluster":                      useCluster,
		"zkstore":                           useSession,
		"statemachine":                      useStateMachine,
		"isrnotify":                         usePropagator,
		"NewHost":                           useHost,
		"NewLeaders":                        useLeaders,
		"NewProducerIDs":                    useProducerIDs,
		"commitlog":                         useLogs,
		"groups":                            useCoordinator,
		"zkfiles":                           useFiles,
		"sim":                               useSimulation,
		"zktest":                            useTestCluster,
	} {
		runInMemory(t, name, use)
	}
}

func useBareController(r *rig) {
	r.startBroker()
	queue := controller.NewQueue(nil)
	channels := dispatch.New(dispatch.Options{ControllerID: 1000, Version: kafka.V3_9IV0, Put: queue.Put, Dialer: r.network.Dial})
	defer channels.Close()
	delays := timerDelays{}
	options := controller.Options{ID: 1000, Version: kafka.V3_9IV0, AutoRebalance: true}
	c := controller.New(options, r.session, channels, delays, queue, nil)
	c.Handle(r.ctx, events.Startup{})
	c.Handle(r.ctx, events.AutoPreferredElection{})
	r.expect("the pause between balance checks", delays[events.AutoPreferredElection{}.Name()], 5*time.Minute)

	go c.Run(r.ctx, queue)
	e := endpoint.Serve(must(r.network.Listen("127.0.0.1:7000")), endpoint.Options{ID: 1000, Listener: "PLAINTEXT", Loop: queue})
	defer e.Close()
	r.createTopic("127.0.0.1:7000")
}

func useBareBroker(r *rig) {
	endpoints := []kafka.Endpoint{{Listener: "PLAINTEXT", Host: "127.0.0.1", Port: 7001}}
	broker := must(brokers.New(brokers.Options{ID: 1, Version: kafka.V2_6IV0, Endpoints: endpoints}, nil, nil))
	r.startController(assembly.ControllerOptions{Rules: controller.Options{ID: 1000, Version: kafka.V2_6IV0}})
	node := brokers.NewNode(broker, brokers.World{Store: brokerStore{r.session}, Process: idleProcess{}})
	port := must(brokerport.New(brokerport.Options{Node: node}))
	defer port.Close()
	server := wire.Serve(must(r.network.Listen("127.0.0.1:7001")), port.Listener("PLAINTEXT"), wire.ServerOptions{Table: port.Table()})
	defer server.Close()
	go func() { _ = node.Run(r.ctx) }() // it ends like a crash
	time.Sleep(time.Second)
	metadata := r.request("127.0.0.1:7001", &kmsg.MetadataRequest{Version: 1}).(*kmsg.MetadataResponse)
	r.expect("the number of brokers", len(metadata.Brokers), 1)
}

func useControllerAndBrokers(r *rig) {
	r.startBroker()
	eventLog := filepath.Join(r.TempDir(), "events.jsonl")
	r.Cleanup(func() { nodetest.Replays(r, eventLog) })
	r.startController(assembly.ControllerOptions{
		Rules:     controller.Options{ID: 1000, Version: kafka.V3_9IV0},
		Listeners: advertised,
		Record:    eventLog,
	})
	r.createTopic("127.0.0.1:7000")
}

func useCluster(r *rig) {
	c := r.startCluster()
	defer c.Close()
	r.createTopic(c.Controller())
}

func useSession(r *rig) {
	watch := []zkpaths.Read{{Op: zkpaths.GetChildren, Path: "/zookeeper", Watch: true}}
	before := must(r.session.Read(r.ctx, watch))[0].Children
	reader := must(zkstore.DialReader(r.ctx, r.zooKeeper, nil))
	defer reader.Close(r.ctx)
	must(reader.Read(r.ctx, watch))
	must(r.session.Transact(r.ctx, []zkpaths.Write{{Op: zkpaths.Create, Path: "/zookeeper/child"}}))
	synctest.Wait() // both watches have fired, without a callback
	r.expect("the number of children", len(must(reader.Read(r.ctx, watch))[0].Children), len(before)+1)
}

func useStateMachine(r *rig) {
	c := statemachine.NewContext(statemachine.Options{})
	c.SetBroker(kafka.Broker{ID: 1})
	p := c.SetAssignment(c.AddTopic("orders"), 0, kafka.ReplicaAssignment{Replicas: []kafka.BrokerID{1, 2}})
	moveTo := func(to statemachine.PartitionState) {
		read := map[*statemachine.Partition]statemachine.ZKState{p: {Leadership: p.Leadership}}
		plan := c.PlanPartitions([]*statemachine.Partition{p}, to, statemachine.OfflineElection, read, nil)
		c.CommitPartitions(plan.Settle(make([]zkpaths.Outcome, len(plan.Writes))).Done)
	}
	moveTo(statemachine.NewPartition)
	moveTo(statemachine.OnlinePartition)
	c.RemoveBroker(1)
	c.SetBroker(kafka.Broker{ID: 2})
	moveTo(statemachine.OfflinePartition)
	moveTo(statemachine.OnlinePartition)
	r.expect("a partition whose ISR is dead", p.State, statemachine.OfflinePartition)
}

func usePropagator(r *rig) {
	p := isrnotify.NewPropagator(isrnotify.Options{}, time.Now())
	p.Record(kafka.TopicPartition{Topic: "orders"}, time.Now())
	early, _ := p.Check(time.Now().Add(time.Second))
	r.expect("announcements after 1 s", len(early), 0)
	due, _ := p.Check(time.Now().Add(6 * time.Second))
	r.expect("announcements after 6 s", len(due), 1)
}

func useHost(r *rig) {
	host := brokers.NewHost(nil)
	endpoints := []kafka.Endpoint{{Listener: "PLAINTEXT", Host: "127.0.0.1", Port: 7001}}
	world := brokers.World{Store: brokerStore{r.session}, Process: idleProcess{}}
	must(host.Add(brokers.Options{ID: 1, Version: kafka.V2_6IV0, Endpoints: endpoints}, world))
	go func() { _ = host.Run(r.ctx) }() // it ends like a crash
	time.Sleep(time.Second)
	ids := must(r.session.Read(r.ctx, []zkpaths.Read{{Op: zkpaths.GetChildren, Path: zkpaths.BrokerIDs}}))[0].Children
	r.expect("the registered brokers", fmt.Sprint(ids), "[1]")
}

func useLeaders(r *rig) {
	c := zktest.StartCluster(r.T, zktest.InMemory(), zktest.Brokers(1), zktest.Topic("orders", 1, 1))
	host, port, err := net.SplitHostPort(c.Bootstrap()[0])
	check(err)
	leader := kafka.Broker{ID: 1, Endpoints: []kafka.Endpoint{{Listener: "PLAINTEXT", Host: host, Port: int32(must(strconv.Atoi(port)))}}}

	leaders := brokerport.NewLeaders(brokerport.LeadersOptions{Self: 2, Version: kafka.V2_6IV0, Listener: "PLAINTEXT", Dialer: c.DialKafka})
	defer leaders.Close()
	query := brokers.OffsetQuery{Partition: kafka.TopicPartition{Topic: "orders"}, Timestamp: brokers.LatestOffset}
	answer := must(leaders.ListOffsets(r.ctx, leader, []brokers.OffsetQuery{query}))[0]
	r.expect("the partition", answer.Partition, query.Partition)
	r.expect("the error", answer.Error, kafka.NoError)
}

func useProducerIDs(r *rig) {
	ids := brokerport.NewProducerIDs(func(context.Context) (zkpaths.ProducerBlock, error) {
		return zkpaths.ProducerBlock{Start: 1000, End: 1999}, nil
	})
	r.expect("the first id", must(ids.NextID(r.ctx)), int64(1000))
}

func useLogs(r *rig) {
	for where, log := range map[string]*commitlog.Log{
		"in memory": commitlog.New(commitlog.Options{}),
		"on disk":   must(commitlog.Open(filepath.Join(r.TempDir(), "orders-0"), commitlog.Options{})),
	} {
		must(log.Append(commitlog.Encode(commitlog.Record{Value: []byte("order")}), 0, time.Now()))
		r.expect("the log end offset "+where, log.LogEndOffset(), int64(1))
		check(log.Close())
	}
}

func useCoordinator(r *rig) {
	options := groups.DefaultOptions()
	options.MemberID = func() string { return "member" }
	c := must(groups.New(options))
	partition := c.PartitionFor("billing")
	c.Lead(time.Now(), partition, 0)
	c.Loaded(time.Now(), partition)

	offsets := []kmsg.OffsetCommitRequestTopic{{Topic: "orders", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 7}}}}
	commit := &kmsg.OffsetCommitRequest{Version: 7, Group: "billing", Generation: -1, Topics: offsets}
	appends := c.Handle(time.Now(), groups.Request{Request: commit, Reply: func(kmsg.Response) {}})
	r.expect("the appends for a commit", len(appends), 1)
}

func useFiles(r *rig) {
	dir := r.TempDir()
	store := must(zkfiles.Open(zkfiles.Options{DataDir: dir}))
	snapshot := must(store.BeginSnapshot(7))
	check(snapshot.Node(zkfiles.Node{Path: "/"}))
	check(snapshot.Commit())
	check(store.Close())
	r.expect("the last zxid", must(zkfiles.Read(zkfiles.ReadOptions{Path: dir}, discardRecovery{})), int64(7))
}

func useSimulation(r *rig) {
	w := must(sim.NewWorld(1, controller.Options{Version: kafka.V3_9IV0}))
	check(w.Start(1, nil))
	w.Candidate(1000).Put(events.Startup{})
	check(w.Settle())

	store := sim.NewStore(w.ZK, nil)
	must(store.Read(r.ctx, []zkpaths.Read{{Op: zkpaths.GetChildren, Path: zkpaths.BrokerTopics, Watch: true}})) // it fires without a callback
	assignment := []byte(`{"version":1,"partitions":{"0":[1]}}`)
	must(store.Transact(r.ctx, []zkpaths.Write{{Op: zkpaths.Create, Path: zkpaths.TopicPath("orders"), Data: assignment}}))
	check(w.Settle())
	state, _ := w.Leadership(kafka.TopicPartition{Topic: "orders"})
	r.expect("the leader", state.Leader, kafka.BrokerID(1))
}

func useTestCluster(r *rig) {
	r.expect("/zookeeper exists", zktest.StartZooKeeper(r.T, zktest.InMemory()).Exists("/zookeeper"), true)
	c := zktest.StartCluster(r.T, zktest.InMemory())
	check(c.CreateTopic(r.ctx, "orders", 1, 3))
	r.expect("the number of replicas", len(must(c.Replicas("orders", 0))), 3)
}

func TestRefusalsNameTheField(t *testing.T) {
	ctx := t.Context()
	one := []brokernode.BrokerOptions{brokernode.LocalBroker(1, "127.0.0.1", 0, kafka.V3_9IV0)}
	noServers := zkstore.Options{Dialer: func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }}
	errorOf := func(_ any, err error) error { return err }
	for want, err := range map[string]error{
		"ClusterOptions.Server":  errorOf(cluster.StartCluster(ctx, cluster.ClusterOptions{Brokers: one}, nil)),
		"ClusterOptions.Brokers": errorOf(cluster.StartCluster(ctx, cluster.ClusterOptions{}, nil)),
		"Options.Node":           errorOf(brokerport.New(brokerport.Options{})),
		"Options.MemberID":       errorOf(groups.New(groups.Options{})),
		"DataDir":                errorOf(zkfiles.Open(zkfiles.Options{})),
		"no servers":             errorOf(assembly.NewController(ctx, assembly.ControllerOptions{ZooKeeper: noServers})),
		"no advertised listener": errorOf(brokers.New(brokers.Options{}, nil, nil)),
		"BrokersOptions.Brokers": errorOf(assembly.NewBrokers(ctx, assembly.BrokersOptions{})),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want an error with %q", err, want)
		}
	}
}

func TestHiddenControllerWarns(t *testing.T) {
	for name, c := range map[string]struct {
		version   kafka.ProtocolVersion
		listeners []assembly.Listener
		self      *kafka.Broker
		want      int
	}{
		"no listener":        {version: kafka.V2_7IV2, want: 1},
		"only bound":         {version: kafka.V3_9IV0, listeners: []assembly.Listener{{Name: "PLAINTEXT", Bind: "127.0.0.1:0"}}, want: 1},
		"advertised":         {version: kafka.V3_9IV0, listeners: advertised},
		"Self is given":      {version: kafka.V3_9IV0, self: &kafka.Broker{ID: 1000, Endpoints: advertised[0].Advertise}},
		"leaders write ISRs": {version: kafka.V2_6IV0},
	} {
		runInMemory(t, name, func(r *rig) {
			logger, logged := logtest.NewNullLogger()
			rules := controller.Options{ID: 1000, Version: c.version, Self: c.self}
			r.startController(assembly.ControllerOptions{Rules: rules, Listeners: c.listeners, Log: logger})
			warnings := 0
			for _, line := range logged.AllEntries() {
				if strings.Contains(line.Message, "Listeners") && strings.Contains(line.Message, "Advertise") {
					warnings++
				}
			}
			r.expect("the number of warnings", warnings, c.want)
		})
	}
}

func TestAwaitFailsAfterClose(t *testing.T) {
	always := func(controller.Gauges) bool { return true }
	runInMemory(t, "Controller", func(r *rig) {
		c := must(assembly.NewController(r.ctx, assembly.ControllerOptions{Rules: assembly.Defaults(1000, kafka.V2_6IV0), ZooKeeper: r.zooKeeper}))
		c.Close()
		r.expect("the error", fmt.Sprint(c.Await(r.ctx, always)), "the controller is closed")
	})
	runInMemory(t, "Cluster", func(r *rig) {
		c := r.startCluster()
		check(c.Close())
		r.expect("the error", fmt.Sprint(c.Await(r.ctx, always)), "the cluster is closed")
	})
}

var advertised = []assembly.Listener{{
	Name:      "PLAINTEXT",
	Bind:      "127.0.0.1:7000",
	Advertise: []kafka.Endpoint{{Listener: "PLAINTEXT", Host: "127.0.0.1"}},
}}

// rig is a ZooKeeper and a network in memory, in virtual time.
type rig struct {
	*testing.T
	ctx       context.Context
	server    *zkserver.Server
	zooKeeper zkstore.Options
	session   *zkstore.Session
	network   nodenet.Network
}

func runInMemory(t *testing.T, name string, test func(*rig)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			r := &rig{T: t, ctx: ctx, server: must(zkserver.New(zkserver.Options{})), network: nodenet.NewMemory().Network()}
			r.zooKeeper = zkstore.Options{Servers: []string{"zookeeper:2181"}, Dialer: r.server.Dial}
			r.session = must(zkstore.Dial(ctx, r.zooKeeper, nil))
			t.Cleanup(func() {
				check(r.session.Close(context.Background()))
				check(r.server.Close())
			})
			test(r)
		})
	})
}

func (r *rig) expect(what string, got, want any) {
	r.Helper()
	if got != want {
		r.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func (r *rig) startBroker() {
	b := must(assembly.NewBrokers(r.ctx, assembly.BrokersOptions{
		Brokers:   []assembly.BrokerOptions{assembly.LocalBroker(1, "127.0.0.1", 7001, kafka.V3_9IV0)},
		ZooKeeper: r.zooKeeper,
		Network:   assembly.Network(r.network),
	}))
	nodetest.Run(r.T, b.Run)
	time.Sleep(time.Second) // it has registered
}

func (r *rig) startController(o assembly.ControllerOptions) {
	o.ZooKeeper, o.Network = r.zooKeeper, assembly.Network(r.network)
	c := must(assembly.NewController(r.ctx, o))
	nodetest.Run(r.T, c.Run)
	check(c.Await(r.ctx, func(g controller.Gauges) bool { return g.Ready }))
}

// startCluster starts a cluster whose Rules are only partly filled in.
func (r *rig) startCluster() *cluster.Cluster {
	c := must(cluster.StartCluster(r.ctx, cluster.ClusterOptions{
		Server:       r.server,
		ControllerID: 1000,
		Version:      kafka.V3_9IV0,
		Brokers:      []brokernode.BrokerOptions{brokernode.LocalBroker(1, "127.0.0.1", 7001, kafka.V3_9IV0)},
		Rules:        &controller.Options{DeleteTopics: true},
		Network:      r.network,
	}, nil))
	check(c.Ready(r.ctx))
	return c
}

func (r *rig) request(address string, req kmsg.Request) kmsg.Response {
	conn := must(wire.Dial(r.ctx, address, wire.DialOptions{Dialer: r.network.Dial}))
	defer conn.Close()
	return must(conn.Request(r.ctx, req))
}

// createTopic leaves a topic's size, placement and id to the controller, and checks the result.
func (r *rig) createTopic(address string) {
	topics := []kmsg.CreateTopicsRequestTopic{{Topic: "orders", NumPartitions: -1, ReplicationFactor: -1}}
	resp := r.request(address, &kmsg.CreateTopicsRequest{Version: 7, TimeoutMillis: 10_000, Topics: topics})
	topic := resp.(*kmsg.CreateTopicsResponse).Topics[0]
	r.expect("the error", kafka.ErrorCode(topic.ErrorCode), kafka.NoError)
	r.expect("the number of partitions", topic.NumPartitions, int32(1))
	r.expect("the replication factor", topic.ReplicationFactor, int16(1))
	r.expect("the topic has an id", topic.TopicID != [16]byte{}, true)
}

// timerDelays keeps the last delay of each event, by name. No timer fires.
type timerDelays map[string]time.Duration

func (d timerDelays) After(delay time.Duration, ev events.Event) func() {
	d[ev.Name()] = delay
	return func() {}
}

type discardRecovery struct{}

func (discardRecovery) Reset()                  {}
func (discardRecovery) Session(int64, int32)    {}
func (discardRecovery) Node(zkfiles.Node) error { return nil }
func (discardRecovery) Txn(*zkwire.Txn) error   { return nil }

// zkSession lets brokerStore embed a session and still have a method named Session.
type zkSession = zkstore.Session

type brokerStore struct{ *zkSession }

func (s brokerStore) Session() int64 { return s.ID() }

// idleProcess is for a broker whose port and session belong to the test.
type idleProcess struct{}

func (idleProcess) Listen(bool) error  { return nil }
func (idleProcess) OpenSession() error { return nil }
func (idleProcess) CloseSession()      {}
func (idleProcess) AbandonSession()    {}
func (idleProcess) ExpireSession()     {}
