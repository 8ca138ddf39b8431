package readiness

import (
	"fmt"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// idsLost reports whether some topics have an id and others do not.
func (f *facts) idsLost() bool {
	return slices.ContainsFunc(f.topics, func(t *zkmeta.Topic) bool { return t.Payload.ID.IsZero() != f.topics[0].Payload.ID.IsZero() })
}

func findTopicWithoutID(l *look) {
	l.needs(zkpaths.BrokerTopics)
	const assign = "run all brokers with inter.broker.protocol.version 2.8 or later; the next controller then assigns ids"
	lost := l.idsLost()
	var all []string
	for _, t := range l.topics {
		switch path := zkpaths.TopicPath(t.Name); {
		case !t.Payload.ID.IsZero() || !l.lasts(path):
		case lost:
			id := shell("sed", "-n", "s/^topic_id: //p", "./"+t.Name+"-0/partition.metadata")
			l.addNode(path, t.Stat, "no topic_id", neverBegins).
				repair("its replicas have a file partition.metadata", "restore that id before any election: run this in a log directory that has "+t.Name+"-0",
					"id=$("+id+") && "+l.print(path)+` | sed '1s/{/{"topic_id":"'$id'",/' | `+l.set(path, t.Stat, "-")).
				repair("they have none", assign, l.newElection())
		default:
			all = append(all, path)
		}
	}
	l.addAll(all, "no topic has a topic_id; "+neverBegins).
		advise("replicas have a file partition.metadata", `the ids were lost: before any election, restore them from there with "zk set", or with "doctor --baseline"`).
		repair("they have none", assign, l.newElection())
}

func findTopicUnreadable(l *look) {
	l.needs(zkpaths.BrokerTopics)
	for _, t := range l.c.Topics {
		if path := zkpaths.TopicPath(t.Name); t.Status == zkmeta.Unusable && !t.Deleting && l.garbled(path) {
			l.addNode(path, t.Stat, unusable(t.Size), neverBegins).adopt(path, payloadFindings...)
		}
	}
}

func findMissingBroker(l *look) {
	l.needs(zkpaths.BrokerTopics, zkpaths.BrokerIDs)
	if l.copied() || slices.Contains(l.unreadable, zkpaths.BrokerIDs) { // KRaft brokers have no znode
		return
	}
	replicas, example := map[kafka.BrokerID][]string{}, map[kafka.BrokerID]*zkmeta.Topic{}
	for _, t := range l.topics {
		for _, p := range t.Partitions {
			for _, id := range p.Replicas {
				if l.c.Broker(id) == nil {
					replicas[id], example[id] = append(replicas[id], partitionID(t, p).String()), t
				}
			}
		}
	}
	for _, id := range slices.Sorted(maps.Keys(replicas)) {
		if about := fmt.Sprint("broker ", id); l.lasts(about) {
			dir := fmt.Sprintf("plan-without-%d-%x", id, l.c.Zxid)
			l.add(about, "it is not registered but has replicas of %s; the KRaft controller waits for it forever", humanize.List(replicas[id])).
				evidence(zkpaths.TopicPath(example[id].Name), example[id].Stat, "a replica on broker %d", id).
				advise("it can come back", "start it").
				repair("it is gone for good, and enough brokers are left", "move its replicas to them",
					l.command("reassign", "generate", "--all-topics", "--decommission", fmt.Sprint(id), "--out-dir", dir),
					l.command("reassign", "execute", dir, "--wait"))
		}
	}
}

func findDuplicateTopicID(l *look) {
	l.needs(zkpaths.BrokerTopics)
	paths := map[kafka.TopicID][]string{}
	for _, t := range l.topics {
		paths[t.Payload.ID] = append(paths[t.Payload.ID], zkpaths.TopicPath(t.Name))
	}
	for _, t := range l.topics {
		if id, same := t.Payload.ID, paths[t.Payload.ID]; !id.IsZero() && len(same) > 1 && same[0] == zkpaths.TopicPath(t.Name) {
			l.addAll(same, "they have the same topic id %s; either one of them is lost, or %s, even if one is deleted then", id, stuckInSync).
				evidence(same[0], t.Stat, "topic_id %s", id).adopt(same[0], l.rule.name)
		}
	}
}

// partitions returns the names of a topic's partitions that match.
func partitions(t *zkmeta.Topic, match func(zkmeta.Partition) bool) (names []string) {
	for _, p := range t.Partitions {
		if match(p) {
			names = append(names, partitionID(t, p).String())
		}
	}
	return names
}

func findEmptyReplicas(l *look) {
	l.needs(zkpaths.BrokerTopics)
	for _, t := range l.topics {
		if names := partitions(t, func(p zkmeta.Partition) bool { return len(p.Replicas) == 0 }); names != nil {
			l.addAll(names, "the replica list is empty; "+diesInCopy).
				evidence(zkpaths.TopicPath(t.Name), t.Stat, "no replicas for %s", names[0]).adopt(names[0], l.rule.name)
		}
	}
}

func findStateMadeUp(l *look) {
	l.needs(zkpaths.BrokerTopics)
	const (
		madeUp  = "KRaft would make the first replica the leader and call all replicas in sync, which can lose records"
		restore = "write the state with %q: take leader, ISR and leader epoch from the leader's state-change.log"
		empty   = "it has no records that you need"
	)
	var missing []string
	for _, t := range l.topics {
		for _, p := range t.Partitions {
			if p.State.Status == zkmeta.Present || len(p.Replicas) == 0 {
				continue
			}
			tp := partitionID(t, p)
			if path := zkpaths.PartitionStatePath(tp); l.garbled(path) {
				l.replaces(path, payloadFindings...)
				d := l.add(tp.String(), "its state znode has %s; unless it dies during the copy, %s", unusable(p.State.Size), madeUp).
					evidence(path, p.State.Stat, "%s", unusable(p.State.Size)).advise("it has records", fmt.Sprintf(restore, "zk set"))
				if epoch := l.c.ControllerEpoch; epoch.Status == zkmeta.Present {
					// Deleting the znode would set the leader epoch and the version back, below those that the brokers know.
					state := zkpaths.EncodePartitionState(kafka.Leadership{ControllerEpoch: epoch.Payload,
						LeaderAndISR: kafka.LeaderAndISR{Leader: kafka.NoLeader, LeaderEpoch: doctor.LeaderEpochMargin(l.c), ISR: p.Replicas}})
					d.repair(empty, "let a new ZooKeeper controller choose a leader", l.set(path, p.State.Stat, string(state)), l.newElection())
				}
			} else if p.State.Status == zkmeta.Missing && l.lasts(tp.String()) {
				l.replaces(tp.String(), "election-overdue") // a ZooKeeper controller would make up the same state
				missing = append(missing, tp.String())
			}
		}
	}
	l.addAll(missing, "there is no state znode; "+madeUp).advise("it has records", fmt.Sprintf(restore, "zk create")).
		repair(empty, "start a replica, and let a new ZooKeeper controller choose a leader", l.newElection())
}

func findDeletionPending(l *look) {
	l.needs(zkpaths.DeleteTopics)
	var paths []string
	for _, name := range l.c.Children[zkpaths.DeleteTopics] {
		if path := zkpaths.DeleteTopicPath(name); l.lasts(path) {
			paths = append(paths, path)
		}
	}
	l.addAll(paths, "the topic is not copied and its znodes are deleted; brokers rename its logs to *-stray and never free the space").
		advise("", "wait until the deletion is done").repair("it does not end", "ask what it waits for", l.command("doctor"))
}

func findReassignment(l *look) {
	l.needs(zkpaths.BrokerTopics)
	var names []string
	for _, t := range l.topics {
		names = append(names, partitions(t, func(p zkmeta.Partition) bool { return p.Reassigning() && l.lasts(partitionID(t, p).String()) })...)
	}
	l.addAll(names, "a reassignment is in progress; KRaft continues it, but reassignments during a migration have had bugs (KAFKA-16120)").
		advise("", `wait until the reassignment is complete, or stop it with "reassign cancel"`)
}
