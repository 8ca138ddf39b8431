package doctor

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/reassign"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// awaitedBrokers returns the brokers that a move needs and that are not registered.
func (f *facts) awaitedBrokers(p partition) ids {
	if p.Reassigning() {
		return slicesx.SortedSet(slicesx.Filter(p.Target(), f.absent))
	}
	return slicesx.SortedSet(slicesx.Filter(f.requested[p.id()], f.absent))
}

func findStuckReassignment(l *look) {
	inRequest := func(p partition) bool { return l.requested[p.id()] != nil }
	about := func(p partition) string {
		if inRequest(p) {
			return zkpaths.ReassignPartitions
		}
		return p.String()
	}
	stuck := l.partitions(about, func(p partition) bool { return (p.Reassigning() || inRequest(p)) && len(l.awaitedBrokers(p)) > 0 })
	for _, ps := range groups(stuck, func(p partition) string { return fmt.Sprint(l.awaitedBrokers(p), inRequest(p), p.Reassigning()) }) {
		awaited := l.awaitedBrokers(ps[0])
		d := l.addAll(slicesx.Map(ps, about), "the move of %s waits for %s (not registered)", report.Names(names(ps)), brokerNames(awaited))
		d.example(ps[0]).becauseOf(awaited).remedy(brokerNames(awaited)+" can be started", "do so; the move then continues")
		if ps[0].Reassigning() {
			args := []string{"reassign", "cancel", planFlag, "-"}
			d.remedy("not", "cancel the move; what it has copied is discarded", piped(currentPlan(ps), cmp.Or(l.viaBrokers(args...), l.command(args...))))
		} else {
			d.remedy("not", "take it out of the request and elect a new controller", l.withdraw(slicesx.Map(ps, partition.id))...)
		}
	}
}

// withdraw returns the commands that rewrite the request without some partitions.
// A controller reads the request only when it is created and at a failover.
func (l *look) withdraw(tps []kafka.TopicPartition) []string {
	node, drop := l.c.Reassignments, map[kafka.TopicPartition]bool{}
	for _, tp := range tps {
		drop[tp] = true
	}
	rest := slicesx.Filter(node.Payload, func(m zkpaths.Reassignment) bool { return !drop[m.Partition] })
	if rest == nil {
		return []string{l.delete(zkpaths.ReassignPartitions, node.Stat), l.newElection()}
	}
	return []string{l.set(zkpaths.ReassignPartitions, node.Stat, zkpaths.EncodeReassignments(rest)), l.newElection()}
}

// entryState says what has become of an entry of /admin/reassign_partitions.
type entryState int

const (
	entryOther entryState = iota // in progress, stuck or unreadable
	entryUnknown
	entryDone
	entryIgnored
)

func (f *facts) stateOf(m zkpaths.Reassignment) entryState {
	p := partition{f.c.Topic(m.Partition.Topic), f.c.Partition(m.Partition)}
	switch {
	case !f.hasTopics, p.topic != nil && (p.topic.Status != zkmeta.Present || p.topic.Deleting):
		return entryOther
	case p.Partition == nil:
		return entryUnknown
	case !p.Reassigning() && slices.Equal(p.Replicas, m.Replicas) && reassign.Complete(p.ReplicaAssignment, p.isr()):
		return entryDone
	case slices.Equal(p.Target(), m.Replicas), f.movingByOldRules(p), !p.Reassigning() && len(f.awaitedBrokers(p)) > 0:
		return entryOther
	}
	return entryIgnored
}

// entries returns the requested partitions in a state, and their names as text.
func (l *look) entries(state entryState) (tps []kafka.TopicPartition, text string) {
	for _, m := range l.c.Reassignments.Payload {
		if l.stateOf(m) == state && l.holds(zkpaths.ReassignPartitions, l.c.Reassignments.Stat.Mzxid, m.Partition.Topic) {
			tps = append(tps, m.Partition)
		}
	}
	return tps, report.Names(slicesx.Map(tps, kafka.TopicPartition.String))
}

func findRequestIgnored(l *look) {
	const path = zkpaths.ReassignPartitions
	node := l.c.Reassignments
	if node.Status == zkmeta.Present && len(node.Payload) == 0 && l.holds(path, node.Stat.Mzxid) {
		l.add(path, "the request names no partition%s and blocks the next one", l.age(node.Stat)).remedy("", "delete it and elect a new controller", l.withdraw(nil)...)
	}
	tps, text := l.entries(entryIgnored)
	if tps == nil {
		return
	}
	d := l.add(path, "the move of %s has not begun%s", text, l.age(node.Stat)).evidence(path, node.Stat, "%s", report.Counted(len(node.Payload), "partition"))
	invalid := slicesx.Filter(tps, func(tp kafka.TopicPartition) bool { return reassign.CheckTarget(l.requested[tp]) != nil })
	var bad *zkpaths.PayloadError
	switch _, err := zkpaths.DecodeReassignments(l.raw[path], true); {
	case invalid != nil:
		d.Says += fmt.Sprintf("; %s: %s", invalid[0], reassign.CheckTarget(l.requested[invalid[0]]).Reason)
		d.remedy("", "drop the invalid entries and elect a new controller", l.withdraw(invalid)...)
	case errors.As(err, &bad) && bad.Kind() == "unknown-field":
		d.Says += "; Kafka 2.4 and later reject the whole request: " + bad.Reason
		d.remedy("", "write it without unknown fields and elect a new controller", l.withdraw(nil)...)
	case l.noReads: // only the payload tells the two other reasons apart
		d.remedy("", "find out why", l.command("doctor"))
	default:
		d.Says += "; Kafka reads the node only when it is created and at a failover"
		l.wakeController(d)
	}
	d.remedy("the move is not wanted", "take it out of the request instead", l.withdraw(tps)...)
}

func findUnknownPartition(l *look) {
	if tps, text := l.entries(entryUnknown); tps != nil {
		l.wakeController(l.add(zkpaths.ReassignPartitions, "there is no partition %s; the request blocks the next one", text))
	}
}

func findNothingToDo(l *look) {
	if tps, text := l.entries(entryDone); tps != nil {
		l.wakeController(l.add(zkpaths.ReassignPartitions, "the replicas of %s are already as requested; the request blocks the next one", text))
	}
}

func findDeletionWaits(l *look) {
	var waiting []partition
	awaited := map[*zkmeta.Topic]ids{}
	for _, name := range l.c.Children[zkpaths.DeleteTopics] {
		if t := l.c.Topic(name); t != nil {
			for p := range partitionsOf(t) {
				if absent := slicesx.Filter(p.Replicas, l.absent); absent != nil && l.holdsAt(zkpaths.DeleteTopicPath(name)) {
					waiting, awaited[t] = append(waiting, p), slicesx.SortedSet(append(absent, awaited[t]...))
				}
			}
		}
	}
	for _, ps := range groups(waiting, func(p partition) string { return list(awaited[p.topic]) }) {
		brokers := awaited[ps[0].topic]
		d := l.addAll(slicesx.Map(slicesx.Map(ps, partition.topicName), zkpaths.DeleteTopicPath), "the deletion waits for %s (not registered)", brokerNames(brokers))
		d.example(ps[0]).becauseOf(brokers).remedy(brokerNames(brokers)+" can be started", "do so; the deletion then completes")
		if l.liveBrokers() > 0 {
			commands := l.assign(ps, func(p partition) ids { return l.topUp(p.id(), kafka.Without(p.Replicas, brokers), 1) })
			d.remedy("not", "drop those replicas from the assignment and elect a new controller; their files stay on disk", append(commands, l.newElection())...)
		}
	}
}

func findDeletionWithoutTopic(l *look) {
	if topics, paths := l.orphans(zkpaths.DeleteTopics); paths != nil {
		l.addAll(paths, "there is no topic %s; a new topic of that name could be deleted at once", report.Names(topics)).
			remedy("", "delete the marker", l.deleteAll(paths)...)
	}
}

// throttlesIn returns the replication throttles of a configuration.
func throttlesIn(config map[string]string) (found []string) {
	for key, value := range config {
		switch strings.TrimPrefix(strings.TrimPrefix(key, "leader."), "follower.") {
		case "replication.throttled.rate":
			found = append(found, key+"="+value)
		case "replication.throttled.replicas":
			if value != "" {
				found = append(found, key)
			}
		}
	}
	return found
}

func findThrottleLeftOver(l *look) {
	if !l.whole || l.c.Reassignments.Status != zkmeta.Missing || slices.ContainsFunc(l.notable, l.moving) {
		return
	}
	var paths, settings []string
	for name, config := range l.c.BrokerConfigs {
		// No reassignment tool writes the default of all brokers.
		id, ok := zkpaths.ParseBrokerID(name)
		if found := throttlesIn(config.Payload); ok && found != nil && l.holdsAt(zkpaths.BrokerConfigPath(id)) {
			paths, settings = append(paths, zkpaths.BrokerConfigPath(id)), append(settings, found...)
		}
	}
	// "reassign verify" clears the topics of its plan, which must name a partition.
	var plan, fallback []partition
	for _, t := range l.topics {
		found := throttlesIn(t.Config.Payload)
		usable := len(t.Partitions) > 0 && reassign.CheckTarget(t.Partitions[0].Replicas) == nil && kafka.ValidTopicName(t.Name) == ""
		if found != nil && l.holdsAt(zkpaths.TopicConfigPath(t.Name)) {
			paths, settings = append(paths, zkpaths.TopicConfigPath(t.Name)), append(settings, found...)
			if usable {
				plan = append(plan, partition{t, &t.Partitions[0]})
			}
		} else if found == nil && usable && fallback == nil {
			fallback = []partition{{t, &t.Partitions[0]}}
		}
	}
	if paths == nil {
		return
	}
	for _, t := range l.topics { // tools set throttles just before a move, which may be of any topic
		l.suspects[t.Name] = true
	}
	d := l.addAll(paths, "nothing moves, but replication is throttled, which slows a broker that catches up: %s", report.Names(slicesx.SortedSet(settings)))
	if plan == nil {
		plan = fallback
	}
	if plan == nil {
		d.remedy("that is not intended", "remove the settings with kafka-configs.sh")
		return
	}
	d.remedy("that is not intended", "remove the throttles, including those of all brokers", piped(currentPlan(plan), l.command("reassign", "verify", planFlag, "-")))
}
