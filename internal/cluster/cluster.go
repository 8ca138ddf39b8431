package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/brokerport"
	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// ClusterOptions say what a whole cluster in this process is like. Server,
// ControllerID, Version and Brokers are required.
type ClusterOptions struct {
	// Server is the ZooKeeper that controller and brokers reach in memory, as who
	// else wants to does by its Dial or a listener. Close leaves it alone.
	Server *zkserver.Server

	// ControllerID is an id that no broker has. The controller sits in the brokers and
	// has the id of one; this one stands for it in faults (FaultRequest.Peer), and is
	// its id while all brokers are down.
	ControllerID kafka.BrokerID
	// ControllerBind is a HOST:PORT where whoever is the controller answers, beside the
	// brokers' ports; "" is any free port of 127.0.0.1.
	ControllerBind string
	// Rules are the controller's settings, but for its id; nil: see Defaults.
	Rules   *controller.Options
	Version kafka.ProtocolVersion
	Brokers []BrokerOptions

	SessionTimeout time.Duration // of controller and brokers; 0 is 6 s
	Admin          string        // loopback HOST:PORT of faults, metrics and probes; "" is none
	LogMemory      int64         // see BrokersOptions
	Network        Network
	Log            logrus.FieldLogger // nil: nothing is said
	// ISRChanged is told of each confirmed change of an ISR by its leader, with the
	// cause; it is called on the brokers' goroutines, which wait for it. Nil: nobody is.
	ISRChanged func(kafka.TopicPartition, brokers.ISRChange)
	// LeadershipChanged receives the changes that the controller makes. It is called on
	// the controller's loop and must not block; it may be nil.
	LeadershipChanged func(LeadershipChange)
}

// LocalBroker is an emulated broker on loopback; port 0 takes any free one. It
// has the manners of an inter.broker.protocol.version.
func LocalBroker(id kafka.BrokerID, host string, port int, version kafka.ProtocolVersion) BrokerOptions {
	return BrokerOptions{
		Bind: []string{net.JoinHostPort(host, strconv.Itoa(port))},
		Broker: brokers.Options{ID: id, Version: version,
			Endpoints: []kafka.Endpoint{{Listener: kafka.Plaintext.String(), Host: host, Port: int32(port)}},
			// The whole cluster goes at once: there is nobody to hand leaderships to.
			ControlledShutdown: brokers.ControlledShutdownOptions{Disabled: true}},
	}
}

// KeepRecords makes an emulated broker keep records in memory, and coordinate
// consumer groups.
func (p *BrokerOptions) KeepRecords() {
	logs, group := p.Settings.Logs(), p.Settings.Groups()
	if logs.Dirs = nil; p.LikeReal {
		logs.Dirs = p.LogDirs
	}
	if _, given := p.Settings[rebalanceDelay]; !given && !p.LikeReal {
		group.InitialRebalanceDelay = 0 // on one machine members need not wait for others to come
	}
	p.Broker.Logs, p.Broker.Groups = &logs, &group
}

const rebalanceDelay = "group.initial.rebalance.delay.ms"

// fewBrokers lets the offsets topic have no more replicas than there are brokers,
// unless it is said how many.
func fewBrokers(all []BrokerOptions) []BrokerOptions {
	const key = "offsets.topic.replication.factor"
	all = slices.Clone(all)
	for i := range all {
		if _, given := all[i].Settings[key]; !given && len(all) < 3 {
			all[i].Settings = maps.Clone(all[i].Settings)
			if all[i].Settings == nil {
				all[i].Settings = brokerport.Settings{}
			}
			all[i].Settings[key] = strconv.Itoa(len(all))
		}
	}
	return all
}

// offsetsTopic is what brokers that coordinate groups make of that topic; nil:
// there are none.
func offsetsTopic(all []BrokerOptions) *events.NewTopic {
	for _, p := range all {
		if p.Broker.Groups != nil {
			t := p.Settings.OffsetsTopic()
			return &t
		}
	}
	return nil
}

// autoTopic is what brokers that serve producers make of a topic that a client
// asks for; nil: they make none.
func autoTopic(all []BrokerOptions) *events.NewTopic {
	for _, p := range all {
		if p.Broker.Logs != nil {
			return p.Settings.AutoTopic()
		}
	}
	return nil
}

// Cluster is emulated brokers, each a candidate for the controller as in Kafka, on
// a ZooKeeper server in this process.
type Cluster struct {
	o        ClusterOptions
	brokers  *Brokers
	port     *controllerPort
	handover *handover

	stopBrokers context.CancelFunc
	brokersDone chan struct{}
	brokersErr  error // behind brokersDone
	once        sync.Once
}

const clusterSessionTimeout = 6 * time.Second

// StartCluster opens all ports and starts everything. Ready waits until it can
// be used. admin is as NewBrokers'.
func StartCluster(ctx context.Context, o ClusterOptions, admin AdminPort) (*Cluster, error) {
	if len(o.Brokers) == 0 {
		return nil, misconfigured(errors.New("a cluster without brokers: give at least one"))
	}
	o.Log = orQuiet(o.Log)
	if o.SessionTimeout == 0 {
		o.SessionTimeout = clusterSessionTimeout
	}
	if o.ControllerBind == "" {
		o.ControllerBind = "127.0.0.1:0"
	}
	c := &Cluster{o: o, brokersDone: make(chan struct{})}
	c.endOldSessions()
	// Any name will do as address: every connection goes to the server.
	store := zkstore.Options{Servers: []string{"zookeeper:2181"}, SessionTimeout: o.SessionTimeout, Dialer: o.Server.Dial, Log: o.Log}
	plans := fewBrokers(o.Brokers)
	for i := range plans {
		plans[i].Broker.ISRChanged, plans[i].Broker.ControllerPeer = o.ISRChanged, &c.o.ControllerID
	}
	rules := Defaults(o.ControllerID, o.Version)
	if o.Rules != nil {
		rules = *o.Rules
	}
	candidate := func(id kafka.BrokerID) ControllerOptions {
		rules := rules
		rules.ID = id
		return ControllerOptions{OffsetsTopic: offsetsTopic(plans), AutoTopic: autoTopic(plans), Rules: rules, ZooKeeper: store, Network: o.Network,
			Log: o.Log.WithField("controller", int32(id)), leadershipChanged: o.LeadershipChanged}
	}
	if c.exists(zkpaths.BrokerPath(o.ControllerID)) {
		return nil, refused("a live broker has the id %d, which is to stand for the controller; give another one", o.ControllerID)
	}
	var err error
	if c.port, err = openControllerPort(o.Network, o.ControllerBind, o.Log); err != nil {
		return nil, fmt.Errorf("start the controller: %w", err)
	}
	c.handover = &handover{address: c.Controller(), mayEnter: c.mayEnter}
	reserve := candidate(o.ControllerID)
	reserve.Rules.Self = &kafka.Broker{ID: o.ControllerID, Epoch: kafka.NoBrokerEpoch, Endpoints: []kafka.Endpoint{c.port.endpoint}}
	if c.handover.reserve, err = newCandidate(ctx, reserve); err != nil {
		c.port.close()
		return nil, fmt.Errorf("start the controller: %w", err)
	}
	c.brokers, err = NewBrokers(ctx, BrokersOptions{identify: true, Brokers: plans, ZooKeeper: store, candidates: candidate, handover: c.handover,
		Patience: idlePatience, LogMemory: o.LogMemory, Admin: o.Admin, Network: o.Network, Log: o.Log}, admin)
	if err != nil {
		c.port.close()
		c.handover.reserve.stop()
		return nil, fmt.Errorf("start the brokers: %w", err)
	}
	c.run(ctx)
	return c, nil
}

// idlePatience is for brokers that leave together with their whole cluster.
const idlePatience = 2 * time.Second

// run starts everything; it outlives ctx until Close.
func (c *Cluster) run(ctx context.Context) {
	ctx, c.stopBrokers = context.WithCancel(context.WithoutCancel(ctx))
	c.handover.reserve.start(ctx, func(context.Context) bool { return true }, c.handover.adjustReserve)
	c.port.serve(c.handover)
	go func() {
		defer close(c.brokersDone)
		c.brokersErr = c.brokers.Run(ctx)
	}()
}

// mayEnter lets a broker take part in the election of a controller. All brokers come
// first: a controller that was there before them would find the leaders that a server
// with data remembers dead, and make ISRs smaller for a moment. Brokers whose logs are
// large take many seconds. Then the first one is elected, and the others stand by.
func (c *Cluster) mayEnter(id kafka.BrokerID) bool {
	if c.handover.begun.Load() {
		first := c.handover.members[0]
		return !first.entered.Load() || c.exists(zkpaths.Controller)
	}
	var first *emulated
	for _, e := range c.brokers.running {
		switch s, _ := e.node.Standing(); {
		case s == brokers.Coming:
			return false
		case s == brokers.Registered && first == nil:
			first = e
		}
	}
	return first != nil && first.node.ID() == id
}

// exists tells whether a znode is there.
func (c *Cluster) exists(path string) (is bool) {
	c.o.Server.Look(func(t *zkserver.Tree) {
		_, code := t.Exists(zkserver.Who{}, path)
		is = code == zkserver.OK
	})
	return is
}

// endOldSessions ends what an earlier life of this cluster left in a server that
// kept its data: nobody else has these ids, and their sessions would be waited for.
func (c *Cluster) endOldSessions() {
	paths := []string{zkpaths.Controller}
	for _, b := range c.o.Brokers {
		paths = append(paths, zkpaths.BrokerPath(b.Broker.ID))
	}
	for _, s := range c.o.Server.Sessions() {
		if s.Client == "" && slices.ContainsFunc(s.Ephemerals, func(p string) bool { return slices.Contains(paths, p) }) {
			c.o.Server.Expire(s.ID)
		}
	}
}

// Topic is one to create.
type Topic struct {
	Name        string
	Partitions  int // -1: num.partitions, which is 1
	Replication int // -1: default.replication.factor, which is 1
}

// Fault makes a broker misbehave, or tells its state.
func (c *Cluster) Fault(ctx context.Context, r brokers.FaultRequest) (brokers.FaultResponse, error) {
	return c.brokers.Fault(ctx, r)
}

// Controller is a HOST:PORT where whoever is the controller answers.
func (c *Cluster) Controller() string { return address(c.port.endpoint) }

// Bootstrap is the HOST:PORT of every broker, in the order of the options.
func (c *Cluster) Bootstrap() []string {
	var all []string
	for _, endpoints := range c.brokers.Advertised() {
		all = append(all, address(endpoints[0]))
	}
	return all
}

func address(e kafka.Endpoint) string { return net.JoinHostPort(e.Host, strconv.Itoa(int(e.Port))) }

// Admin is the address of the admin port; "" where there is none.
func (c *Cluster) Admin() string { return c.brokers.Admin() }

// Done is closed when no broker lives any more: after Close, or because none
// could go on, which Err tells.
func (c *Cluster) Done() <-chan struct{} { return c.brokersDone }

// Err is why the brokers ended, once Done is closed.
func (c *Cluster) Err() error {
	<-c.brokersDone
	return c.brokersErr
}

// Close ends the controller and then the brokers, so that partitions keep their
// leaders and ISRs: with a server that keeps its data the next cluster finds
// them as they were. It waits until nothing is left of them.
func (c *Cluster) Close() error {
	c.once.Do(func() {
		<-c.brokers.begun // who has not begun cannot rest
		var resting sync.WaitGroup
		for _, cand := range c.handover.all() {
			resting.Go(cand.rest)
		}
		resting.Wait()
		c.port.close()
		c.handover.reserve.stop()
		c.stopBrokers()
		<-c.brokersDone
	})
	return c.brokersErr
}
