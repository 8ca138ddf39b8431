package brokers_test

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"sort"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// A broker walks over maps, so a step may give its replies and its requests to leaders in any order.
// They are sorted before anything else sees them. All other effects keep their order.

// seededRun is the cluster of one seed.
type seededRun struct {
	seededSetup
	t          *testing.T
	seed       uint64
	random     *rand.Rand
	zk         *sim.ZooKeeper // its Now is the clock
	brokers    []*seededBroker
	controller *seededController
	transcript *seededTranscript
	dir        string // has all log directories
	local      bool   // the brokers have records and share an OS process

	tasks   []seededTask // by time, and then in the order of their scheduling
	steps   int
	carried []seededCarried // by the Board, in this step

	faulty     bool // answers may be late or fail
	recovering bool // no more faults begin
	openFaults int  // have yet to end

	writesPause bool

	lostRecords  map[kafka.TopicPartition]bool   // perhaps, by an unclean election or a failed disk
	cannotAppend map[kafka.PartitionReplica]bool // see fetchServed

	met    map[seededSituation]int
	broken map[string]bool // the rules that were reported
}

type seededTask struct {
	at time.Duration
	do func()
}

type seededCarried struct {
	to kafka.BrokerID
	ev brokers.Event
}

const (
	seededHop      = time.Millisecond // across the network
	seededMaxSteps = 1_000_000        // a loop without a pause would stop the clock
)

var errSeededConnection = errors.New("connection lost")

func (r *seededRun) broker(id kafka.BrokerID) *seededBroker { return r.brokers[id-1] }

func (r *seededRun) must(err error) {
	if err != nil {
		r.t.Helper()
		r.abort("%v", err)
	}
}

// abort ends a run that cannot go on.
func (r *seededRun) abort(format string, args ...any) {
	r.t.Helper()
	r.violate("the run", format, args...)
	r.t.FailNow()
}

// chance is true once in n times.
func (r *seededRun) chance(n int) bool { return r.random.IntN(n) == 0 }

// between returns whole milliseconds.
func (r *seededRun) between(least, most time.Duration) time.Duration {
	return least + time.Duration(r.random.Int64N(int64(most-least)+1)).Truncate(time.Millisecond)
}

func seededPick[T any](r *seededRun, from ...T) T { return from[r.random.IntN(len(from))] }

func (r *seededRun) after(d time.Duration, do func()) {
	at := r.zk.Now + d
	i := sort.Search(len(r.tasks), func(i int) bool { return r.tasks[i].at > at })
	r.tasks = slices.Insert(r.tasks, i, seededTask{at, do})
}

// repeat calls do until the run ends, after each pause.
func (r *seededRun) repeat(shortest, longest time.Duration, do func()) {
	r.after(r.between(shortest, longest), func() {
		do()
		r.repeat(shortest, longest, do)
	})
}

// pass runs the tasks and the brokers' deadlines. At the same time a task comes first, so that its event and a
// broker's timers also meet in one step.
func (r *seededRun) pass(d time.Duration) {
	end := r.zk.Now + d
	for {
		at := end
		var due *seededBroker
		for _, b := range r.brokers {
			if b.hasDeadline && b.deadline < at {
				at, due = b.deadline, b
			}
		}
		if len(r.tasks) > 0 && r.tasks[0].at <= at {
			task := r.tasks[0]
			r.tasks = r.tasks[1:]
			r.zk.Now = task.at
			task.do()
			continue
		}
		r.zk.Now = at
		if due == nil {
			return
		}
		due.step(nil)
	}
}

// seededBroker is a Broker with its machine.
type seededBroker struct {
	*brokers.Broker
	r     *seededRun
	store *sim.Store
	rules *seededRules
	dirs  []string

	deadline    time.Duration
	hasDeadline bool

	up        bool
	listening bool
	process   int // counts the ends of its process

	toZooKeeper, toController, toDisk *seededLane

	requests int            // numbers those that it has received
	open     map[int]func() // breaks the connection of each request that has no reply yet
	replies  map[int]func() // of this step
}

func seededEndpoints(id kafka.BrokerID) []kafka.Endpoint {
	return []kafka.Endpoint{{Listener: "PLAINTEXT", Host: fmt.Sprint("kafka-", id), Port: 9092}}
}

func newSeededBroker(r *seededRun, id kafka.BrokerID, board *brokers.Board) *seededBroker {
	b := &seededBroker{r: r, store: sim.NewStore(r.zk, func(zkpaths.Notice) {}), open: map[int]func(){}, replies: map[int]func(){}}
	b.newLanes()
	o := brokers.Options{
		ID:                id,
		Endpoints:         seededEndpoints(id),
		Version:           r.version,
		Release:           r.release,
		ReplicaLagTimeMax: r.lag,
		Announcements:     r.announcements,
		Restartable:       true,
	}
	if r.storage == seededOnDisk {
		b.dirs = []string{filepath.Join(r.dir, fmt.Sprint(id, "a")), filepath.Join(r.dir, fmt.Sprint(id, "b"))}
	}
	if r.storage != seededNoRecords {
		o.Logs = &brokers.LogOptions{
			Dirs:                b.dirs,
			FetchPartitionBytes: seededPick(r, 0, 400),
			Checkpoint:          20 * time.Second, // each one waits for the real disk
			RetentionCheck:      30 * time.Second,
		}
	}
	newBroker := brokers.New
	if r.local {
		newBroker = brokers.SeededNewLocal
	}
	var err error
	b.Broker, err = newBroker(o, board, r.transcript.logger())
	r.must(err)
	return b
}

// step gives the broker one event, or nil at its deadline.
func (b *seededBroker) step(ev brokers.Event) {
	r := b.r
	r.steps++
	if r.steps > seededMaxSteps {
		r.abort("broker %d is in a loop", b.ID())
	}
	r.transcript.beginStep(r.zk.Now, b.ID(), ev)
	if _, first := ev.(brokers.Start); first {
		b.began()
	}
	effects := b.Step(r.zk.Time(), ev)
	slices.SortStableFunc(effects, func(x, y brokers.Effect) int { return cmp.Compare(seededLeaderOf(x), seededLeaderOf(y)) })

	for _, request := range slices.Sorted(maps.Keys(b.replies)) {
		b.replies[request]()
	}
	clear(b.replies)
	for _, e := range effects {
		r.transcript.add("effect", e)
		b.perform(e)
	}
	slices.SortStableFunc(r.carried, func(x, y seededCarried) int { return cmp.Compare(x.to, y.to) })
	for _, c := range r.carried {
		r.transcript.add("carried to", c.to)
		r.after(seededHop, func() { r.broker(c.to).step(c.ev) })
	}
	r.carried = nil

	at, ok := b.Deadline()
	b.deadline, b.hasDeadline = r.zk.Now+max(0, at.Sub(r.zk.Time())), ok
	state := b.Snapshot()
	r.transcript.endStep(at, state)
	if b.up {
		b.rules.stepped(effects, state)
	}
}

// seededLeaderOf returns the broker that an effect goes to, or 0.
func seededLeaderOf(e brokers.Effect) kafka.BrokerID {
	switch e := e.(type) {
	case brokers.FetchFrom:
		return e.Leader
	case brokers.AskEpochEnds:
		return e.Leader
	case brokers.AskOffsets:
		return e.Leader
	case brokers.InterruptFetch:
		return e.Leader
	}
	return 0
}

func (b *seededBroker) world() brokers.World {
	return brokers.World{Store: b.store, Process: b, Controller: b.r.controller, Now: b.r.zk.Time}
}

func (b *seededBroker) perform(e brokers.Effect) {
	r := b.r
	if r.local && seededLeaderOf(e) != 0 {
		b.sendLocal(e)
		return
	}
	plainly := func() func() {
		result := b.world().Perform(r.t.Context(), e)
		return func() { b.step(result) }
	}
	switch e := e.(type) {
	case brokers.WriteISRs:
		b.toZooKeeper.add(func() func() { return b.writeISRs(e) })
	case brokers.Announce:
		b.toZooKeeper.add(func() func() { return b.announce(e) })
	case brokers.Register, brokers.ReadTopicConfigs, brokers.NotifyLogDirFailure:
		b.toZooKeeper.add(plainly)
	case brokers.AskAlterPartition:
		b.toController.add(func() func() { return b.alterPartition(e) })
	case brokers.AskControlledShutdown:
		b.toController.add(plainly)
	case brokers.WriteCheckpoint:
		if last := e.RecoveryPoints != nil; last { // it comes before the end of the process
			r.after(0, plainly())
		} else {
			b.toDisk.add(plainly)
		}
	case brokers.FetchFrom:
		b.fetch(e)
	case brokers.AskEpochEnds:
		seededCall(r.broker(e.Leader), func(reply func([]brokers.EpochAnswer)) brokers.Event {
			return brokers.EpochEnds{Queries: e.Queries, Replica: b.ID(), Reply: reply}
		}, func(answers []brokers.EpochAnswer, err error) { b.step(e.Answer(answers, err)) })
	case brokers.AskOffsets:
		seededCall(r.broker(e.Leader), func(reply func([]brokers.OffsetAnswer)) brokers.Event {
			return brokers.ListOffsets{Queries: e.Queries, Replica: b.ID(), Reply: reply}
		}, func(answers []brokers.OffsetAnswer, err error) { b.step(e.Answer(answers, err)) })
	case brokers.Exit:
		r.abort("broker %d exits: %v", b.ID(), e.Err)
	default:
		b.world().Perform(r.t.Context(), e)
	}
}

func (b *seededBroker) fetch(e brokers.FetchFrom) {
	request := *e.Request
	request.Rows = slices.Clone(request.Rows) // the follower uses them again
	leader := b.r.broker(e.Leader)
	seededCall(leader, func(reply func([]brokers.FetchResult)) brokers.Event {
		answered := leader.rules.fetchArrived(&request)
		return brokers.Fetch{Request: &request, Reply: func(results []brokers.FetchResult) {
			answered(results)
			b.r.fetchServed(&request, results)
			reply(seededCopyRecords(results))
		}}
	}, func(results []brokers.FetchResult, err error) { b.step(e.Answer(results, err)) })
}

// seededCopyRecords does what the network would, since the leader's log may change before the records arrive.
func seededCopyRecords(results []brokers.FetchResult) []brokers.FetchResult {
	for i := range results {
		if len(results[i].Records) > 0 {
			results[i].Records = [][]byte{bytes.Join(results[i].Records, nil)}
		}
	}
	return results
}

// seededCall sends a request to a broker's port. done gets the reply, or an error if the port is or gets closed.
func seededCall[Reply any](to *seededBroker, request func(reply func(Reply)) brokers.Event, done func(Reply, error)) {
	r := to.r
	fail := func() {
		var none Reply
		r.after(seededHop, func() { done(none, errSeededConnection) })
	}
	r.after(seededHop, func() {
		if !to.listening {
			fail()
			return
		}
		to.requests++
		number, replied := to.requests, false
		to.open[number] = fail
		to.step(request(func(reply Reply) {
			if replied {
				r.abort("broker %d replies twice to request %d", to.ID(), number)
			}
			replied = true
			to.replies[number] = func() {
				r.transcript.add("reply", number, reply)
				if to.open[number] != nil {
					delete(to.open, number)
					r.after(seededHop, func() { done(reply, nil) })
				}
			}
		}))
	})
}

// Listen is part of brokers.Process.
func (b *seededBroker) Listen(open bool) error {
	b.listening = open
	if !open {
		for _, request := range slices.Sorted(maps.Keys(b.open)) {
			b.open[request]()
		}
		clear(b.open)
	}
	return nil
}

func (b *seededBroker) began() {
	b.up = true
	b.rules = newSeededRules(b.r, b.ID())
	// A new process tries again to fetch.
	maps.DeleteFunc(b.r.cannotAppend, func(replica kafka.PartitionReplica, _ bool) bool { return replica.Broker == b.ID() })
}

func (b *seededBroker) ended() {
	b.up = false
	b.process++
	b.newLanes()
	b.restartLater()
}

// seededLane performs effects one after the other, as a goroutine of a Node does.
type seededLane struct {
	r     *seededRun
	queue []func() (deliver func()) // the first is under way
}

// newLanes drops the effects that have not been performed. A result that is under way still arrives, and the next
// process must ignore it.
func (b *seededBroker) newLanes() {
	for _, lane := range []**seededLane{&b.toZooKeeper, &b.toController, &b.toDisk} {
		if *lane != nil {
			(*lane).queue = nil
		}
		*lane = &seededLane{r: b.r}
	}
}

func (l *seededLane) add(perform func() (deliver func())) {
	l.queue = append(l.queue, perform)
	if len(l.queue) == 1 {
		l.next()
	}
}

func (l *seededLane) next() {
	l.r.after(l.r.latency(), func() {
		if len(l.queue) == 0 {
			return
		}
		deliver := l.queue[0]()
		l.r.after(l.r.latency(), func() {
			deliver()
			if len(l.queue) > 0 {
				l.queue = l.queue[1:]
			}
			if len(l.queue) > 0 {
				l.next()
			}
		})
	})
}
