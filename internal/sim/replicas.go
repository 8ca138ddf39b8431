package sim

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/logmsg"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// replicaHistory is what the checker remembers about one replica.
type replicaHistory struct {
	// lacks counts the acknowledged records that it does not have. A count is enough, because
	// each log is a prefix of the acknowledged records.
	lacks int
	// proposed has the followers that it has asked to add to the ISR. Like Kafka's leader, it waits
	// for them before it knows the answer.
	proposed []kafka.BrokerID
	// unanswered has the ISRs that it proposed to a controller that lost its role before it answered.
	unanswered [][]kafka.BrokerID
	// A StopReplica has stopped the fetcher of this replica, for this leader epoch.
	stopped   *Hosted
	stoppedIn int32
	deleted   bool // a controller has deleted it, and no reassignment has added it since
	// An unclean election chose it as a new replica, while the deletion of its old log was on its way.
	electedEmpty bool
	// Its reassignment has ended in a controller's memory while the partition had no leader.
	noSuccessor bool

	// A broker keeps a replica that has left its partition if it misses the StopReplica, and none is owed.
	cutOff      bool // its broker lost the session and has received no state for the partition since
	undelivered bool // the request to delete it was sent and has not arrived
	unsent      bool // the controller lost its role before it could send that request
	// Its reassignment was canceled or replaced while it was outside the ISR, so nothing raised the leader epoch for its
	// deletion. As under Kafka's controller, brokers from 2.7 to 3.4.0 keep it then (docs/running.md).
	keptAtCancellation bool
	adding             bool // its last LeaderAndIsr listed it as being added
	// A controller has taken it out of a topic that still exists. Its successors owe the deletion while the partition
	// keeps the leader, and its brokers keep the epochs, that this controller knew.
	owed        bool
	leftBrokers map[kafka.BrokerID]int64
}

// mayStray reports whether a broker may keep a replica that is not assigned to it.
func (c *checker) mayStray(b *Broker, tp kafka.TopicPartition) bool {
	h := c.replica(b.ID, tp)
	if h.keptAtCancellation {
		return true
	}
	if h.owed && !h.cutOff && !c.anyWasDown(h, b.ID) && !c.anyWasDown(h, c.topics[tp.Topic][tp.Partition].Replicas...) && c.w.up(c.states[tp].Leader) {
		return b.Offline[tp]
	}
	return h.cutOff || h.undelivered || h.unsent
}

// anyWasDown reports whether one of the brokers is down, or has been since a replica left its partition.
func (c *checker) anyWasDown(h *replicaHistory, brokers ...kafka.BrokerID) bool {
	return slices.ContainsFunc(brokers, func(id kafka.BrokerID) bool {
		return !c.w.up(id) || c.w.Brokers[id].Epoch != h.leftBrokers[id]
	})
}

func (c *checker) replica(id kafka.BrokerID, tp kafka.TopicPartition) *replicaHistory {
	if c.replicas[tp] == nil {
		c.replicas[tp] = map[kafka.BrokerID]*replicaHistory{}
	}
	if c.replicas[tp][id] == nil {
		c.replicas[tp][id] = &replicaHistory{lacks: c.produced[tp]}
	}
	return c.replicas[tp][id]
}

// acknowledged returns the number of a partition's records. Each starts with one, so that a deleted
// log shows in tests that produce nothing.
func (c *checker) acknowledged(tp kafka.TopicPartition) int { return 1 + c.produced[tp] }

// acknowledge adds a record that the given replicas have.
func (c *checker) acknowledge(tp kafka.TopicPartition, leader kafka.BrokerID, followers []kafka.BrokerID) {
	c.fetched(tp, leader, followers)
	for id, h := range c.replicas[tp] {
		if id != leader && !slices.Contains(followers, id) {
			h.lacks++
		}
	}
	c.produced[tp]++
}

// fetched records that followers have caught up with a leader.
func (c *checker) fetched(tp kafka.TopicPartition, leader kafka.BrokerID, followers []kafka.BrokerID) {
	from := c.replica(leader, tp)
	for _, id := range followers {
		to := c.replica(id, tp)
		to.lacks, to.deleted = from.lacks, false
	}
}

// declaredInSync believes a state that is new or written by hand: its ISR has all records.
func (c *checker) declaredInSync(tp kafka.TopicPartition, ids []kafka.BrokerID) {
	for _, id := range ids {
		h := c.replica(id, tp)
		h.lacks, h.deleted = 0, false
	}
}

// electedUnclean gives up the records that the new leader lacks. It must not lack them because a
// controller has deleted its log.
func (c *checker) electedUnclean(tp kafka.TopicPartition, leader kafka.BrokerID) {
	chosen := c.replica(leader, tp)
	lost := chosen.lacks
	chosen.electedEmpty = chosen.undelivered
	if chosen.electedEmpty {
		lost = c.acknowledged(tp)
	}
	if chosen.deleted {
		c.fail("%s loses its records: an unclean election chose %d, which a controller has deleted", tp, leader)
	}
	for _, h := range c.replicas[tp] {
		h.lacks = max(0, h.lacks-lost)
	}
	c.produced[tp] = max(0, c.produced[tp]-lost)
}

// reassigned records a change of a partition's replicas in the topic znode.
func (c *checker) reassigned(by *Candidate, tp kafka.TopicPartition, was, now []kafka.BrokerID) {
	for _, id := range kafka.Without(now, was) {
		h := c.replica(id, tp)
		h.deleted, h.owed, h.leftBrokers = false, false, nil
		h.keptAtCancellation = false
	}
	if by == nil {
		return
	}
	for _, id := range kafka.Without(was, now) {
		h := c.replica(id, tp)
		h.unsent = true
		h.leftBrokers = map[kafka.BrokerID]int64{}
		for _, b := range by.ctrl.State().Brokers() {
			h.leftBrokers[b.ID] = b.Epoch
		}
		h.owed = !c.anyWasDown(h, now...) // a later move may take that broker out, and then mayStray would not see it
		c.leaving = append(c.leaving, h)
		if !h.noSuccessor && c.leadsUnawares(by, id, tp) {
			c.fail("%s: the topic znode forgets replica %d, which still acts as the leader", tp, id)
		}
		h.noSuccessor = false
	}
}

// noteLeftWithoutSuccessor is called when a state is written. If the partition is offline, the topic znode may show the
// end of a move only later, when there is a leader again.
func (c *checker) noteLeftWithoutSuccessor(by *Candidate, tp kafka.TopicPartition) {
	if p := by.ctrl.State().Partition(tp); p != nil && p.State == statemachine.OfflinePartition {
		for _, id := range kafka.Without(c.topics[tp.Topic][tp.Partition].Replicas, p.Assignment.Replicas) {
			c.replica(id, tp).noSuccessor = true
		}
	}
}

// leadsUnawares reports whether a broker acts as a leader although a controller could have told it of its successor.
// It cannot if the broker is cut off or deaf, or there is no live successor to name. As in Kafka, an offline election
// is not sent to a broker that is shutting down.
func (c *checker) leadsUnawares(by *Candidate, id kafka.BrokerID, tp kafka.TopicPartition) bool {
	if !c.w.up(id) || !c.w.up(c.states[tp].Leader) || c.replica(id, tp).cutOff || c.w.exists(zkpaths.DeleteTopicPath(tp.Topic)) {
		return false
	}
	b := c.w.Brokers[id]
	if h := b.Hosted[tp]; h == nil || h.Leader != id || b.Offline[tp] || by.ctrl.State().ShuttingDown(id) {
		return false
	}
	if known := b.Hosted[tp].TopicID; !known.IsZero() && known != by.ctrl.State().Topic(tp.Topic).ID {
		return false // the znode has lost the id, so the broker refuses every LeaderAndIsr
	}
	return !slices.ContainsFunc(c.w.Notes, func(n Note) bool {
		l, ok := n.(Logged)
		return ok && l.Candidate == by.ID && l.Fields["broker"] == id && l.Message == logmsg.DemotionUnconfirmed
	})
}

// topicDeleted ends the deletions that are owed for a topic.
func (c *checker) topicDeleted(topic string) {
	for n := range c.topics[topic] {
		c.endOwed(kafka.TopicPartition{Topic: topic, Partition: n})
	}
}

func (c *checker) endOwed(tp kafka.TopicPartition) {
	for _, h := range c.replicas[tp] {
		h.owed = false
	}
}

// handled is called after each event. A controller that still has its role has had the time to
// delete the replicas that it took out of topic znodes.
func (c *checker) handled(by *Candidate) {
	if by.Active() && c.w.ZK.Tree.Alive(by.Store.Session()) && c.w.epochVersion() == by.ctrl.State().EpochVersion {
		for _, h := range c.leaving {
			h.unsent = false
		}
	}
	c.leaving = nil
}

// sent records a request. A replica must leave the topic znode before it is deleted: any later
// controller, Kafka's too, may elect a replica that the znode lists.
func (c *checker) sent(id kafka.BrokerID, r control.Request) {
	stop, ok := r.(*control.StopReplicaRequest)
	if !ok {
		return
	}
	for _, p := range stop.Partitions {
		if !p.Delete || p.LeaderEpoch == kafka.EpochDuringDelete {
			continue
		}
		h := c.replica(id, p.TopicPartition)
		h.deleted, h.undelivered, h.electedEmpty = true, true, false
		if h.leftBrokers != nil && stop.BrokerEpoch > h.leftBrokers[id] {
			c.fail("%s: replica %d is deleted, though its broker was down when it left the partition, or later", p.TopicPartition, id)
		}
		if slices.Contains(c.topics[p.Topic][p.Partition].Replicas, id) && !c.w.exists(zkpaths.DeleteTopicPath(p.Topic)) {
			c.fail("%s: replica %d is deleted while the topic znode lists it", p.TopicPartition, id)
		}
	}
}

// answered records a broker's response, and reports a leader that lacks acknowledged records.
func (c *checker) answered(id kafka.BrokerID, resp control.Response) {
	if resp.Error != kafka.NoError {
		return
	}
	switch r := resp.Request.(type) {
	case *control.StopReplicaRequest:
		for _, p := range r.Partitions {
			h := c.replica(id, p.TopicPartition)
			if code := resp.Errors[p.TopicPartition]; code != kafka.NoError {
				h.keptAtCancellation = code == kafka.FencedLeaderEpoch && c.stillCopies(id, p)
				continue
			}
			if hosted := c.w.Brokers[id].Hosted[p.TopicPartition]; hosted != nil {
				h.stopped, h.stoppedIn = hosted, hosted.LeaderEpoch
			}
			if !p.Delete {
				continue
			}
			if !h.electedEmpty {
				h.lacks = c.acknowledged(p.TopicPartition)
			}
			h.undelivered = false
		}
	case *control.LeaderAndISRRequest:
		for _, p := range r.Partitions {
			h := c.replica(id, p.TopicPartition)
			h.cutOff = false
			if resp.Errors[p.TopicPartition] != kafka.NoError {
				continue
			}
			h.proposed, h.unanswered = nil, nil
			h.adding = slices.Contains(p.Adding, id)
			if c.leadsNow(id, p) && h.lacks > 0 {
				c.fail("%s loses its records: %d leads in epoch %d, though it lacks %d of %d", p.TopicPartition, id, p.LeaderEpoch, h.lacks, c.acknowledged(p.TopicPartition))
				h.lacks = 0 // reported once
			}
		}
	}
}

// stillCopies reports whether a StopReplica has the leader epoch in which its replica is being added.
// Where leaders write their own ISRs, the controller must have raised that epoch.
func (c *checker) stillCopies(id kafka.BrokerID, p control.StopPartition) bool {
	hosted := c.w.Brokers[id].Hosted[p.TopicPartition]
	return c.w.Options.Version.AtLeast(kafka.V2_7IV2) && hosted.LeaderEpoch == p.LeaderEpoch && c.replica(id, p.TopicPartition).adding
}

// leadsNow reports whether a LeaderAndIsr makes a broker the leader that ZooKeeper names, of a topic
// that is to stay.
func (c *checker) leadsNow(id kafka.BrokerID, p *control.PartitionState) bool {
	l, known := c.states[p.TopicPartition]
	namedInZooKeeper := l.Leader == id && l.LeaderEpoch == p.LeaderEpoch
	outdated := known && !namedInZooKeeper
	return p.Leader == id && !outdated && !c.w.exists(zkpaths.DeleteTopicPath(p.Topic))
}

func (c *checker) sessionLost(b *Broker) {
	for tp := range b.Hosted {
		c.replica(b.ID, tp).cutOff = true
	}
	for tp := range c.replicas { // a later move may take the broker out, and then mayStray would not see it
		if slices.Contains(c.topics[tp.Topic][tp.Partition].Replicas, b.ID) {
			c.endOwed(tp)
		}
	}
}
