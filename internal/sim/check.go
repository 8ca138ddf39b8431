package sim

import (
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

var errUnstable = errors.New("the world did not become stable: ISR changes keep following each other")

// checker verifies, after every write and step, the invariants of spec/controller.md §9 that are
// visible in ZooKeeper and in the requests.
type checker struct {
	w      *World
	broken []string
	epoch  int64 // highest value of /controller_epoch
	states map[kafka.TopicPartition]kafka.Leadership
	seen   int // number of notes already checked
	topics map[string]map[int32]kafka.ReplicaAssignment
	// leaders records the leader of each epoch until the topic is deleted (I-04).
	leaders     map[kafka.TopicPartition]map[int32]kafka.BrokerID
	replicas    map[kafka.TopicPartition]map[kafka.BrokerID]*replicaHistory
	produced    map[kafka.TopicPartition]int
	leaving     []*replicaHistory // taken out of a topic znode in the present event
	lastMembers map[kafka.TopicPartition]lastMember
	owner       int64 // the session that created /controller
}

func newChecker(w *World) *checker {
	return &checker{w: w, replicas: map[kafka.TopicPartition]map[kafka.BrokerID]*replicaHistory{}, produced: map[kafka.TopicPartition]int{},
		lastMembers: map[kafka.TopicPartition]lastMember{},
		topics:      map[string]map[int32]kafka.ReplicaAssignment{}, states: map[kafka.TopicPartition]kafka.Leadership{}, leaders: map[kafka.TopicPartition]map[int32]kafka.BrokerID{}}
}

func (c *checker) fail(format string, args ...any) {
	if len(c.broken) < 20 {
		c.broken = append(c.broken, fmt.Sprintf(format, args...))
	}
}

// wrote is called for every write attempt. Only writes by candidates can violate an invariant.
func (c *checker) wrote(session int64, op zkserver.Op, res zkserver.OpResult) {
	if res.Code != zkserver.OK || op.Kind == zkserver.OpCheck {
		return
	}
	by := c.candidate(session)
	if tp, ok := zkpaths.ParsePartitionStatePath(op.Path); ok {
		c.state(session, by, tp, op, res)
		return
	}
	if op.Kind == zkserver.OpCreate && path.Dir(op.Path) == zkpaths.DeleteTopics {
		c.w.noteAbsence()
	}
	if op.Path == zkpaths.Controller {
		c.role(by, session, op)
	}
	if op.Path == zkpaths.ControllerEpoch && op.Kind == zkserver.OpSet && by != nil {
		c.epochRises(op.Data)
	}
	if topic, ok := zkpaths.ParseTopicPath(op.Path); ok {
		c.assignment(by, topic, op)
	}
}

func (c *checker) candidate(session int64) *Candidate {
	for _, id := range ids(c.w.Candidates) {
		if cand := c.w.Candidates[id]; cand.Store.Session() == session {
			return cand
		}
	}
	return nil
}

// role checks I-02: a candidate must not change a /controller that another session owns.
func (c *checker) role(by *Candidate, session int64, op zkserver.Op) {
	switch {
	case op.Kind == zkserver.OpCreate:
		c.owner = session
	case by != nil && session != c.owner:
		c.fail("I-02: candidate %d deleted or changed a /controller that its session does not own", by.ID)
	}
}

// epochRises checks I-01: each election raises the controller epoch.
func (c *checker) epochRises(data []byte) {
	epoch, err := zkpaths.DecodeEpoch(data)
	switch {
	case err != nil:
		c.fail("I-01: /controller_epoch was set to %q", data)
	case int64(epoch) <= c.epoch:
		c.fail("I-01: /controller_epoch went from %d to %d", c.epoch, epoch)
	}
	c.epoch = max(c.epoch, int64(epoch))
}

// state checks I-03 to I-08 on one state znode.
func (c *checker) state(session int64, by *Candidate, tp kafka.TopicPartition, op zkserver.Op, res zkserver.OpResult) {
	if op.Kind == zkserver.OpDelete {
		delete(c.states, tp)
		delete(c.leaders, tp)
		return
	}
	now, err := zkpaths.DecodePartitionState(tp, op.Data, res.Stat.Version)
	if op.Kind == zkserver.OpCreate {
		delete(c.produced, tp)
		c.declaredInSync(tp, ids(c.replicas[tp])) // there are no records yet
	} else if session == c.w.Admin {
		c.declaredInSync(tp, now.ISR)
	}
	if by == nil {
		if err == nil {
			c.states[tp] = now
		}
		return
	}
	if err != nil {
		c.fail("%s: a controller wrote an unreadable state %q", tp, op.Data)
		return
	}
	was, known := c.states[tp]
	c.states[tp] = now
	if now.Leader != was.Leader {
		c.endOwed(tp)
	}
	c.noteLeftWithoutSuccessor(by, tp)
	if now.Leader >= 0 && !slices.Contains(now.ISR, now.Leader) {
		c.fail("I-06: %s: leader %d is not in ISR %v", tp, now.Leader, now.ISR)
	}
	if len(now.ISR) == 0 {
		c.emptiesISR(by, tp, was)
	}
	if int64(now.ControllerEpoch) > c.epoch && c.epoch > 0 {
		c.fail("I-03: %s: controller epoch %d above /controller_epoch %d", tp, now.ControllerEpoch, c.epoch)
	}
	if known && op.Kind == zkserver.OpSet {
		c.follows(by, tp, was, now)
		c.keepsISR(by, tp, was, now)
	}
	if now.Leader >= 0 {
		c.oneLeader(tp, now)
	}
}

// emptiesISR checks I-07. Only the guard against lost disks may empty an ISR, and only of a member without a folder.
func (c *checker) emptiesISR(by *Candidate, tp kafka.TopicPartition, was kafka.Leadership) {
	if _, emptied := c.lastMembers[tp]; emptied && len(was.ISR) == 0 {
		return
	}
	for _, r := range by.ctrl.State().MissingFolders() {
		if r.TopicPartition == tp && slices.Equal(was.ISR, []kafka.BrokerID{r.Broker}) {
			c.lastMembers[tp] = lastMember{r.Broker, by.ctrl.State().Epoch}
			return
		}
	}
	c.fail("I-07: %s: empty ISR", tp)
}

// lastMember is a replica that has left an ISR empty. It counts as in sync in the term in which it did.
type lastMember struct {
	id              kafka.BrokerID
	controllerEpoch int32
}

func (c *checker) follows(by *Candidate, tp kafka.TopicPartition, was, now kafka.Leadership) {
	if now.ControllerEpoch < was.ControllerEpoch {
		c.fail("I-03: %s: controller epoch fell from %d to %d", tp, was.ControllerEpoch, now.ControllerEpoch)
	}
	if now.LeaderEpoch < was.LeaderEpoch {
		c.fail("I-04: %s: leader epoch fell from %d to %d", tp, was.LeaderEpoch, now.LeaderEpoch)
	}
	if now.LeaderEpoch == was.LeaderEpoch && now.Leader != was.Leader {
		c.fail("I-04: %s: leader went from %d to %d within epoch %d", tp, was.Leader, now.Leader, now.LeaderEpoch)
	}
	if now.LeaderEpoch > was.LeaderEpoch+1 {
		c.fail("I-04: %s: leader epoch jumped from %d to %d in one write", tp, was.LeaderEpoch, now.LeaderEpoch)
	}
	if now.ZKVersion != was.ZKVersion+1 {
		c.fail("I-05: %s: version went from %d to %d", tp, was.ZKVersion, now.ZKVersion)
	}
	if last := c.lastMembers[tp]; len(was.ISR) == 0 && last.controllerEpoch == now.ControllerEpoch {
		was.ISR = []kafka.BrokerID{last.id}
	}
	if now.Leader >= 0 && !slices.Contains(was.ISR, now.Leader) && now.LeaderEpoch > was.LeaderEpoch {
		c.electedUnclean(tp, now.Leader)
		if e, _ := by.handling.(events.ElectLeaders); !e.Unclean && !c.w.uncleanAllowed(tp.Topic) && !by.configQueued {
			c.fail("I-08: %s: leader %d from outside ISR %v, though unclean election is disabled", tp, now.Leader, was.ISR)
		}
		if len(now.ISR) != 1 || c.w.Options.Version.AtLeast(kafka.V3_2IV0) && now.Recovery != kafka.Recovering {
			c.fail("I-08: %s: leader %d from outside ISR %v without ISR=[leader] and RECOVERING: %v", tp, now.Leader, was.ISR, now)
		}
	}
}

func (c *checker) oneLeader(tp kafka.TopicPartition, now kafka.Leadership) {
	if c.leaders[tp] == nil {
		c.leaders[tp] = map[int32]kafka.BrokerID{}
	}
	if l, ok := c.leaders[tp][now.LeaderEpoch]; ok && l != now.Leader {
		c.fail("I-04: %s: leaders %d and %d in epoch %d", tp, l, now.Leader, now.LeaderEpoch)
	}
	c.leaders[tp][now.LeaderEpoch] = now.Leader
}

// assignment checks I-10 for the partitions whose assignment a controller changed.
func (c *checker) assignment(by *Candidate, topic string, op zkserver.Op) {
	before := c.topics[topic]
	if op.Kind == zkserver.OpDelete {
		c.topicDeleted(topic)
		delete(c.topics, topic)
		return
	}
	t, err := zkpaths.DecodeTopic(topic, op.Data)
	if err != nil {
		if by != nil {
			c.fail("/brokers/topics/%s: a controller wrote something unreadable: %q", topic, op.Data)
		}
		return
	}
	c.topics[topic] = map[int32]kafka.ReplicaAssignment{}
	for _, p := range t.Partitions {
		c.topics[topic][p.Partition] = p.ReplicaAssignment
		old, ok := before[p.Partition]
		if ok && old.Equal(p.ReplicaAssignment) {
			continue
		}
		c.reassigned(by, kafka.TopicPartition{Topic: topic, Partition: p.Partition}, old.Replicas, p.Replicas)
		if by == nil || before == nil {
			continue
		}
		if keeps, ok := withoutAbandoned(p.ReplicaAssignment); ok {
			p.ReplicaAssignment = keeps
		}
		full := slices.Concat(p.Target(), kafka.Without(p.Original(), p.Target()))
		switch {
		case len(kafka.Without(p.Adding, p.Replicas)) > 0 || len(kafka.Without(p.Removing, p.Replicas)) > 0:
			c.fail("I-10: %s-%d: adding %v or removing %v outside replicas %v", topic, p.Partition, p.Adding, p.Removing, p.Replicas)
		case len(kafka.Without(p.Adding, p.Removing)) != len(p.Adding):
			c.fail("I-10: %s-%d: adding %v and removing %v overlap", topic, p.Partition, p.Adding, p.Removing)
		case p.Reassigning() && !slices.Equal(full, p.Replicas):
			c.fail("I-10: %s-%d: replicas %v are not target %v then the rest", topic, p.Partition, p.Replicas, p.Target())
		}
	}
}

// withoutAbandoned removes the replicas whose addition was canceled and reports whether there were
// any. They come last, and are both adding and removing until they have left the ISR.
func withoutAbandoned(a kafka.ReplicaAssignment) (kafka.ReplicaAssignment, bool) {
	kept := kafka.Without(a.Adding, a.Removing)
	given := kafka.Without(a.Adding, kept)
	if len(given) == 0 || len(given) > len(a.Replicas) || !slices.Equal(a.Replicas[len(a.Replicas)-len(given):], given) {
		return a, false
	}
	return kafka.ReplicaAssignment{Replicas: a.Replicas[:len(a.Replicas)-len(given)], Adding: kept, Removing: kafka.Without(a.Removing, given)}, true
}

// stepped checks the invariants that hold between two events.
func (c *checker) stepped() {
	actives := 0
	for _, id := range ids(c.w.Candidates) {
		cand := c.w.Candidates[id]
		if cand.Active() && c.w.ZK.Tree.Alive(cand.Store.Session()) && cand.Queue.Len() == 0 && !cand.Paused {
			actives++
		}
		if !cand.Active() && (cand.ctrl.State().Epoch != 0 || len(cand.ctrl.State().Topics()) > 0) {
			c.fail("I-20: candidate %d is not active, but its memory is not empty", id)
		}
	}
	if actives > 1 {
		c.fail("I-02: %d candidates with live sessions and nothing left to do believe they are the controller", actives)
	}
	for ; c.seen < len(c.w.Notes); c.seen++ {
		if s, ok := c.w.Notes[c.seen].(Sent); ok && s.Request.Epoch() == 0 {
			c.fail("I-17: %s to %d without the broker's epoch", s.Request.Kind(), s.To)
		}
	}
}
