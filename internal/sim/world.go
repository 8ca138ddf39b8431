package sim

import (
	"fmt"
	"maps"
	"math/rand"
	"slices"
	"strconv"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// World is a ZooKeeper, controllers and brokers on one goroutine.
type World struct {
	ZK         *ZooKeeper
	Options    controller.Options // of every candidate; ID, Now, Rand and UUID are filled in
	Candidates map[kafka.BrokerID]*Candidate
	Brokers    map[kafka.BrokerID]*Broker
	// Admin is the session that tools and operators write with.
	Admin int64
	// ElectByHand keeps candidates from starting an election when /controller disappears.
	ElectByHand bool
	// HoldDeletes withholds the responses to StopReplica requests that delete a topic's replicas.
	HoldDeletes bool
	// Mute lists the brokers to which requests are not delivered.
	Mute map[kafka.BrokerID]bool
	// Lagging brokers do not catch up, so they do not join any ISR.
	Lagging map[kafka.BrokerID]bool
	// Notes records everything that happened, in order.
	Notes []Note
	// Held contains the responses withheld by HoldDeletes.
	Held []Answered

	rng      *rand.Rand
	refused  map[string]bool // ISR changes rejected during Stabilize
	timers   []*timer
	timerSeq int
	check    *checker

	unpowered map[kafka.BrokerID]bool // dead brokers that are still registered

	logLevel      logrus.Level                      // of the candidates
	adjustOptions func(*controller.Options)         // if set, has the last word on a new candidate's options
	recorder      func(events.Event, record.Record) // if set, gets the records of candidates that start later
}

// Note is one thing that happened in a World.
type Note interface{ note() }

type (
	// Wrote is a write attempt; fence checks are left out.
	Wrote struct {
		Session int64
		Op      zkserver.Op
		Result  zkserver.OpResult
	}
	// Sent is a request handed to a broker's queue.
	Sent struct {
		From, To kafka.BrokerID
		Request  control.Request
	}
	// Dropped is a request to a broker without a queue.
	Dropped struct {
		From, To kafka.BrokerID
		Request  control.Request
	}
	// Answered is a broker's response.
	Answered struct {
		From, To kafka.BrokerID
		Response control.Response
	}
	// Handled is an event a candidate began to process.
	Handled struct {
		By    kafka.BrokerID
		Event events.Event
	}
	// Logged is a line of a candidate's log.
	Logged struct {
		Candidate kafka.BrokerID
		Level     logrus.Level
		Message   string
		Fields    logrus.Fields
	}
	// Other is a value recorded with Add.
	Other struct{ Value any }
	// Milestone is "elect", "resign" or "register".
	Milestone struct {
		What string
		Who  kafka.BrokerID
	}
)

func (Wrote) note()     {}
func (Sent) note()      {}
func (Dropped) note()   {}
func (Answered) note()  {}
func (Handled) note()   {}
func (Logged) note()    {}
func (Milestone) note() {}
func (Other) note()     {}

// NewWorld returns a World with the persistent paths of a Kafka cluster and
// nothing else. The seed decides random ids and the order in Shuffle.
func NewWorld(seed int64, opts controller.Options) (*World, error) {
	w := &World{
		ZK: NewZooKeeper(), Options: opts,
		Candidates: map[kafka.BrokerID]*Candidate{}, Brokers: map[kafka.BrokerID]*Broker{},
		Mute: map[kafka.BrokerID]bool{}, Lagging: map[kafka.BrokerID]bool{},
		rng: rand.New(rand.NewSource(seed)), unpowered: map[kafka.BrokerID]bool{},
		logLevel: logrus.DebugLevel, // trace would add a note for every transition
	}
	w.Admin = w.ZK.NewSession()
	for _, p := range zkpaths.PersistentPaths(opts.Version) {
		if err := w.ZK.Seed(zkserver.Saved{Path: p}); err != nil {
			return nil, err
		}
	}
	w.check = newChecker(w)
	w.ZK.OnWrite = func(session int64, op zkserver.Op, res zkserver.OpResult) {
		if op.Kind != zkserver.OpCheck {
			w.note(Wrote{session, op, res})
		}
		w.check.wrote(session, op, res)
	}
	return w, nil
}

// Add appends value to Notes as an Other.
func (w *World) Add(value any) { w.note(Other{value}) }

func (w *World) note(n Note) { w.Notes = append(w.Notes, n) }

// Violations returns the first violations of the invariants in spec/controller.md §9, or nil.
func (w *World) Violations() []string { return w.check.broken }

// Registration returns the default registration of a simulated broker.
func Registration(id kafka.BrokerID) zkpaths.Registration {
	return zkpaths.Registration{
		Broker: kafka.Broker{ID: id, Endpoints: []kafka.Endpoint{{Listener: "PLAINTEXT", Protocol: kafka.Plaintext,
			Host: "h" + strconv.Itoa(int(id)), Port: 9092}}, Features: map[string]kafka.VersionRange{}},
		Version: 5, JMXPort: -1, Timestamp: epochMillis,
	}
}

// Start starts or restarts a broker with a new session. If data is nil, it registers
// Registration(id).
func (w *World) Start(id kafka.BrokerID, data []byte) error {
	b := w.Brokers[id]
	if b == nil {
		b = NewBroker(id)
		w.Brokers[id] = b
	}
	b.Restart()
	b.release = firstReleaseWith(w.Options.Version)
	return w.Register(id, w.ZK.NewSession(), data)
}

// Register creates a broker's registration with the given session (spec/broker.md §1.3): a
// create and a conditional set in one transaction.
func (w *World) Register(id kafka.BrokerID, session int64, data []byte) error {
	if data == nil {
		data = zkpaths.EncodeBroker(Registration(id))
	}
	b := w.Brokers[id]
	b.Session = session
	path := zkpaths.BrokerPath(id)
	res := w.ZK.Multi(session, []zkserver.Op{
		{Kind: zkserver.OpCreate, Path: path, Mode: zkserver.Ephemeral, ACL: zkserver.OpenACL()},
		{Kind: zkserver.OpSet, Path: path, Data: data},
	})
	if code := res.Code(); code != zkserver.OK {
		return fmt.Errorf("register broker %d at %s: %w", id, path, code)
	}
	b.Epoch = res.Zxid
	w.note(Milestone{"register", id})
	return nil
}

// Kill ends a broker's session, which deletes its registration and, if it owns it, /controller. Its
// candidate, if any, receives events.Expire unless it is paused.
func (w *World) Kill(id kafka.BrokerID) {
	b := w.Brokers[id]
	if b == nil || b.Session == 0 {
		return
	}
	session := b.Session
	b.Session = 0
	w.check.sessionLost(b)
	w.noteAbsence()
	if c := w.Candidates[id]; c != nil && !c.Paused {
		c.Queue.ClearAndPut(events.Expire{})
	}
	w.ZK.EndSession(session)
}

// Crash is like Kill, but also removes the broker's candidate.
func (w *World) Crash(id kafka.BrokerID) {
	if c := w.removeCandidate(id); c != nil && !w.up(id) {
		w.ZK.EndSession(c.Store.Session())
	}
	w.Kill(id)
}

// removeCandidate ends a candidate's process and returns it, or nil. Its session stays.
func (w *World) removeCandidate(id kafka.BrokerID) *Candidate {
	c := w.Candidates[id]
	if c != nil {
		c.Queue.Close()
		w.timers = slices.DeleteFunc(w.timers, func(t *timer) bool { return t.to == c })
		delete(w.Candidates, id)
	}
	return c
}

// Bounce restarts a broker before any controller can notice that it was gone.
func (w *World) Bounce(id kafka.BrokerID) error {
	w.Kill(id)
	return w.Start(id, nil)
}

// Renew replaces a lost session: the broker, if any, registers again, and the candidate rejoins the
// election. If session is 0, Renew picks an id.
func (w *World) Renew(id kafka.BrokerID, session int64) error {
	c := w.Candidates[id]
	if session == 0 {
		session = w.ZK.NewSession()
	} else {
		w.ZK.OpenSession(session)
	}
	if w.Brokers[id] != nil {
		if err := w.Register(id, session, nil); err != nil {
			return err
		}
	}
	if c != nil {
		c.Store.Attach(session)
		c.Put(events.Startup{})
	}
	return nil
}

// Deliver passes the first queued request of a link to its broker, and the response back. It
// returns false if no request is queued or the broker is down or mute.
func (w *World) Deliver(from, to kafka.BrokerID) bool {
	c := w.Candidates[from]
	if c == nil || c.Links[to] == nil || len(c.Links[to].Queue) == 0 || w.Mute[to] || !w.up(to) {
		return false
	}
	b, l := w.Brokers[to], c.Links[to]
	r := l.Queue[0]
	l.Queue = l.Queue[1:]
	a := Answered{From: to, To: from, Response: b.Receive(r)}
	w.check.answered(to, a.Response)
	if w.HoldDeletes && deletesTopic(r) {
		w.Held = append(w.Held, a)
		return true
	}
	w.Answer(a)
	return true
}

func deletes(r control.Request) bool {
	s, ok := r.(*control.StopReplicaRequest)
	return ok && slices.ContainsFunc(s.Partitions, func(p control.StopPartition) bool { return p.Delete })
}

func deletesTopic(r control.Request) bool {
	s, ok := r.(*control.StopReplicaRequest)
	return ok && slices.ContainsFunc(s.Partitions, func(p control.StopPartition) bool { return p.Delete && p.LeaderEpoch == kafka.EpochDuringDelete })
}

// Answer passes a broker's response to the controller that sent the request.
func (w *World) Answer(a Answered) {
	w.note(a)
	c := w.Candidates[a.To]
	if c == nil {
		return
	}
	switch r := a.Response.Request.(type) {
	case *control.LeaderAndISRRequest:
		c.Put(events.LeaderAndISRResponse{Broker: a.From, Error: a.Response.Error, Errors: a.Response.Errors, Request: r})
	case *control.UpdateMetadataRequest:
		c.Put(events.UpdateMetadataResponse{Broker: a.From, Error: a.Response.Error, Request: r})
	case *control.StopReplicaRequest:
		if deletes(r) {
			c.Put(events.StopReplicaResponse{Broker: a.From, Error: a.Response.Error, Errors: a.Response.Errors, Request: r})
		}
	}
}

// ids returns the keys of a map by broker id, sorted.
func ids[V any](m map[kafka.BrokerID]V) []kafka.BrokerID { return slices.Sorted(maps.Keys(m)) }

// Settle handles events and delivers requests, in a fixed order, until none are left. It returns an
// error if they never run out.
func (w *World) Settle() error {
	for range 200_000 {
		if !w.stepOnce() {
			return nil
		}
	}
	return fmt.Errorf("the world did not settle: events keep following events")
}

func (w *World) stepOnce() bool {
	for _, id := range ids(w.Candidates) {
		if w.Candidates[id].Step() {
			w.check.stepped()
			return true
		}
	}
	for _, id := range ids(w.Candidates) {
		for _, to := range ids(w.Candidates[id].Links) {
			if w.Deliver(id, to) {
				return true
			}
		}
	}
	return false
}

// Shuffle performs one possible step, chosen by the seed. It returns false if there is none.
func (w *World) Shuffle() bool {
	var steps []func() bool
	for _, id := range ids(w.Candidates) {
		c := w.Candidates[id]
		if c.Queue.Len() > 0 && !c.Paused {
			steps = append(steps, c.Step)
		}
		for _, to := range ids(c.Links) {
			if len(c.Links[to].Queue) > 0 && !w.Mute[to] && w.up(to) {
				steps = append(steps, func() bool { return w.Deliver(id, to) })
			}
		}
	}
	if len(steps) == 0 {
		return false
	}
	steps[w.rng.Intn(len(steps))]()
	w.check.stepped()
	return true
}

// Active returns the active candidate that /controller names, or nil.
func (w *World) Active() *Candidate {
	n, err := zkpaths.DecodeController(w.data(zkpaths.Controller))
	if err != nil {
		return nil
	}
	if c := w.Candidates[n.Broker]; c != nil && c.Active() {
		return c
	}
	return nil
}
