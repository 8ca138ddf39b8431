package brokers_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// TestStories runs the files of testdata, one world a file. Times are +ms from
// its start. What a directive prints is what was done, and what came of it.
func TestStories(t *testing.T) {
	datadriven.Walk(t, "testdata", func(t *testing.T, path string) {
		w := &caseRun{}
		w.reset(t)
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			w.t = t
			w.out.Reset()
			w.directive(d)
			if w.out.Len() == 0 {
				return "ok\n"
			}
			return w.out.String()
		})
	})
}

type caseRun struct {
	t       *testing.T
	zk      *sim.ZooKeeper
	board   *brokers.Board
	news    []news
	brokers map[kafka.BrokerID]*actor
	out     strings.Builder
	origin  time.Time // of the brokers' clocks, at +0
	quiet   bool      // news wait
	asked   int       // appends, to name them
}

// news is an event that waits until the step that caused it is over.
type news struct {
	to kafka.BrokerID
	ev brokers.Event
}

// reset starts over with an empty ZooKeeper and no brokers.
func (w *caseRun) reset(t *testing.T) {
	*w = caseRun{t: t, zk: sim.NewZooKeeper(), brokers: map[kafka.BrokerID]*actor{}}
	w.origin = w.zk.Time()
	w.board = brokers.NewBoard(func(to kafka.BrokerID, ev brokers.FollowerChanged) { w.news = append(w.news, news{to, ev}) })
}

// time is what the brokers' clocks show.
func (w *caseRun) time() time.Time { return w.origin.Add(w.zk.Now) }

func (w *caseRun) printf(format string, args ...any) { fmt.Fprintf(&w.out, format+"\n", args...) }

func (w *caseRun) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func arg[T any](d *datadriven.TestData, w *caseRun, key string, into *T) bool {
	if !d.HasArg(key) {
		return false
	}
	var s string
	d.ScanArgs(w.t, key, &s)
	switch p := any(into).(type) {
	case *string:
		*p = s
	case *int:
		n, err := strconv.Atoi(s)
		w.must(err)
		*p = n
	case *int32:
		n, err := strconv.ParseInt(s, 10, 32)
		w.must(err)
		*p = int32(n)
	case *kafka.BrokerID:
		n, err := strconv.ParseInt(s, 10, 32)
		w.must(err)
		*p = kafka.BrokerID(n)
	case *[]kafka.BrokerID:
		*p = w.ids(s)
	case *kafka.TopicPartition:
		tp, err := kafka.ParseTopicPartition(s)
		w.must(err)
		*p = tp
	case *time.Duration:
		n, err := strconv.Atoi(s)
		w.must(err)
		*p = time.Duration(n) * time.Millisecond
	case *kafka.ProtocolVersion:
		v, err := kafka.ParseProtocolVersion(s)
		w.must(err)
		*p = v
	default:
		w.t.Fatalf("no reader for %T", into)
	}
	return true
}

// ids reads 1/2/3; datadriven keeps commas for itself.
func (w *caseRun) ids(s string) []kafka.BrokerID {
	ids := []kafka.BrokerID{}
	for part := range strings.SplitSeq(s, "/") {
		if part == "" || part == "none" {
			continue
		}
		n, err := strconv.ParseInt(part, 10, 32)
		w.must(err)
		ids = append(ids, kafka.BrokerID(n))
	}
	return ids
}

func (w *caseRun) actor(d *datadriven.TestData) *actor {
	id := kafka.BrokerID(1)
	arg(d, w, "to", &id)
	a := w.brokers[id]
	if a == nil {
		d.Fatalf(w.t, "no broker %d", id)
	}
	return a
}

func (w *caseRun) directive(d *datadriven.TestData) {
	switch d.Cmd {
	case "broker":
		w.broker(d)
	case "fresh": // a new world
		w.reset(w.t)
	case "lisr", "umr", "stop":
		w.control(d)
	case "state":
		w.state(d)
	case "metadata":
		m := w.actor(d).b.Metadata()
		id, _, listed := m.Controller()
		w.printf("controller=%d listed=%t", id, listed)
		for _, b := range m.Brokers() {
			w.printf("broker %d", b.ID)
		}
		for _, t := range m.Topics() {
			for _, p := range t.Partitions {
				w.printf("%s id=%s leader=%d isr=%v", p.TopicPartition, t.ID, p.Leader, p.ISR)
			}
		}
	case "advance":
		var to time.Duration
		arg(d, w, "to", &to)
		w.advance(to)
	case "followers":
		a := w.actor(d)
		var ids []kafka.BrokerID
		arg(d, w, "behind", &ids)
		a.script.behind = map[kafka.BrokerID]bool{}
		for _, id := range ids {
			a.script.behind[id] = true
		}
	case "fetch":
		a := w.actor(d)
		var r kafka.PartitionReplica
		arg(d, w, "partition", &r.TopicPartition)
		arg(d, w, "by", &r.Broker)
		a.script.due = append(a.script.due, r)
		a.step(nil)
	case "zk":
		w.zookeeper(d)
	case "zk-hold":
		w.actor(d).holds = true
	case "zk-apply":
		w.applyHeld(d)
	case "zk-answer":
		w.answerHeld(d)
	case "inject":
		w.inject(d)
	case "answer":
		w.answer(d)
	case "goodbye":
		w.goodbye(d)
	case "fault":
		w.fault(d)
	case "expire":
		a := w.actor(d)
		w.zk.EndSession(a.store.Session())
		a.step(brokers.SessionExpired{})
	case "reconnect":
		a := w.actor(d)
		a.answersLate = d.HasArg("late")
		a.store.Reconnect()
		a.step(brokers.SessionEstablished{})
	case "registered": // after "reconnect late"
		w.actor(d).step(w.actor(d).registered)
	case "forget-session": // expired for the client alone
		a := w.actor(d)
		a.step(brokers.SessionExpired{})
		a.store.Reconnect()
		a.step(brokers.SessionEstablished{})
	case "shutdown":
		w.actor(d).step(brokers.Stop{})
	default:
		w.scenario(d)
	}
}

// broker starts a broker: id= version= [release=] [lag=] [catch-up=] [listener=H:P] [session=HEX] [scripted] [lose-answer].
func (w *caseRun) broker(d *datadriven.TestData) {
	opts := brokers.Options{ID: 1, Version: kafka.V2_6IV0, ReplicaLagTimeMax: 30 * time.Second}
	arg(d, w, "id", &opts.ID)
	arg(d, w, "version", &opts.Version)
	arg(d, w, "release", &opts.Release)
	arg(d, w, "lag", &opts.ReplicaLagTimeMax)
	arg(d, w, "catch-up", &opts.CatchUp)
	endpoint := fmt.Sprintf("PLAINTEXT://kafka-%d.example.net:9092", opts.ID)
	arg(d, w, "endpoint", &endpoint)
	e, err := zkpaths.ParseEndpoint(endpoint)
	w.must(err)
	opts.Endpoints = []kafka.Endpoint{e}
	a := &actor{w: w, store: sim.NewStore(w.zk, func(zkpaths.Notice) {})}
	if d.HasArg("scripted") {
		a.script = &scripted{}
		opts.Replication = func(brokers.View) brokers.Replication { return a.script }
	}
	var session string
	if arg(d, w, "session", &session) {
		n, err := strconv.ParseInt(session, 0, 64)
		w.must(err)
		w.zk.OpenSession(n)
		a.store.Attach(n)
	}
	a.world = brokers.World{Store: a.store, Process: a, Now: w.zk.Time}
	a.b, err = brokers.New(opts, w.board, nil)
	if err != nil {
		w.printf("%v", err)
		return
	}
	w.brokers[opts.ID] = a
	if d.HasArg("lose-answer") {
		a.store.Inject(sim.Fault{Op: "create", Path: zkpaths.BrokerPath(opts.ID), Effect: sim.LoseAnswer})
	}
	a.step(brokers.Start{})
}

func (w *caseRun) advance(to time.Duration) {
	for {
		var who *actor
		var first time.Time
		for _, id := range w.sortedIDs() {
			if at, ok := w.brokers[id].b.Deadline(); ok && (who == nil || at.Before(first)) {
				who, first = w.brokers[id], at
			}
		}
		limit := w.time().Add(to - w.zk.Now)
		if who == nil || first.After(limit) {
			break
		}
		if first.After(w.time()) {
			w.zk.Now += first.Sub(w.time())
		}
		who.step(nil)
	}
	w.zk.Now = to
	for _, id := range w.sortedIDs() {
		w.brokers[id].step(nil)
	}
}

func (w *caseRun) sortedIDs() []kafka.BrokerID {
	var ids []kafka.BrokerID
	for id := range w.brokers {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	return ids
}

func (w *caseRun) state(d *datadriven.TestData) {
	s := w.actor(d).b.Snapshot()
	w.printf("%s registered=%t controller-epoch=%d unannounced=%v shrinks=%d expands=%d failed=%d", s.Phase, s.Registered, s.ControllerEpoch,
		s.Unannounced, s.Counters.ISRShrinks, s.Counters.ISRExpands, s.Counters.FailedISRUpdates)
	for _, p := range s.Partitions {
		w.printf("%s %s leader=%d epoch=%d partition-epoch=%d controller-epoch=%d isr=%v maximal=%v pending=%q fetching=%t offline=%t", p.Partition, p.Role,
			p.Leader, p.LeaderEpoch, p.PartitionEpoch, p.ControllerEpoch, p.ISR, p.MaximalISR, p.Pending, p.Fetching, p.Offline)
	}
}

// fault takes the JSON form of a FaultRequest.
func (w *caseRun) fault(d *datadriven.TestData) {
	var r brokers.FaultRequest
	dec := json.NewDecoder(strings.NewReader(d.Input))
	dec.DisallowUnknownFields()
	w.must(dec.Decode(&r))
	w.brokers[r.Broker].step(brokers.Fault{Request: r, Reply: func(resp brokers.FaultResponse) {
		if resp.Error != "" {
			w.printf("%s", resp.Error)
		}
	}})
}

// TestLateRegistration: the answer to a registration that was made in a session
// which has expired since is no registration.
func TestLateRegistration(t *testing.T) {
	w := &caseRun{}
	w.reset(t)
	a := &actor{w: w, store: sim.NewStore(w.zk, func(zkpaths.Notice) {})}
	a.world = brokers.World{Store: a.store, Process: a, Now: w.zk.Time}
	b, err := brokers.New(brokers.Options{ID: 1, Version: kafka.V3_9IV0, Endpoints: []kafka.Endpoint{{Listener: "PLAINTEXT", Host: "h", Port: 1}}}, nil, nil)
	w.must(err)
	a.b = b
	registrations := func(effects []brokers.Effect) (out []brokers.Effect) {
		for _, e := range effects {
			if _, ok := e.(brokers.Register); ok {
				out = append(out, e)
			}
		}
		return out
	}
	first := registrations(b.Step(w.zk.Time(), brokers.Start{}))
	if len(first) != 1 {
		t.Fatalf("%d registrations at the start", len(first))
	}
	late := a.world.Perform(t.Context(), first[0])
	w.zk.EndSession(a.store.Session())
	a.store.Reconnect()
	b.Step(w.zk.Time(), brokers.SessionExpired{})
	second := registrations(b.Step(w.zk.Time(), brokers.SessionEstablished{}))
	b.Step(w.zk.Time(), late)
	if s := b.Snapshot(); s.Registered || s.Phase != "starting" {
		t.Fatalf("registered in a session that is over: %+v", s)
	}
	if len(second) != 1 {
		t.Fatalf("%d registrations in the new session", len(second))
	}
	b.Step(w.zk.Time(), a.world.Perform(t.Context(), second[0]))
	_, stat, code := w.zk.Tree.GetData(zkserver.Who{}, zkpaths.BrokerPath(1))
	if s := b.Snapshot(); code != zkserver.OK || !s.Registered || s.BrokerEpoch != stat.Czxid {
		t.Fatalf("%s, node %v: %+v", code, stat, s)
	}
}
