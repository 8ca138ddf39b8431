package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/logmsg"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// Final checks that all partitions are online, no work is pending and no broker lists a deleted topic.
// Call it after all faults are removed and the world has settled. It returns the violations, or nil.
func (w *World) Final() []string {
	var bad []string
	c := w.Active()
	if c == nil {
		return []string{"no controller is active"}
	}
	for _, t := range c.ctrl.State().Topics() {
		for _, p := range t.Partitions() {
			l, ok := w.Leadership(p.TopicPartition)
			switch {
			case !ok:
				bad = append(bad, fmt.Sprintf("%s has no state", p.TopicPartition))
			case !w.up(l.Leader):
				bad = append(bad, fmt.Sprintf("%s is led by %d, which is not up", p.TopicPartition, l.Leader))
			case w.Brokers[l.Leader].Hosted[p.TopicPartition] == nil || w.Brokers[l.Leader].Hosted[p.TopicPartition].LeaderEpoch != l.LeaderEpoch:
				bad = append(bad, fmt.Sprintf("%s: leader %d does not know its epoch %d", p.TopicPartition, l.Leader, l.LeaderEpoch))
			}
		}
	}
	for _, p := range []string{zkpaths.ReassignPartitions, zkpaths.PreferredElection} {
		if w.exists(p) {
			bad = append(bad, p+" is still there")
		}
	}
	if names, _, _ := w.ZK.Tree.GetChildren(zkserver.Who{}, zkpaths.DeleteTopics); len(names) > 0 {
		bad = append(bad, "topics still wait for deletion: "+strings.Join(names, " "))
	}
	if m := c.ctrl.State().MovingPartitions(); len(m) > 0 {
		bad = append(bad, fmt.Sprintf("still moving: %v", m))
	}
	for _, id := range ids(w.Brokers) {
		if topics := w.deletedTopics(w.Brokers[id]); w.up(id) && len(topics) > 0 {
			bad = append(bad, fmt.Sprintf("broker %d still lists deleted topics: %s", id, strings.Join(topics, " ")))
		}
	}
	return bad
}

// deletedTopics returns the topics in a broker's metadata that have no znode. It leaves out the two cases in which a
// deletion does not wait for a broker: the broker was not registered, or did not answer in time.
func (w *World) deletedTopics(b *Broker) (topics []string) {
	for _, tp := range b.Knows() {
		topics = append(topics, tp.Topic)
	}
	return slices.DeleteFunc(slices.Compact(topics), func(topic string) bool {
		return w.exists(zkpaths.TopicPath(topic)) || b.absentFrom[topic] || w.gaveUpOn(b.ID, topic)
	})
}

// gaveUpOn reports whether a controller sent a topic's deletion to a broker, and warned that it went on without an answer.
func (w *World) gaveUpOn(id kafka.BrokerID, topic string) bool {
	sent := false
	for _, n := range w.Notes {
		switch n := n.(type) {
		case Sent:
			if r, ok := n.Request.(*control.UpdateMetadataRequest); ok && n.To == id && !sent {
				sent = slices.ContainsFunc(r.Partitions, func(p *control.PartitionState) bool {
					return p.Topic == topic && p.Leader == kafka.LeaderDuringDelete
				})
			}
		case Logged:
			if sent && n.Fields["broker"] == id && n.Fields["error"] == kafka.StaleBrokerEpoch.String() && n.Message == logmsg.BrokerRefused+"an UpdateMetadata" {
				return true // it has registered again, and the controller had not noticed yet
			}
			silent, _ := n.Fields["brokers"].([]kafka.BrokerID)
			if sent && n.Fields["topic"] == topic && slices.Contains(silent, id) && n.Message == logmsg.DeletionUnconfirmed {
				return true
			}
		}
	}
	return false
}

// noteAbsence records the brokers that are not registered while a topic is being deleted.
func (w *World) noteAbsence() {
	topics, _, _ := w.ZK.Tree.GetChildren(zkserver.Who{}, zkpaths.DeleteTopics)
	for id, b := range w.Brokers {
		for _, topic := range topics {
			b.absentFrom[topic] = b.absentFrom[topic] || !w.up(id)
		}
	}
}

// Leadership returns the contents of a state znode, or false if it is missing or malformed.
func (w *World) Leadership(tp kafka.TopicPartition) (kafka.Leadership, bool) {
	data, stat, code := w.ZK.Tree.GetData(zkserver.Who{}, zkpaths.PartitionStatePath(tp))
	if code != zkserver.OK {
		return kafka.Leadership{}, false
	}
	l, err := zkpaths.DecodePartitionState(tp, data, stat.Version)
	return l, err == nil
}

// CheckAtRest returns the inconsistencies of a settled cluster, or nil. Brokers may be down. It
// compares with ZooKeeper, not the controller's memory, so it also reports damaged or edited
// znodes.
func (w *World) CheckAtRest() []string {
	if w.Active() == nil {
		return []string{"no controller is active"}
	}
	assigned := w.assignments()
	var bad []string
	for _, tp := range slices.SortedFunc(maps.Keys(assigned), kafka.TopicPartition.Compare) {
		if !w.exists(zkpaths.DeleteTopicPath(tp.Topic)) {
			bad = append(bad, w.checkPartition(tp, assigned[tp])...)
		}
	}
	for _, id := range ids(w.Brokers) {
		if w.up(id) {
			bad = append(bad, w.checkBroker(w.Brokers[id], assigned)...)
		}
	}
	return bad
}

// checkPartition checks that there is a leader if one is eligible, and that live replicas follow
// it.
func (w *World) checkPartition(tp kafka.TopicPartition, a kafka.ReplicaAssignment) (bad []string) {
	replicas := a.Replicas
	l, hasState := w.Leadership(tp)
	if outside := kafka.Without(l.ISR, replicas); len(outside) > 0 {
		bad = append(bad, fmt.Sprintf("%s: ISR %v is not within the replicas %v", tp, l.ISR, replicas))
	}
	for _, id := range replicas {
		if !w.up(id) || w.Brokers[id].Offline[tp] {
			continue
		}
		switch h := w.Brokers[id].Hosted[tp]; {
		case !hasState || !w.up(l.Leader):
			// As in Kafka, starting a reassignment does not elect one of the new, empty replicas.
			if !hasState || slices.Contains(l.ISR, id) || w.uncleanAllowed(tp.Topic) && !w.adding(tp, a, id) {
				bad = append(bad, fmt.Sprintf("%s has no leader, though %d may lead (ISR %v)", tp, id, l.ISR))
			}
		case h == nil:
			bad = append(bad, fmt.Sprintf("broker %d does not host %s, whose replicas are %v", id, tp, replicas))
		case h.Leader != l.Leader || h.LeaderEpoch != l.LeaderEpoch:
			bad = append(bad, fmt.Sprintf("broker %d has leader %d in epoch %d for %s, ZooKeeper %d in %d", id, h.Leader, h.LeaderEpoch, tp, l.Leader, l.LeaderEpoch))
		}
	}
	return bad
}

// adding reports whether a reassignment adds a replica. Before 2.4 only the controller knows that.
func (w *World) adding(tp kafka.TopicPartition, a kafka.ReplicaAssignment, id kafka.BrokerID) bool {
	if p := w.Active().ctrl.State().Partition(tp); p != nil && w.Options.Version.Less(kafka.V2_4IV0) {
		a = p.Assignment
	}
	return slices.Contains(a.Adding, id)
}

// checkBroker looks for stray replicas, and compares the broker's list of brokers with
// the registrations.
func (w *World) checkBroker(b *Broker, assigned map[kafka.TopicPartition]kafka.ReplicaAssignment) (bad []string) {
	for _, tp := range slices.SortedFunc(maps.Keys(b.Hosted), kafka.TopicPartition.Compare) {
		if !slices.Contains(assigned[tp].Replicas, b.ID) && !w.check.mayStray(b, tp) {
			bad = append(bad, fmt.Sprintf("broker %d still hosts %s, whose replicas are %v", b.ID, tp, assigned[tp].Replicas))
		}
	}
	for _, id := range ids(w.Brokers) {
		r, err := zkpaths.DecodeBroker(id, w.data(zkpaths.BrokerPath(id)))
		if (err == nil || !w.up(id)) && !slices.Equal(b.Live[id].Endpoints, r.Endpoints) {
			bad = append(bad, fmt.Sprintf("broker %d has the endpoints %v for %d, which registered %v", b.ID, b.Live[id].Endpoints, id, r.Endpoints))
		}
	}
	return bad
}

// assignments returns the partitions of all readable topic znodes.
func (w *World) assignments() map[kafka.TopicPartition]kafka.ReplicaAssignment {
	out := map[kafka.TopicPartition]kafka.ReplicaAssignment{}
	names, _, _ := w.ZK.Tree.GetChildren(zkserver.Who{}, zkpaths.BrokerTopics)
	for _, name := range names {
		t, _ := zkpaths.DecodeTopic(name, w.data(zkpaths.TopicPath(name)))
		for _, p := range t.Partitions {
			out[kafka.TopicPartition{Topic: name, Partition: p.Partition}] = p.ReplicaAssignment
		}
	}
	return out
}

const (
	uncleanKey = "unclean.leader.election.enable"
	allBrokers = "brokers/" + zkpaths.DefaultEntity
)

// uncleanAllowed reports whether the configuration lets a replica outside the ISR lead.
func (w *World) uncleanAllowed(topic string) bool {
	holder, _ := zkpaths.DecodeController(w.data(zkpaths.Controller))
	for _, path := range []string{zkpaths.TopicConfigPath(topic), zkpaths.BrokerConfigPath(holder.Broker), zkpaths.EntityConfigPath(allBrokers)} {
		if config, _ := zkpaths.DecodeConfig(path, w.data(path)); config[uncleanKey] != "" {
			allowed, _ := kafka.ParseBool(config[uncleanKey])
			return allowed
		}
	}
	return w.Options.UncleanElection
}

func (w *World) up(id kafka.BrokerID) bool { return w.Brokers[id] != nil && w.Brokers[id].Session != 0 }

func (w *World) epochVersion() int32 {
	stat, _ := w.ZK.Tree.Exists(zkserver.Who{}, zkpaths.ControllerEpoch)
	return stat.Version
}

func (w *World) data(path string) []byte {
	data, _, _ := w.ZK.Tree.GetData(zkserver.Who{}, path)
	return data
}

func (w *World) exists(path string) bool {
	_, code := w.ZK.Tree.Exists(zkserver.Who{}, path)
	return code == zkserver.OK
}
