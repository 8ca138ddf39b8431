package nodes

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/node/brokernode"
	"github.com/zkcontroller/zkcontroller/internal/node/controllernode"
	"github.com/zkcontroller/zkcontroller/internal/node/nodenet"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// zkLine carries connections to ZooKeeper, unless it is cut.
type zkLine struct {
	mu    sync.Mutex
	down  bool
	conns []net.Conn
}

func (l *zkLine) carry(o *zkstore.Options) {
	dial := o.Dialer
	o.SessionTimeout = 6 * time.Second
	o.Dialer = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.down {
			conn.Close()
			return nil, syscall.ECONNREFUSED
		}
		l.conns = append(l.conns, conn)
		return conn, nil
	}
}

func (l *zkLine) cut(down bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.down = down
	for _, conn := range l.conns {
		conn.Close()
	}
	l.conns = nil
}

// ephemerals returns the czxids of /controller and of the registrations of brokers 1 and 2.
func (r runRig) ephemerals() [3]int64 {
	return [3]int64{r.node(zkpaths.Controller).Stat.Czxid, r.node(zkpaths.BrokerPath(1)).Stat.Czxid, r.node(zkpaths.BrokerPath(2)).Stat.Czxid}
}

// isLed reports whether the first partition of a topic has a state.
func (r runRig) isLed(topic string) bool {
	return r.node(zkpaths.PartitionStatePath(kafka.TopicPartition{Topic: topic})).Data != nil
}

func TestNodesKeepTheirSessionsThroughAnOutage(t *testing.T) {
	for _, release := range []string{"2.1", "3.9"} {
		t.Run(release, func(t *testing.T) {
			withRunRig(t, func(r runRig) {
				var line zkLine
				line.carry(&r.store)
				r.startBroker(1, release, nil)
				r.startBroker(2, release, nil)
				c := r.startController(1000)
				r.untilReady(c, 2)
				before := r.ephemerals()

				r.server.Pause()
				line.cut(true)
				time.Sleep(25 * time.Second)
				r.server.Resume()
				line.cut(false)
				time.Sleep(500 * time.Millisecond)
				if r.createDefault(c, "t"); !r.isLed("t") || r.ephemerals() != before {
					r.Errorf("the topic has a leader: %t; the ephemeral znodes were %v and are %v", r.isLed("t"), before, r.ephemerals())
				}
			})
		})
	}
}

// A controller that is cut off does not learn that it was replaced. It must send clients away, and
// what it had begun must have no effect when it is back.
func TestControllerThatIsCutOffIsHarmless(t *testing.T) {
	withRunRig(t, func(r runRig) {
		var line zkLine
		r.startBroker(1, "3.9", nil)
		old := r.startController(1000, func(o *controllernode.ControllerOptions) { line.carry(&o.ZooKeeper) })
		r.untilReady(old, 1)
		r.createDefault(old, "kept")
		next := r.startController(1001)

		line.cut(true)
		var deletion sync.WaitGroup
		deletion.Go(func() {
			_, _ = r.send(old, &kmsg.DeleteTopicsRequest{Version: 3, TimeoutMillis: 1000, TopicNames: []string{"kept"}}) // it blocks the loop
		})
		r.untilHolder(1001)
		time.Sleep(10 * time.Second)
		began := time.Now()
		if resp, err := r.send(old, &kmsg.MetadataRequest{Version: 8}); err == nil || time.Since(began) > time.Second {
			r.Errorf("after %v the old controller gave %+v, %v", time.Since(began), resp, err)
		}

		line.cut(false)
		r.check(old.Await(r.ctx, func(g controller.Gauges) bool { return !g.Active && g.Controller == 1001 }))
		deletion.Wait()
		if r.createDefault(next, "new"); !r.isLed("kept") || !r.isLed("new") {
			r.Errorf("led: the old topic %t, the new one %t", r.isLed("kept"), r.isLed("new"))
		}
	})
}

func TestNodesStopWhileZooKeeperIsAway(t *testing.T) {
	for _, candidates := range []bool{false, true} {
		t.Run(fmt.Sprint("candidates=", candidates), func(t *testing.T) {
			withRunRig(t, func(r runRig) {
				var line zkLine
				line.carry(&r.store)
				var edits []func(*brokernode.BrokersOptions)
				if candidates {
					edits = append(edits, asCandidate)
				}
				stops := []func(){r.startBroker(1, "3.9", nil, edits...), r.startBroker(2, "3.9", nil, edits...)}
				time.Sleep(time.Second)
				c := r.startController(1000)
				r.until("a controller", func() bool { return r.holder() != kafka.NoController })
				time.Sleep(time.Second)
				line.cut(true)
				c.Node.Queue().Put(events.ControllerChange{}) // it blocks the loop
				time.Sleep(20 * time.Second)
				for i, stop := range append(stops, c.stop) {
					began := time.Now()
					if stop(); time.Since(began) > stopTimeout+5*time.Second {
						r.Errorf("node %d stopped after %v", i+1, time.Since(began))
					}
				}
			})
		})
	}
}

// onEnsemble starts brokers 1 and 2 and a controller on Apache's servers, and creates 30 topics.
func onEnsemble(t *testing.T, e *testenv.ZKEnsemble, edit func(*zkstore.Options), timeout time.Duration) (runRig, runningController) {
	rig := newSecuredRig(t)
	var cancel context.CancelFunc
	rig.ctx, cancel = context.WithTimeout(t.Context(), 10*time.Minute)
	t.Cleanup(cancel)
	rig.store = zkstore.Options{Servers: e.Addrs(), SessionTimeout: timeout, ConnectTimeout: time.Minute}
	r := runRig{rig, rig.session()}
	r.startBroker(1, "3.9", nil)
	r.startBroker(2, "3.9", nil)
	o := controllernode.ControllerOptions{Rules: controllernode.Defaults(1000, kafka.V3_9IV0), ZooKeeper: r.store, Network: r.net, Log: r.log,
		Listeners: []nodenet.Listener{{Name: "PLAINTEXT", Bind: "127.0.0.1:0", Advertise: []kafka.Endpoint{{Listener: "PLAINTEXT", Host: "127.0.0.1"}}}}}
	o.Rules.DefaultReplication = 2
	edit(&o.ZooKeeper)
	c := runningController{Controller: must(controllernode.NewController(r.ctx, o, nil))}
	c.stop = r.background(c.Run)
	r.check(c.Await(r.ctx, func(g controller.Gauges) bool { return g.Ready && g.ActiveBrokers == 2 }))
	var names []string
	for i := range 30 {
		names = append(names, fmt.Sprint("t", i))
	}
	r.createAndSync(c, names...)
	return r, c
}

// createAndSync creates topics, and lets the test's own server of an ensemble catch up.
func (r runRig) createAndSync(c runningController, names ...string) {
	req := &kmsg.CreateTopicsRequest{Version: 4, TimeoutMillis: 60_000}
	for _, name := range names {
		req.Topics = append(req.Topics, kmsg.CreateTopicsRequestTopic{Topic: name, NumPartitions: -1, ReplicationFactor: -1})
	}
	for _, topic := range must(r.send(c, req)).(*kmsg.CreateTopicsResponse).Topics {
		if topic.ErrorCode != 0 {
			r.Fatalf("create %s: error %d", topic.Topic, topic.ErrorCode)
		}
	}
	r.check(r.zk.Sync(r.ctx))
}

// steered is a connection that is closed unless its server is the one for its kind.
type steered struct {
	net.Conn
	allowed func(bulk bool) bool
	greeted atomic.Bool
}

func (c *steered) Write(p []byte) (int, error) {
	const bulkConnect = 4 + 45 // only the bulk connection's request has the byte for read-only servers
	if !c.greeted.Swap(true) && !c.allowed(len(p) == bulkConnect) {
		c.Close()
	}
	return c.Conn.Write(p)
}

// After an election in an idle ensemble, the main connection is on the new leader and the bulk
// connection on a follower, which does not reach the leader's zxid until somebody writes.
func TestApacheElectionInIdleCluster(t *testing.T) {
	e := testenv.Ensemble(t, testenv.WithKey("maxSessionTimeout", "60000"))
	var servers atomic.Pointer[map[bool]string] // by whether the connection is the bulk one; nil allows all
	r, c := onEnsemble(t, e, func(o *zkstore.Options) {
		o.Dialer = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, address)
			if err != nil {
				return nil, err
			}
			return &steered{Conn: conn, allowed: func(bulk bool) bool { m := servers.Load(); return m == nil || (*m)[bulk] == address }}, nil
		}
	}, time.Minute)
	// The bulk connection is opened now, because its new session is a write.
	session := c.Node.Session()
	must(session.Read(r.ctx, slices.Repeat([]zkpaths.Read{{Op: zkpaths.GetData, Path: zkpaths.Brokers}}, 30)))
	epoch := r.node(zkpaths.BrokerPath(1)).Stat.Czxid

	old := e.Leader()
	servers.Store(&map[bool]string{})
	e.Isolate(old)
	leader := e.Leader(old)
	follower := 3 - old - leader
	testenv.Eventually(t, "the old leader has closed its connections", func() bool { return e.Mode(old) == "" && e.Mode(follower) != "" })
	servers.Store(&map[bool]string{false: e.Addrs()[leader], true: e.Addrs()[follower]})
	r.check(session.Sync(r.ctx))
	for server, want := range map[int]bool{leader: true, follower: false} {
		if status := must(testenv.FourLetterWord(e.Addrs()[server], "srvr")); strings.Contains(status, "00000000\nMode") != want {
			t.Fatalf("somebody has written, so the test shows nothing:\n%s", status)
		}
	}

	ctx, cancel := context.WithTimeout(r.ctx, 30*time.Second)
	defer cancel()
	conn := must(wire.Dial(ctx, nodenet.Address(c.Advertised()[0]), wire.DialOptions{Dialer: r.net.Dial}))
	defer conn.Close()
	before := session.Stats()
	resp, err := conn.Request(ctx, &kmsg.ControlledShutdownRequest{Version: 3, BrokerID: 1, BrokerEpoch: epoch})
	after := session.Stats()
	if err != nil {
		t.Fatalf("no answer after %d packets on the bulk connection: %v", after.BulkPackets-before.BulkPackets, err)
	}
	if got := resp.(*kmsg.ControlledShutdownResponse); got.ErrorCode != 0 || len(got.PartitionsRemaining) > 0 || after.Fallbacks == before.Fallbacks {
		t.Errorf("%+v; the session before %+v, after %+v", got, before, after)
	}
}

func TestApacheQuorumReturnsAfterTheSessionTimeout(t *testing.T) {
	e := testenv.Ensemble(t)
	r, c := onEnsemble(t, e, func(*zkstore.Options) {}, 10*time.Second)
	before := r.ephemerals()
	e.Isolate(0, 1)
	testenv.Eventually(t, "the sessions are overdue", func() bool { return c.Node.Session().Overdue() && r.zk.Overdue() })
	e.Heal()
	e.Leader()
	back := time.Now()
	testenv.Eventually(t, "the session goes on", func() bool { return c.Node.Session().State() == zkstore.Connected })
	t.Logf("the controller was back %v after the quorum", time.Since(back))
	if r.createAndSync(c, "new"); !r.isLed("new") || r.ephemerals() != before {
		t.Errorf("the topic has a leader: %t; the ephemeral znodes were %v and are %v", r.isLed("new"), before, r.ephemerals())
	}
}
