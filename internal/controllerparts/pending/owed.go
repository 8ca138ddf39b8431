package pending

import (
	"fmt"
	"maps"
	"slices"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// owedConfig has what the notes read, and where they report.
type owedConfig struct {
	State *statemachine.Context
	// Leaving reports whether a replica has left its partition in memory, but not yet in the topic znode. Its deletion
	// may be noted already, but has not been sent.
	Leaving func(kafka.PartitionReplica) bool

	Problems *problem.Reporter
	Damage   *problem.Damage
}

// Owed keeps the deletions that brokers owe in one term: replicas that reassignments have removed, until their brokers
// answer the StopReplica. Kafka's controller forgets them when it dies, which leaves stray replicas. Ours also notes
// them in ZooKeeper, so that a successor can repeat the request (DESIGN.md#reassignments).
//
// As in Kafka, a deletion is meant for the registration that the broker had when the reassignment ended. A broker that
// was down, or has been since, keeps its replica: nothing shows that another disk still has those records.
type Owed struct {
	cfg     owedConfig
	notes   map[string]*note // by topic
	emptied map[string]bool  // topics whose note may have to be removed
	loaded  bool             // the notes of earlier controllers have been read
	hasDir  bool             // their parent znode exists
}

// note has the deletions that are owed for one topic.
type note struct {
	czxid    int64 // of the topic znode
	id       kafka.TopicID
	zxid     int64 // a registration with a higher czxid came after the reassignments
	stored   bool  // its znode exists
	replicas map[kafka.PartitionReplica]leadership
}

// leadership is that of a partition at the time when a replica's deletion was noted.
type leadership struct {
	leader      kafka.BrokerID
	leaderEpoch int32 // a broker that has hosted the partition since then refuses the request
}

// Deletion is a replica that its broker is to delete.
type Deletion struct {
	kafka.PartitionReplica
	LeaderEpoch int32 // for the StopReplica
}

// newOwed returns Owed without any deletion.
func newOwed(cfg owedConfig) *Owed {
	return &Owed{cfg: cfg, notes: map[string]*note{}, emptied: map[string]bool{}}
}

// Add notes replicas that topic znodes are about to drop, and returns the writes that must precede that. If the
// controller dies in between, the next one finds the replicas assigned and drops the note. Call Load first.
func (o *Owed) Add(deletions []Deletion) NotePlan {
	renewed := map[string]*note{}
	for _, d := range deletions {
		if renewed[d.Topic] == nil {
			renewed[d.Topic] = o.renew(d.Topic)
		}
		leader := o.cfg.State.Partition(d.TopicPartition).Leader
		renewed[d.Topic].replicas[d.PartitionReplica] = leadership{leader, d.LeaderEpoch}
	}
	return o.plan(slices.Sorted(maps.Keys(renewed)))
}

// renew returns a note for the present registrations and leaders. It takes over the topic's earlier deletions only if
// a successor may still repeat them.
func (o *Owed) renew(topic string) *note {
	state := o.cfg.State
	t := state.Topic(topic)
	n := &note{czxid: t.Czxid, id: t.ID, replicas: map[kafka.PartitionReplica]leadership{}}
	for _, b := range state.Brokers() {
		n.zxid = max(n.zxid, b.Epoch)
	}
	if old := o.notes[topic]; old != nil {
		n.stored = old.stored
		for r, then := range old.replicas {
			if o.whyKeep(old, r) == "" {
				n.replicas[r] = leadership{state.Partition(r.TopicPartition).Leader, then.leaderEpoch}
			}
		}
	}
	o.notes[topic] = n
	return n
}

// The reasons to keep a replica whose broker has lost its registration.
const (
	brokerWasDown = "the broker has been down"
	brokerIsDown  = "the broker is not registered; if it has never run, it has no replica and there is nothing to do"
)

// whyKeep returns what speaks against a noted deletion, or "". The remaining replicas had the records when it was
// noted. They still have them if none of their brokers has been down, and the leader is the same.
func (o *Owed) whyKeep(n *note, r kafka.PartitionReplica) string {
	p, then := o.cfg.State.Partition(r.TopicPartition), n.replicas[r]
	wasDown := func(id kafka.BrokerID) bool { return !o.registeredBy(id, n.zxid) }
	switch {
	case wasDown(r.Broker):
		return brokerWasDown
	case p == nil || !p.HasLeadership || p.LeaderEpoch < then.leaderEpoch:
		return "the partition's state is missing, or older than the note"
	case o.cfg.State.Queued(r.Topic):
		return "" // nobody needs the records
	case slices.ContainsFunc(p.Assignment.Replicas, wasDown):
		return "another broker of the partition has been down since"
	case p.Leader == kafka.NoLeader, p.Leader != then.leader && p.LeaderEpoch != then.leaderEpoch:
		return "the partition's leader has changed since"
	}
	return ""
}

// registeredBy reports whether a broker is registered, and has been ever since a zxid.
func (o *Owed) registeredBy(id kafka.BrokerID, zxid int64) bool {
	b, ok := o.cfg.State.Broker(id)
	return ok && b.Epoch <= zxid
}

// WorthNoting reports whether a successor could repeat a deletion. brokerEpoch is as for MayDelete.
func (o *Owed) WorthNoting(d Deletion, brokerEpoch int64) bool {
	return d.LeaderEpoch >= 0 && o.registeredBy(d.Broker, brokerEpoch)
}

// MayDelete reports whether to send the deletion of a replica that the topic znode has just dropped, and gives it up
// otherwise. brokerEpoch is the broker's when the replica left the ISR, or 0 if the broker was down.
func (o *Owed) MayDelete(r kafka.PartitionReplica, brokerEpoch int64) bool {
	p := o.cfg.State.Partition(r.TopicPartition)
	switch {
	case p == nil || slices.Contains(p.Assignment.Replicas, r.Broker):
		o.Forget(r)
	case o.registeredBy(r.Broker, brokerEpoch):
		return true
	case brokerEpoch == 0 && !o.cfg.State.Registered(r.Broker):
		o.giveUp(r, brokerIsDown)
	default:
		o.giveUp(r, brokerWasDown)
	}
	return false
}

// Confirm takes a broker's answer to a StopReplica.
func (o *Owed) Confirm(e events.StopReplicaResponse) {
	refused := map[kafka.ErrorCode][]kafka.TopicPartition{}
	for _, s := range e.Request.Partitions {
		r, n := kafka.PartitionReplica{TopicPartition: s.TopicPartition, Broker: e.Broker}, o.notes[s.Topic]
		if !s.Delete || n == nil {
			continue
		}
		if then, ok := n.replicas[r]; !ok || then.leaderEpoch != s.LeaderEpoch {
			continue // a late answer about a replica that was added and removed again since
		}
		code, answered := e.Errors[s.TopicPartition]
		if code != kafka.NoError {
			refused[code] = append(refused[code], s.TopicPartition)
		}
		if e.Error == kafka.NoError && answered { // otherwise the broker may know of a successor, which needs the note
			o.Forget(r)
		}
	}
	for _, code := range slices.Sorted(maps.Keys(refused)) {
		partitions := humanize.List(refused[code])
		line := problem.Warning("broker did not delete replicas that a reassignment has removed",
			logrus.Fields{"broker": e.Broker, "error": code.String(), "partitions": partitions})
		o.cfg.Problems.Report(line, problem.Problem{Subject: "deletion of the old replicas of " + partitions, Outcome: problem.Refused,
			Reason: fmt.Sprintf("broker %d answers %s", e.Broker, code), Remedy: strayRemedy, Brokers: []kafka.BrokerID{e.Broker}})
	}
}

// Forget drops the deletion of a replica.
func (o *Owed) Forget(r kafka.PartitionReplica) {
	if n := o.notes[r.Topic]; n != nil {
		delete(n.replicas, r)
		o.emptied[r.Topic] = true
	}
}

// ForgetTopic drops the deletions of a topic that is gone.
func (o *Owed) ForgetTopic(topic string) {
	if n := o.notes[topic]; n != nil {
		clear(n.replicas)
		o.emptied[topic] = true
	}
}

// BrokerGone gives up the deletions that a broker had not answered when its registration ended.
func (o *Owed) BrokerGone(id kafka.BrokerID) {
	for _, r := range o.unanswered() {
		if r.Broker == id {
			o.giveUp(r, brokerWasDown)
		}
	}
}

const strayRemedy = "zkcontroller doctor --probe lists such a replica as stray-replica, and says whether it can be spared"

// giveUp leaves a removed replica on its broker.
func (o *Owed) giveUp(r kafka.PartitionReplica, why string) {
	o.Forget(r)
	fields := problem.Fields(r.TopicPartition)
	fields["broker"] = r.Broker
	remedy := strayRemedy
	if why == brokerWasDown || why == brokerIsDown {
		// No request demotes such a leader. A LeaderAndIsr would, but on a replaced disk it would create an empty folder,
		// which breaks a later topic of that name.
		remedy = fmt.Sprintf("if broker %d led the partition when it lost its ZooKeeper session, and has kept running, restart it now: "+
			"it still acknowledges records with acks=1, and those are being lost; %s", r.Broker, strayRemedy)
	}
	o.cfg.Problems.Report(problem.Warning("broker may keep a replica that a reassignment has removed", fields), problem.Problem{
		Subject: "reassignment of " + r.TopicPartition.String(), Outcome: problem.Accepted,
		Reason: fmt.Sprintf("broker %d may keep its old replica: %s", r.Broker, why), Remedy: remedy,
		Topic: r.Topic, Partitions: []int32{r.Partition}, Brokers: []kafka.BrokerID{r.Broker},
	})
}

// unanswered returns the deletions that were sent and not answered, sorted.
func (o *Owed) unanswered() (rs []kafka.PartitionReplica) {
	for _, n := range o.notes {
		for r := range n.replicas {
			if !o.cfg.Leaving(r) {
				rs = append(rs, r)
			}
		}
	}
	slices.SortFunc(rs, kafka.PartitionReplica.Compare)
	return rs
}

// WarnOfUnanswered says at the end of a term which deletions are left to a successor that may not know of them.
func (o *Owed) WarnOfUnanswered() {
	if rs := o.unanswered(); len(rs) > 0 {
		replicas := humanize.List(rs)
		line := problem.Warning("brokers have not confirmed the deletion of replicas that a reassignment has removed", logrus.Fields{"replicas": replicas})
		o.cfg.Problems.Report(line, problem.Problem{Subject: "deletion of the old replicas " + replicas, Outcome: problem.Waits,
			Reason: "the controller resigns before their brokers have confirmed it",
			Remedy: "zkcontroller repeats the request if it leads next, and Kafka's controller does not; " + strayRemedy})
	}
}
