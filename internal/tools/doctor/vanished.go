package doctor

import (
	"context"
	"path"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// A running broker ignores a state whose leader epoch or znode version is below one
// that it has seen, so a restored state goes this far beyond the snapshot's.
const (
	leaderEpochMargin = 1_000_000
	versionMargin     = 1000
)

// LeaderEpochMargin returns how far a remedy raises a leader epoch whose latest value is unknown.
// Such a remedy ends with an election, so a second one goes further than the first.
func LeaderEpochMargin(cluster *zkmeta.Cluster) int32 {
	return leaderEpochMargin + 1000*min(cluster.ControllerEpoch.Payload, 1_000_000)
}

// readVanished finds the topics whose znodes are gone although nobody asked for a deletion. A controller
// removes a topic's configuration before the marker, so the sign is a configuration without either.
func (c *check) readVanished(ctx context.Context) {
	if !c.hasTopics || c.mayBeKRaft() || c.cluster.Problem(zkpaths.DeleteTopics) != nil {
		return
	}
	left := slicesx.Filter(c.cluster.Children[zkpaths.ConfigTopics], func(name string) bool {
		return c.cluster.Topic(name) == nil && !slices.Contains(c.cluster.Children[zkpaths.DeleteTopics], name) &&
			(c.inSnapshot(name) != nil || c.answers.Topic(name) != nil)
	})
	for i, n := range c.read(ctx, c.src, zkpaths.Exists, slicesx.Map(left, zkpaths.TopicConfigPath)...) {
		sameTopic := c.answers.Topic(left[i]) != nil || !createdAgain(c.inSnapshot(left[i]).Config.Stat, n.Stat)
		if n.Code != zkpaths.NoNode && sameTopic {
			c.vanished = append(c.vanished, left[i])
		}
	}
}

// createdAgain reports whether a znode is known not to be the one of an earlier read.
func createdAgain(was, is zkpaths.Stat) bool {
	return was.Czxid != 0 && is.Czxid != 0 && was.Czxid != is.Czxid
}

// inSnapshot returns a topic that Options.Since has in working order, or nil.
func (c *check) inSnapshot(name string) *zkmeta.Topic {
	if c.Since == nil || c.otherCluster(c.cluster) {
		return nil
	}
	if t := c.Since.Topic(name); t != nil && t.Status == zkmeta.Present && !t.Deleting {
		return t
	}
	return nil
}

func findTopicVanished(c *check) {
	for _, name := range c.vanished {
		if !c.holdsAt(zkpaths.TopicPath(name)) {
			continue
		}
		d := c.add(zkpaths.TopicPath(name), "topic %s vanished without a deletion. Its records are still on the brokers, but no leader is elected, and a broker that restarts "+
			"forgets the topic. Until it is restored, restart no broker, do not create it, and keep %s. With a snapshot of any age, use \"recover topic\"", name, zkpaths.TopicConfigPath(name))
		const effect = "; each leader stays and is alone in its ISR until the others catch up"
		served := c.answers.Topic(name)
		switch t, verify := c.stillAsInSnapshot(name); {
		case served != nil && c.canRestore(*served) && c.leadersHaveReplicas(*served):
			d.remedy("", "restore it as the brokers have it"+effect, c.restore(*served)...)
		case served == nil && verify.line != "" && c.canRestore(t):
			d.remedy("no log directory has failed, and no partition was added since the snapshot",
				"restore it from the snapshot; STOP if the first command fails, because replicas may then have moved"+effect, append([]action{verify}, c.restore(t)...)...)
		default:
			c.adviseWithoutLeaders(d)
			continue
		}
		d.remedy("a broker stays out of the ISRs afterwards", "restart it; it has seen a higher version of the state", restart(c.eligible.BrokerIDs()...)...)
	}
}

func (c *check) adviseWithoutLeaders(d draft) {
	if c.cluster.ControllerEpoch.Status != zkmeta.Present {
		d.remedy("", "see to "+zkpaths.ControllerEpoch+" first").thenRerun()
		return
	}
	if c.answers == nil {
		d.remedy("", "get the commands from doctor on the live cluster; leaders may have changed since the snapshot, and a wrong one would erase newer records")
		return
	}
	d.remedy("", `no running leader is known for some partition. Copy the topic's folders, and compare them with kafka-dump-log.sh: `+
		"the replica with the highest epoch and offset must become the leader, alone in the ISR, or it is truncated")
}

// stillAsInSnapshot returns a topic of the snapshot, and a command that fails unless the brokers have the same
// replica lists. There is no command if a leader may have changed although they do. A preferred leader
// keeps its role for as long as it keeps its registration.
func (c *check) stillAsInSnapshot(name string) (t brokermeta.Topic, verify action) {
	old := c.inSnapshot(name)
	if old == nil {
		return t, verify
	}
	t = brokermeta.Topic{Name: name, ID: old.Payload.ID}
	for p := range partitionsOf(old) {
		was, is := c.Since.Broker(p.Leader()), c.cluster.Broker(p.Leader())
		if !p.consistent() || p.Reassigning() || p.Leader() != p.Replicas[0] || was == nil || is == nil || was.Stat.Czxid == 0 || was.Stat.Czxid != is.Stat.Czxid {
			return t, verify
		}
		t.Partitions = append(t.Partitions, brokermeta.Partition{Partition: p.id().Partition, Leader: p.Leader(), Replicas: p.Replicas})
	}
	return t, piped(currentPlan(slices.Collect(partitionsOf(old))), c.viaBrokers("reassign", "verify", "-", "--preserve-throttles"))
}

// canRestore reports whether all leaders of a topic run, and whether the epoch and its id, if it has one, are known.
func (c *check) canRestore(t brokermeta.Topic) bool {
	if len(t.Partitions) == 0 || c.cluster.ControllerEpoch.Status != zkmeta.Present || t.ID.IsZero() && (!c.whole || c.usesTopicIDs()) {
		return false
	}
	return !slices.ContainsFunc(t.Partitions, func(p brokermeta.Partition) bool {
		return !c.eligible.Registered(p.Leader) || !slices.Contains(p.Replicas, p.Leader)
	})
}

// leadersHaveReplicas reports whether each leader is known to have its log. Without the znodes nobody is
// elected, so the brokers also name a leader that has since come back empty.
func (c *check) leadersHaveReplicas(t brokermeta.Topic) bool {
	onDisk := map[kafka.BrokerID]map[int32]bool{}
	for _, b := range c.asked() {
		onDisk[b.ID] = map[int32]bool{}
		for _, r := range b.Replicas() {
			if r.Topic == t.Name {
				onDisk[b.ID][r.Partition] = true
			}
		}
	}
	return !slices.ContainsFunc(t.Partitions, func(p brokermeta.Partition) bool { return !onDisk[p.Leader][p.Partition] })
}

// restore returns the commands that write a topic back. The assignment comes last: for a partition
// without a state, the controller would make up one in which a replica that lags may lead.
func (c *check) restore(t brokermeta.Topic) []action {
	payload := zkpaths.Topic{Version: 2, ID: t.ID}
	if !t.ID.IsZero() {
		payload.Version = 3
	}
	commands := []action{c.command("zk", "create", zkpaths.TopicPath(t.Name), string(zkpaths.EncodeTopic(payload))), c.command("zk", "create", zkpaths.PartitionsPath(t.Name))}
	margin := LeaderEpochMargin(c.cluster)
	for _, p := range t.Partitions {
		tp := kafka.TopicPartition{Topic: t.Name, Partition: p.Partition}
		var old zkmeta.Value[kafka.Leadership]
		if c.inSnapshot(t.Name) != nil && c.Since.Partition(tp) != nil {
			old = c.Since.Partition(tp).State
		}
		state := kafka.Leadership{ControllerEpoch: max(1, old.Payload.ControllerEpoch),
			LeaderAndISR: kafka.LeaderAndISR{Leader: p.Leader, LeaderEpoch: old.Payload.LeaderEpoch + margin, ISR: ids{p.Leader}}}
		at := zkpaths.PartitionStatePath(tp)
		commands = append(commands, c.command("zk", "create", path.Dir(at)),
			c.command("zk", "create", at, string(zkpaths.EncodePartitionState(state)), "--at-version", humanize.Number(old.Stat.Version+versionMargin)))
		payload.Partitions = append(payload.Partitions, zkpaths.PartitionAssignment{Partition: p.Partition, ReplicaAssignment: kafka.ReplicaAssignment{Replicas: p.Replicas}})
	}
	return append(commands, c.set(zkpaths.TopicPath(t.Name), zkpaths.Stat{}, zkpaths.EncodeTopic(payload)), c.newElection())
}
