package incidents

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/brokerport"
	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkserver"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// jvmStart is about how long Kafka needs until it registers. It decides which sessions have ended by then.
const jvmStart = 5 * time.Second

// emulatedSite has the embedded ZooKeeper, emulated brokers that stand for election, and the controller of "run", on
// a network in memory. A restart of its one ZooKeeper server stands for an election or the loss of the quorum: the
// connections break, and the sessions get new timeouts.
type emulatedSite struct {
	t       *testing.T
	script  script
	version kafka.ProtocolVersion
	dir     string
	network *cluster.Memory
	zk      atomic.Pointer[zkserver.Server]
	hosts   map[kafka.BrokerID]*host
	log     *logrus.Logger
	exits   sync.WaitGroup
}

func newEmulatedSite(t *testing.T, s script) *emulatedSite {
	e := &emulatedSite{t: t, script: s, dir: t.TempDir(), network: cluster.NewMemory(), hosts: map[kafka.BrokerID]*host{}, log: logrus.New()}
	var err error
	e.version, err = kafka.ParseProtocolVersion(s.Kafka)
	e.must(err)
	e.log.SetOutput(t.Output())
	e.startZooKeeper()
	t.Cleanup(func() {
		e.log.SetOutput(io.Discard)
		e.killZooKeeper()
		for _, h := range e.hosts {
			h.kill()
		}
		e.exits.Wait()
	})
	return e
}

func (e *emulatedSite) must(err error) {
	if e.t.Helper(); err != nil {
		e.t.Fatal(err)
	}
}

func (e *emulatedSite) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if !strings.HasPrefix(address, "zookeeper:") {
		return e.network.Dial(ctx, network, address)
	}
	if server := e.zk.Load(); server != nil {
		return server.Dial(ctx, network, address)
	}
	return nil, errors.New("connection refused")
}

func (e *emulatedSite) zooKeeper() zkstore.Options {
	return zkstore.Options{Servers: []string{"zookeeper:2181"}, Chroot: e.script.chroot(), Dialer: e.dial}
}

func (e *emulatedSite) killZooKeeper() {
	if server := e.zk.Swap(nil); server != nil {
		e.must(server.Close())
	}
}

func (e *emulatedSite) startZooKeeper() {
	server, err := zkserver.New(zkserver.Options{TickTime: tickTime, DataDir: filepath.Join(e.dir, "zookeeper"), NoForceSync: true})
	e.must(err)
	e.zk.Store(server)
}

func (e *emulatedSite) electZooKeeper() { e.loseQuorum(500 * time.Millisecond) }

func (e *emulatedSite) loseQuorum(d time.Duration) {
	e.killZooKeeper()
	time.Sleep(d)
	e.startZooKeeper()
}

func hostName(id kafka.BrokerID) string { return fmt.Sprint("host-", id) }

const internalPort, externalPort = 9092, 9093

func (e *emulatedSite) address(id kafka.BrokerID) string {
	if e.script.Listeners {
		return fmt.Sprint(hostName(id), ":", externalPort)
	}
	return fmt.Sprint(hostName(id), ":", internalPort)
}

func (e *emulatedSite) logDir(id kafka.BrokerID) string { return filepath.Join(e.dir, hostName(id)) }

// boot gives a new host its ways to ZooKeeper and to the others.
func (e *emulatedSite) boot(id kafka.BrokerID, session time.Duration) (*host, zkstore.Options, cluster.Network) {
	h := newHost(e.network.Listen, e.dial)
	e.hosts[id] = h
	store := e.zooKeeper()
	store.Dialer, store.SessionTimeout = h.dial, session
	return h, store, cluster.Network{Listen: h.listen, Dial: h.dial}
}

func (e *emulatedSite) run(h *host, process func(context.Context) error) {
	e.exits.Go(func() {
		defer close(h.exited)
		if err := process(h.ctx); err != nil && h.ctx.Err() == nil {
			e.t.Errorf("a server has exited: %v", err)
		}
	})
}

func (e *emulatedSite) startBrokers(ids ...kafka.BrokerID) {
	time.Sleep(jvmStart)
	for _, id := range ids {
		h, store, network := e.boot(id, sessionOf(id))
		o := cluster.LocalBroker(id, hostName(id), internalPort, e.version)
		if e.script.Listeners {
			o.AddListener(clientListener, hostName(id), externalPort)
		}
		o.LikeReal, o.LogDirs, o.Settings = true, []string{e.logDir(id)}, brokerport.Settings{}
		for _, line := range e.script.File {
			key, value, _ := strings.Cut(line, "=")
			o.Settings[key] = value
		}
		o.KeepRecords()
		o.Broker.ControlledShutdown = brokers.ControlledShutdownOptions{RetryBackoff: 500 * time.Millisecond}
		o.Broker.Logs.Checkpoint = time.Hour // each one waits for the disk
		rules := cluster.Defaults(id, e.version)
		rules.UncleanElection = o.Settings["unclean.leader.election.enable"] == "true"
		log := e.log.WithField("host", id)
		b, err := cluster.NewBrokers(h.ctx, cluster.BrokersOptions{Brokers: []cluster.BrokerOptions{o}, ZooKeeper: store, Network: network, Log: log,
			Patience: time.Minute, Candidate: &cluster.ControllerOptions{Rules: rules, ZooKeeper: store, Network: network, Log: log}}, nil)
		e.must(err)
		h.crash = func() { _, _ = b.Fault(context.Background(), brokers.FaultRequest{Broker: id, Op: "crash"}) } // it may be down
		e.run(h, b.Run)
	}
	time.Sleep(time.Millisecond) // they have started when all are idle
}

func (e *emulatedSite) stopBroker(id kafka.BrokerID) { e.hosts[id].terminate() }
func (e *emulatedSite) awaitExit(id kafka.BrokerID)  { <-e.hosts[id].exited }
func (e *emulatedSite) killBroker(id kafka.BrokerID) { e.hosts[id].kill() }

func (e *emulatedSite) startController(takeOver bool) {
	h, store, network := e.boot(ourID, ourSession)
	network.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := h.dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return slowConn{conn}, nil
	}
	listener := func(name string, port int) cluster.Listener {
		return cluster.Listener{Name: name, Bind: fmt.Sprint(hostName(ourID), ":", port), Advertise: []kafka.Endpoint{{Listener: name, Host: hostName(ourID)}}}
	}
	o := cluster.ControllerOptions{Rules: cluster.Defaults(ourID, kafka.V3_9IV0), Preflight: true, ZooKeeper: store, Network: network,
		Log: e.log.WithField("host", ourID), Listeners: []cluster.Listener{listener("PLAINTEXT", internalPort)}}
	if e.script.Listeners {
		o.Listeners = append(o.Listeners, listener(clientListener, externalPort))
	}
	o.Rules.TakeOver, o.Rules.Register = takeOver, e.script.needsRegistration()
	e.run(h, func(ctx context.Context) error {
		c, err := cluster.NewController(ctx, o, nil)
		if err != nil {
			return err
		}
		return c.Run(ctx)
	})
}

// slowConn makes the controller's requests take time. Otherwise no work would still be under way at the next step.
type slowConn struct{ net.Conn }

func (c slowConn) Write(data []byte) (int, error) {
	time.Sleep(10 * time.Millisecond)
	return c.Conn.Write(data)
}

func (e *emulatedSite) stopController() { e.hosts[ourID].terminate() }
func (e *emulatedSite) killController() { e.hosts[ourID].kill() }
