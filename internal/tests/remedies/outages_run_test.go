package remedies

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/node/controllernode"
	"github.com/zkcontroller/zkcontroller/internal/node/nodenet"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// This file starts and ends the instances of "zkcontroller run" at a site.

// instance is one process of "run".
type instance struct {
	id   kafka.BrokerID
	stop func()      // as SIGTERM does
	dead atomic.Bool // it can open no connection to ZooKeeper

	mu       sync.Mutex
	warnings []*logrus.Entry // that the operator has not read yet
}

func (*instance) Levels() []logrus.Level { return []logrus.Level{logrus.ErrorLevel, logrus.WarnLevel} }

func (r *instance) Fire(e *logrus.Entry) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.warnings = append(r.warnings, e)
	return nil
}

func (r *instance) readWarnings() []*logrus.Entry {
	r.mu.Lock()
	defer r.mu.Unlock()
	unread := r.warnings
	r.warnings = nil
	return unread
}

func lineOf(e *logrus.Entry) string { return fmt.Sprint(e.Message, " ", e.Data) }

const firstRunID = 1000

// takeOver starts an instance with the command's defaults and --take-over. Once that is active, it stops the one before.
func (s *site) takeOver() {
	r := &instance{id: firstRunID + kafka.BrokerID(s.runsStarted)}
	s.runsStarted++
	s.tell("start run %d with --take-over", r.id)
	log := logrus.New()
	log.SetOutput(io.Discard)
	log.AddHook(r)
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		if r.dead.Load() {
			return nil, errors.New("the process is dead")
		}
		return s.serving.Load().Dial(ctx, network, address)
	}
	host := fmt.Sprint("run-", r.id)
	o := controllernode.ControllerOptions{
		Rules:     controllernode.Defaults(r.id, kafka.V3_9IV0),
		ZooKeeper: zkstore.Options{Servers: []string{zooKeeperAddress}, Dialer: s.loops.Watch(dial), SessionTimeout: 18 * time.Second},
		Listeners: []nodenet.Listener{{Name: "PLAINTEXT", Bind: host + ":9090", Advertise: []kafka.Endpoint{{Listener: "PLAINTEXT", Host: host}}}},
		Network:   s.network.Network(), Log: log, Preflight: true, GuardLostDisks: true,
	}
	o.Rules.TakeOver, o.Rules.TakeOverWait = true, time.Minute
	ctx, cancel := context.WithCancel(context.Background())
	c, err := controllernode.NewController(ctx, o, nil)
	if err != nil {
		cancel()
		s.t.Fatal(err)
	}
	done := make(chan error)
	go func() { done <- c.Run(ctx) }()
	r.stop = sync.OnceFunc(func() { cancel(); <-done })
	s.t.Cleanup(r.stop)

	for deadline := time.Now().Add(3 * time.Minute); s.controllerID() != r.id; s.settle() {
		if time.Now().After(deadline) {
			s.t.Fatalf("run %d does not take over: %v", r.id, slicesx.Map(r.readWarnings(), lineOf))
		}
	}
	s.stopRun()
	s.run = r
}

// stopRun sends SIGTERM to the instance, if there is one.
func (s *site) stopRun() {
	if s.run != nil {
		s.tell("stop run %d", s.run.id)
		s.run.stop()
		s.run = nil
	}
}

// killRun ends the instance without a word to ZooKeeper, so its session has to expire.
func (s *site) killRun() {
	s.run.dead.Store(true)
	s.zk.Disconnect(s.zk.SessionOf(zkpaths.Controller))
	s.stopRun()
}

func (s *site) controllerID() kafka.BrokerID {
	node, err := zkpaths.DecodeController([]byte(s.zk.Data(zkpaths.Controller)))
	if err != nil {
		return kafka.NoLeader
	}
	return node.Broker
}

func (s *site) runIsActive() bool { return s.run != nil && s.controllerID() == s.run.id }
