package sim

import (
	"fmt"
	"math/rand"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// chaos is what goes wrong, and what users do, in one run.
type chaos struct {
	t         *testing.T
	w         *World
	rng       *rand.Rand
	topics    int
	steps     int // towards maxSteps
	story     []string
	leaving   map[kafka.BrokerID]bool // brokers that asked for a controlled shutdown
	rewritten bool                    // /admin/reassign_partitions was changed in place
	withdrawn bool                    // a plan was taken away, so no controller may know what was begun of it
	started   func(*Candidate)        // if set, it is called for each new controller
	huge      bool                    // one topic or burst of topics above the largest thresholds is still to come

	plainBrokers bool // no broker is a candidate, only the dedicated controller
}

func newChaos(t *testing.T, seed int64, opts controller.Options) *chaos {
	opts.DeleteTopics, opts.ImbalancePercent, opts.ImbalanceCheck = true, 10, time.Minute
	w, err := NewWorld(seed, opts)
	c := &chaos{t: t, w: w, rng: rand.New(rand.NewSource(seed)), leaving: map[kafka.BrokerID]bool{}}
	c.must(err)
	onWrite := w.ZK.OnWrite
	w.ZK.OnWrite = func(session int64, op zkserver.Op, res zkserver.OpResult) {
		c.countStep()
		onWrite(session, op, res)
	}
	c.huge, c.plainBrokers = seed%25 == 5, seed%13%4 == 0
	c.tell("version %s, unclean elections %t, Kafka's order %t", opts.Version, opts.UncleanElection, opts.KafkaOrder)
	return c
}

func (c *chaos) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatalf("%v\nstory:\n  %s", err, strings.Join(c.story, "\n  "))
	}
}

// maxSteps ends a loop that Settle cannot see, such as a handler that repeats a write for ever.
const maxSteps = 1_000_000

func (c *chaos) countStep() {
	if c.steps++; c.steps > maxSteps {
		c.must(fmt.Errorf("the run does not end: it has taken more than %d steps", maxSteps))
	}
}

const simBrokers = 4

func (c *chaos) tell(format string, args ...any) {
	c.story = append(c.story, fmt.Sprintf(format, args...))
	c.w.Add(c.story[len(c.story)-1])
}

func (c *chaos) broker() kafka.BrokerID { return kafka.BrokerID(1 + c.rng.Intn(simBrokers)) }

func (c *chaos) replicas() []kafka.BrokerID {
	var out []kafka.BrokerID
	for _, i := range c.rng.Perm(simBrokers)[:1+c.rng.Intn(3)] {
		out = append(out, kafka.BrokerID(i+1))
	}
	return out
}

func (c *chaos) anyPartition() (tp kafka.TopicPartition, ok bool) {
	names, _, _ := c.w.ZK.Tree.GetChildren(zkserver.Who{}, zkpaths.BrokerTopics)
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return strings.HasPrefix(name, burstPrefix) })
	if len(names) == 0 {
		return tp, false
	}
	return kafka.TopicPartition{Topic: names[c.rng.Intn(len(names))], Partition: int32(c.rng.Intn(2))}, true
}

func (c *chaos) write(op zkserver.Op) {
	op.ACL = zkserver.OpenACL()
	if op.Version == 0 {
		op.Version = zkserver.AnyVersion
	}
	c.w.ZK.Write(c.w.Admin, op)
}

func (c *chaos) start(id kafka.BrokerID) {
	if c.w.up(id) {
		return
	}
	c.tell("start %d", id)
	if err := c.w.Start(id, nil); err != nil {
		c.t.Fatal(err)
	}
	if !c.plainBrokers {
		c.startCandidate(id)
	}
}

func (c *chaos) startAll() {
	for id := kafka.BrokerID(1); id <= simBrokers; id++ {
		c.start(id)
	}
	if c.plainBrokers {
		c.startDedicated()
	}
}

func (c *chaos) expire(id kafka.BrokerID) {
	if !c.w.up(id) {
		return
	}
	c.tell("session of %d expires", id)
	c.w.Kill(id)
	for range c.rng.Intn(20) {
		c.w.Shuffle()
	}
	// The old session's events are over before the new session exists
	// (spec/controller.md §2.6).
	for cand := c.w.Candidates[id]; cand != nil && cand.Queue.Len() > 0; {
		c.countStep()
		cand.Step()
	}
	if err := c.w.Renew(id, 0); err != nil {
		c.t.Fatal(err)
	}
}

func (c *chaos) shutdown(id kafka.BrokerID) {
	a := c.w.Active()
	if a == nil || !c.w.up(id) {
		return
	}
	c.tell("controlled shutdown %d", id)
	c.leaving[id] = true
	a.Put(events.ControlledShutdown{Broker: id, BrokerEpoch: c.w.Brokers[id].Epoch, Reply: func(kafka.ErrorCode, []kafka.TopicPartition) {}})
}

// disturb loses an answer, or lets a write fail once because of a concurrent write.
func (c *chaos) disturb(id kafka.BrokerID) {
	cand := c.w.Candidates[id]
	if cand == nil {
		return
	}
	f := Fault{Op: []string{"set", "create", "delete"}[c.rng.Intn(3)], Path: "/brokers/topics/*", Effect: LoseAnswer}
	if c.rng.Intn(2) == 0 {
		f = Fault{Op: "set", Path: "/brokers/topics/*", Skip: c.rng.Intn(2), Code: zkpaths.BadVersion}
	}
	if c.rng.Intn(4) == 0 {
		f = Fault{Op: "create", Path: zkpaths.Controller, Effect: LoseAnswer}
	}
	c.tell("fault at %d: %s %s effect %d", id, f.Op, f.Path, f.Effect)
	cand.Store.Inject(f)
}

// actions returns all that can happen; what is listed twice happens twice as often.
func (c *chaos) actions() []func() {
	overlap := func() { c.withPartition(c.overlap) }
	return append(c.wholeActions(), c.interleave, c.interleave, c.interleave, c.catchUp, c.catchUp, c.catchUp,
		func() { c.expire(c.broker()) }, func() { c.disturb(c.broker()) }, func() { c.disturb(dedicated) },
		c.startDedicated, c.startDedicated, c.powerFailure, c.coldStart, overlap, overlap, overlap)
}

// wholeActions returns the actions that do not depend on how many steps a controller takes.
func (c *chaos) wholeActions() []func() {
	out := []func(){c.depose, c.writeEpoch, c.createTopic, c.createTopic, c.produce, c.produce, c.produce, c.shrink, c.shrink}
	for _, f := range []func(kafka.BrokerID){c.die, c.start, c.start, c.start, c.start, c.bounce, c.shutdown, c.leave, c.lag, c.changeRegistration} {
		out = append(out, func() { f(c.broker()) })
	}
	for _, f := range []func(kafka.TopicPartition){c.reassignByZnode, c.reassignByZnode, c.reassignByRequest, c.reassignByRequest,
		c.reassignByRequest, c.cancelAll, c.elect, c.elect, c.deleteTopic, c.addPartition, c.configure, c.configure} {
		out = append(out, func() { c.withPartition(f) })
	}
	return out
}

func (c *chaos) withPartition(f func(kafka.TopicPartition)) {
	if tp, ok := c.anyPartition(); ok {
		f(tp)
	}
}

func (c *chaos) die(id kafka.BrokerID) {
	c.tell("die %d", id)
	delete(c.leaving, id)
	c.w.Crash(id)
}

func (c *chaos) bounce(id kafka.BrokerID) {
	c.die(id)
	c.start(id)
}

// leave stops a broker gracefully: a controlled shutdown, then stop.
func (c *chaos) leave(id kafka.BrokerID) {
	c.shutdown(id)
	c.must(c.w.Settle())
	c.stop(id)
}

// stop ends a process as SIGTERM does: a controller hands its role back first.
func (c *chaos) stop(id kafka.BrokerID) {
	if cand := c.w.Candidates[id]; cand != nil {
		c.tell("stop %d", id)
		cand.Queue.ClearAndPut(events.Shutdown{})
		cand.Step()
	}
	c.die(id)
}

func (c *chaos) catchUp() {
	c.tell("catch up")
	c.w.CatchUp()
}

func (c *chaos) lag(id kafka.BrokerID) {
	c.w.Lagging[id] = !c.w.Lagging[id]
	c.tell("%d lags: %v", id, c.w.Lagging[id])
}

// shrink lets all leaders, stale ones too, drop one follower from their ISRs.
func (c *chaos) shrink() { c.dropFromISRs(c.broker()) }

func (c *chaos) dropFromISRs(slow kafka.BrokerID) {
	c.tell("leaders drop %d", slow)
	for _, id := range ids(c.w.Brokers) {
		b := c.w.Brokers[id]
		for _, tp := range b.Leads() {
			if isr := b.Hosted[tp].ISR; id != slow && c.w.up(id) && slices.Contains(isr, slow) {
				c.w.ChangeISR(b, tp, kafka.Without(isr, []kafka.BrokerID{slow}))
			}
		}
	}
}

// changeRegistration lets a broker advertise another host, within its session.
func (c *chaos) changeRegistration(id kafka.BrokerID) {
	if !c.w.up(id) {
		return
	}
	r := Registration(id)
	r.Endpoints[0].Host += fmt.Sprint("-", len(c.story))
	c.tell("%d advertises %s", id, r.Endpoints[0].Host)
	c.w.ZK.Write(c.w.Brokers[id].Session, zkserver.Op{Kind: zkserver.OpSet, Path: zkpaths.BrokerPath(id), Data: zkpaths.EncodeBroker(r), Version: zkserver.AnyVersion})
}

// interleave lets leaders or a user act, or the controller die, between two operations of a
// handler to come. A handler makes up to six operations per partition.
func (c *chaos) interleave() {
	a := c.w.Active()
	if a == nil {
		return
	}
	crash := func() { c.crash(a) }
	shrink := func() {
		c.deliverAll(a)
		c.shrink()
	}
	expand := func() {
		c.deliverAll(a)
		c.catchUp()
	}
	acts := []func(){c.shrink, c.catchUp, shrink, expand, c.produce, c.writeEpoch, func() { c.withPartition(c.reassignByZnode) }, crash, crash}
	c.beforeStep(a, c.rng.Intn([]int{30, 6 * largeTopic}[c.rng.Intn(2)]), acts[c.rng.Intn(len(acts))])
}

// deliverAll lets the brokers receive all that a controller has sent so far.
func (c *chaos) deliverAll(cand *Candidate) {
	for _, id := range ids(cand.Links) {
		for c.w.Deliver(cand.ID, id) {
		}
	}
}

// crash ends a controller and its broker, after some brokers have received what it had sent.
func (c *chaos) crash(cand *Candidate) {
	for _, id := range ids(cand.Links) {
		for all := c.rng.Intn(3) > 0; all && c.w.Deliver(cand.ID, id); {
		}
	}
	c.die(cand.ID)
}

// beforeStep calls act once, when a candidate has done n more operations on ZooKeeper.
func (c *chaos) beforeStep(cand *Candidate, n int, act func()) {
	cand.Store.Before = func(st Step) {
		if n--; n < 0 {
			cand.Store.Before = nil
			c.tell("before %d does %s:", cand.ID, st)
			act()
		}
	}
}
