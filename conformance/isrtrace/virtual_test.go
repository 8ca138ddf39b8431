package main

// This is the only file of the module that imports zkcontroller, and only to start it.

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing/synctest"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/node/brokernode"
	"github.com/zkcontroller/zkcontroller/internal/node/controllernode"
	"github.com/zkcontroller/zkcontroller/internal/node/nodenet"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkserver"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

const (
	virtualZooKeeper = "127.0.0.1:2181"
	virtualBasePort  = 9090
)

// virtualMachine runs ZooKeeper and the brokers as goroutines on an in-memory network, so that they
// can use the clock of testing/synctest.
type virtualMachine struct {
	network *nodenet.Memory
	server  *zkserver.Server
}

// virtualCluster returns a new machine and the cluster file for it.
func virtualCluster(protocol string) (machine, Cluster) {
	return &virtualMachine{network: nodenet.NewMemory()}, Cluster{
		Version: "zkcontroller on virtual time", ZooKeeper: virtualZooKeeper, BasePort: virtualBasePort, TxnLog: true, WarmUp: true, StartWait: 1000,
		ZkCmd: []string{"zookeeper"}, BrokerCmd: []string{"broker", "{props}"},
		Settings: map[string]string{"broker.id": "{id}", "log.dirs": "{dir}/d{id}", "inter.broker.protocol.version": protocol,
			"zookeeper.session.timeout.ms": "60000", "auto.leader.rebalance.enable": "false"},
	}
}

func (m *virtualMachine) dial(ctx context.Context, network, address string) (net.Conn, error) {
	if address == virtualZooKeeper {
		return m.server.Dial(ctx, network, address)
	}
	return m.network.Dial(ctx, network, address)
}

// settle decides ties in favor of the brokers. Steps and timers often fall on the same instant: a
// sleep of 1500 ms ends with the third wait of a fetch.
func (*virtualMachine) settle() { synctest.Wait() }

func (m *virtualMachine) start(dir, name string, args []string) (_ process, err error) {
	if args[0] == "zookeeper" {
		m.server, err = zkserver.New(zkserver.Options{TickTime: 500 * time.Millisecond, MaxSessionTimeout: 10 * time.Minute,
			DataDir: filepath.Join(dir, "zk"), NoForceSync: true})
		if err != nil {
			return nil, err
		}
		return virtualServer{m.server}, nil
	}
	o, err := brokerOptions(args[1])
	if err != nil {
		return nil, err
	}
	file, err := openLog(dir, name)
	if err != nil {
		return nil, err
	}
	log := logrus.New()
	log.SetOutput(file)
	b := &virtualBroker{id: o.Brokers[0].Broker.ID, gate: newGate(), done: make(chan struct{})}
	dial := b.gate.dialer(m.dial)
	o.Network = nodenet.Network{Listen: b.gate.listener(m.network.Listen), Dial: dial}
	o.Log, o.ZooKeeper.Dialer = log, dial
	o.Candidate.Log, o.Candidate.Network = log, o.Network
	ctx, stop := context.WithCancel(context.Background())
	b.stop = stop
	if b.brokers, err = brokernode.NewBrokers(ctx, o, nil); err != nil {
		stop()
		return nil, errors.Join(err, file.Close())
	}
	go func() {
		defer close(b.done)
		defer file.Close()
		log.WithError(b.brokers.Run(ctx)).Info("exit")
	}()
	return b, nil
}

// brokerOptions returns what "zkcontroller broker --config FILE --controller" would run. It knows
// only the keys of the recordings.
func brokerOptions(file string) (o brokernode.BrokersOptions, err error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return o, err
	}
	set := map[string]string{}
	for _, line := range strings.Fields(string(text)) {
		key, value, _ := strings.Cut(line, "=")
		switch set[key] = value; key {
		case "broker.id", "log.dirs", "inter.broker.protocol.version", "zookeeper.session.timeout.ms", "replica.lag.time.max.ms",
			"auto.leader.rebalance.enable", "unclean.leader.election.enable", "delete.topic.enable", "num.io.threads", "num.network.threads":
		default:
			return o, fmt.Errorf("%s: %s is not supported on virtual time", file, key)
		}
	}
	version, err := kafka.ParseProtocolVersion(set["inter.broker.protocol.version"])
	if err != nil {
		return o, err
	}
	id, err := strconv.Atoi(set["broker.id"])
	if err != nil {
		return o, err
	}
	millis := func(key string) time.Duration { return time.Duration(number(set, key, 0)) * time.Millisecond }

	b := brokernode.LocalBroker(kafka.BrokerID(id), "127.0.0.1", virtualBasePort+id, version)
	b.LikeReal, b.Settings, b.LogDirs = true, set, []string{set["log.dirs"]}
	b.Broker.Release, b.Broker.ReplicaLagTimeMax = brokers.ReleaseOf(version), millis("replica.lag.time.max.ms")
	b.Broker.ControlledShutdown.Disabled = false
	b.KeepRecords()
	rules := controllernode.Defaults(b.Broker.ID, version)
	rules.AutoRebalance = set["auto.leader.rebalance.enable"] != "false"
	rules.DeleteTopics = set["delete.topic.enable"] != "false"
	rules.UncleanElection = set["unclean.leader.election.enable"] == "true"
	return brokernode.BrokersOptions{Brokers: []brokernode.BrokerOptions{b}, Candidate: &controllernode.ControllerOptions{Rules: rules},
		ZooKeeper: zkstore.Options{Servers: []string{virtualZooKeeper}, SessionTimeout: millis("zookeeper.session.timeout.ms")}}, nil
}

type virtualServer struct{ *zkserver.Server }

func (s virtualServer) signal(syscall.Signal) error { return s.Close() }
func (virtualServer) wait()                         {}

type virtualBroker struct {
	id      kafka.BrokerID
	brokers *brokernode.Brokers
	gate    *gate
	stop    context.CancelFunc
	done    chan struct{}
}

func (b *virtualBroker) signal(s syscall.Signal) (err error) {
	switch s {
	case syscall.SIGSTOP:
		b.gate.shut()
	case syscall.SIGCONT:
		b.gate.open()
	case syscall.SIGTERM:
		b.stop()
	case syscall.SIGKILL:
		b.gate.cut()
		_, err = b.brokers.Fault(context.Background(), brokers.FaultRequest{Broker: b.id, Op: "crash"})
		b.stop()
	default:
		err = fmt.Errorf("unexpected signal %v", s)
	}
	return err
}

func (b *virtualBroker) wait() { <-b.done }
