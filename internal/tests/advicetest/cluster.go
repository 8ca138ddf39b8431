package advicetest

import (
	"fmt"
	"math/rand"
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

type ids = []kafka.BrokerID

// cluster is a simulated cluster that records every state of its znodes.
type cluster struct {
	*sim.World
	t       *testing.T
	rng     *rand.Rand
	reader  *sim.Store
	brokers ids
	racks   map[kafka.BrokerID]string
	topics  []string

	recording bool
	states    []state
	away      kafka.BrokerID // the broker that is being restarted, or 0
}

// state is the znodes at one moment.
type state struct {
	*zkmeta.Tree
	lasting bool // the controller is idle, so this may stay for any length of time
	atRest  bool // an operation has ended, and the next one may begin
	away    kafka.BrokerID
}

// newCluster returns a healthy cluster with random racks and replica lists.
func newCluster(t *testing.T, seed int64) *cluster {
	// With and without topic ids, and with both ways of changing an ISR.
	version := []kafka.ProtocolVersion{kafka.V3_9IV0, kafka.V3_9IV0, kafka.V2_4IV1}[seed%3]
	w, err := sim.NewWorld(seed, controller.Options{Version: version, DeleteTopics: true})
	c := &cluster{World: w, t: t, rng: rand.New(rand.NewSource(seed)), racks: map[kafka.BrokerID]string{}}
	c.must(err)
	c.reader = sim.NewStore(w.ZK, func(zkpaths.Notice) {})
	c.must(w.ZK.Seed(zkserver.Saved{Path: zkpaths.ClusterID, Data: zkpaths.EncodeClusterID("c3VydmV5dGVzdGNsdXN0cg")}))
	racks := c.rng.Intn(4)
	for id := range kafka.BrokerID(3 + c.rng.Intn(3)) {
		c.brokers = append(c.brokers, id+1)
		if racks > 0 {
			c.racks[id+1] = fmt.Sprint("rack", c.rng.Intn(racks))
		}
		c.start(id + 1)
	}
	c.settle()
	for range 2 {
		c.createTopic()
		c.settle()
	}
	check := w.ZK.OnWrite
	w.ZK.OnWrite = func(session int64, op zkserver.Op, res zkserver.OpResult) {
		check(session, op, res)
		if op.Kind != zkserver.OpCheck {
			c.record()
		}
	}
	c.recording = true
	c.record()
	c.rest()
	return c
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) record() {
	if c.recording {
		tree, err := zkmeta.Copy(c.t.Context(), c.reader, zkmeta.KafkaRoots())
		c.must(err)
		c.states = append(c.states, state{Tree: tree, away: c.away})
	}
}

// settle handles all events and requests in a random order.
func (c *cluster) settle() {
	for more := true; more; more = c.Shuffle() {
		busy := slices.ContainsFunc(c.brokers, func(id kafka.BrokerID) bool { return c.Candidates[id] != nil && c.Candidates[id].Queue.Len() > 0 })
		if c.recording && !busy {
			c.states[len(c.states)-1].lasting = true
		}
	}
}

// rest ends an operation. The followers join the ISRs, one replica at a time and in a random order.
func (c *cluster) rest() {
	for range 1000 {
		c.settle()
		var joins []func()
		for _, id := range c.brokers {
			leader := c.Brokers[id]
			for _, tp := range leader.Leads() {
				h := leader.Hosted[tp]
				for _, follower := range kafka.Without(h.Replicas, h.ISR) {
					joins = append(joins, func() { c.ChangeISR(leader, tp, append(slices.Clone(h.ISR), follower)) })
				}
			}
		}
		if joins == nil {
			c.states[len(c.states)-1].atRest = true
			return
		}
		joins[c.rng.Intn(len(joins))]()
	}
	c.t.Fatal("the followers do not catch up")
}

func (c *cluster) start(id kafka.BrokerID) {
	r := sim.Registration(id)
	r.Rack, r.HasRack = c.racks[id], c.racks[id] != ""
	c.must(c.Start(id, zkpaths.EncodeBroker(r)))
	c.Candidate(id).Put(events.Startup{})
}

// put creates a znode or replaces its payload, as an admin tool does.
func (c *cluster) put(path string, data []byte) {
	op := zkserver.Op{Kind: zkserver.OpCreate, Path: path, Data: data, ACL: zkserver.OpenACL(), Version: zkserver.AnyVersion}
	if _, code := c.ZK.Tree.Exists(zkserver.Who{}, path); code == zkserver.OK {
		op.Kind = zkserver.OpSet
	}
	if code := c.ZK.Write(c.Admin, op).Code; code != zkserver.OK {
		c.t.Fatalf("write %s: %s", path, code)
	}
}

func (c *cluster) topic(name string) zkpaths.Topic {
	data, _, _ := c.ZK.Tree.GetData(zkserver.Who{}, zkpaths.TopicPath(name))
	topic, err := zkpaths.DecodeTopic(name, data)
	c.must(err)
	return topic
}

// replicas returns n brokers in a random order.
func (c *cluster) replicas(n int) (list ids) {
	for _, i := range c.rng.Perm(len(c.brokers))[:n] {
		list = append(list, c.brokers[i])
	}
	return list
}

func (c *cluster) coin() bool { return c.rng.Intn(2) == 0 }
