package doctor

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// stranded reports whether a partition has no leader and no controller can give it one.
func (f *facts) stranded(p partition) bool {
	return f.leaderless(p) && p.validReplicas() && !f.overdue(p)
}

func (f *facts) neverLed(p partition) bool { return f.hasBrokers && !p.hasState() && f.stranded(p) }

func findOffline(l *look) {
	offline := l.partitions(partition.String, func(p partition) bool { return p.hasState() && l.stranded(p) })
	if offline != nil && l.liveBrokers() == 0 {
		d := l.addAll(names(offline), "no leader; the last in-sync replicas were on %s", brokerNames(slicesx.SortedSet(slices.Concat(slicesx.Map(offline, partition.isr)...))))
		d.example(offline[0]).remedy("", "start those that are down").BecauseOf = "brokers"
		return
	}
	hasLiveReplica := func(p partition) bool { _, ok := l.successor(p, statemachine.OfflineUncleanElection, true); return ok }
	awaited := func(p partition) ids { return slicesx.SortedSet(kafka.Without(p.isr(), p.strangers())) }
	for _, ps := range groups(offline, func(p partition) string { return fmt.Sprint(slicesx.SortedSet(p.isr()), awaited(p), hasLiveReplica(p)) }) {
		isr := awaited(ps[0])
		d := l.addAll(names(ps), "no leader, and no member of the ISR (%s) can lead", list(slicesx.SortedSet(ps[0].isr()))).example(ps[0]).becauseOf(isr)
		if len(isr) > 0 {
			d.remedy("broker "+strings.Join(slicesx.Map(isr, humanize.Number), " or ")+" can come back with its disks", "start it; nothing is lost")
		}
		if hasLiveReplica(ps[0]) {
			l.electUnclean(d, ps)
			continue
		}
		if slices.ContainsFunc(ps, func(p partition) bool { return len(p.Replicas) > len(isr) }) {
			d.remedy("only a replica outside the ISR can come back", "start it and run doctor again")
		}
		states := slicesx.Map(ps, func(p partition) string { return l.delete(p.statePath(), p.State.Stat) })
		d.remedy("all replicas are gone for good", "start empty on live brokers; ALL RECORDS of these partitions are lost, and offsets restart at 0",
			slices.Concat(l.assign(ps, l.freshReplicas), states, []string{l.newElection()})...)
	}
}

func (l *look) electUnclean(d draft, ps []partition) {
	do := "elect a replica that is out of sync; the records that it lacks are lost"
	command := l.viaBrokers("elect", "unclean", "--topic", ps[0].topic.Name, "--partition", humanize.Number(ps[0].id().Partition))
	if command == "" {
		do += "; run \"elect unclean\" from a host that reaches a broker"
	} else if len(ps) > 1 {
		command = piped(zkpaths.EncodePreferredElection(slicesx.Map(ps, partition.id)), l.viaBrokers("elect", "unclean", "--path-to-json-file", "-"))
	}
	d.remedy("the in-sync replicas are gone for good", do, command)
}

func (l *look) freshReplicas(p partition) ids { return l.topUp(p.id(), nil, max(1, len(p.Target()))) }

func findNoLeaderYet(l *look) {
	for _, ps := range groups(l.partitions(partition.String, l.neverLed), func(p partition) string { return list(slicesx.SortedSet(p.Replicas)) }) {
		replicas := slicesx.SortedSet(ps[0].Replicas)
		d := l.addAll(names(ps), "there has never been a leader, because no replica (%s) is live", list(replicas)).example(ps[0]).becauseOf(replicas)
		d.remedy("broker "+strings.Join(slicesx.Map(replicas, humanize.Number), " or ")+" exists", "start it")
		if l.liveBrokers() > 0 {
			d.remedy("the assignment is wrong", "assign live brokers and elect a new controller", append(l.assign(ps, l.freshReplicas), l.newElection())...)
		}
	}
}

func findUnderMinISR(l *look) {
	for _, ps := range byTopic(l.partitions(partition.String, func(p partition) bool { return len(p.isr()) < l.minISR(p) && len(l.lagging(p)) > 0 })) {
		missing := slicesx.SortedSet(slices.Concat(slicesx.Map(ps, l.lagging)...))
		l.addAll(names(ps), "the ISR is smaller than min.insync.replicas=%d, so writes with acks=all are refused", l.minISR(ps[0])).example(ps[0]).becauseOf(missing).
			remedy("", "get "+brokerNames(missing)+" back in sync").
			remedy("writes cannot wait", "lower min.insync.replicas with kafka-configs.sh; one more failure can then lose acknowledged records")
	}
}

func findISROutsideAssignment(l *look) {
	all := l.partitions(partition.statePath, func(p partition) bool { return p.strangers() != nil && p.duplicates() == nil })
	working := func(p partition) bool { return !l.leaderless(p) && p.validReplicas() }
	for _, ps := range groups(all, working) {
		strangers := slicesx.SortedSet(slices.Concat(slicesx.Map(ps, partition.strangers)...))
		d := l.addAll(slicesx.Map(ps, partition.statePath), "the ISR has %s, but the replica list does not", brokerNames(strangers)).example(ps[0])
		if working(ps[0]) {
			d.remedy("a move has just ended", "wait; the leader corrects the ISR at its next change")
		}
		commands := l.assign(ps, func(p partition) ids { return slices.Concat(p.Replicas, slicesx.SortedSet(p.strangers())) })
		d.remedy("the replica list was overwritten by mistake", "add the members of the ISR to it and elect a new controller", append(commands, l.newElection())...)
	}
}

func findLeaderOutsideISR(l *look) {
	for _, p := range l.partitions(partition.statePath, func(p partition) bool { return p.leaderOutsideISR() && !l.leaderless(p) }) {
		// A new controller alone would keep a leader that is live.
		state, do := p.State.Payload, ""
		state.LeaderEpoch++
		if _, ok := l.successor(p, statemachine.OfflineElection, false); ok || !l.hasBrokers {
			state.Leader, do = kafka.NoLeader, "have a new controller elect a leader from the ISR; records that only "+humanize.Broker(p.Leader())+" has are lost"
		} else {
			state.ISR, do = ids{p.Leader()}, "no member of the ISR can lead, so make the leader its only member; the records that it lacks are lost"
		}
		l.add(p.statePath(), "the leader %d is not in the ISR (%s)", p.Leader(), list(p.isr())).example(p).
			remedy("", do, l.set(p.statePath(), p.State.Stat, zkpaths.EncodePartitionState(state)), l.newElection())
	}
}

func findLeaderRecovering(l *look) {
	all := l.partitions(partition.String, func(p partition) bool { return p.State.Payload.Recovery == kafka.Recovering && !l.leaderless(p) })
	for _, ps := range groups(all, partition.Leader) {
		l.addAll(names(ps), "broker %d became leader in an unclean election%s; records may be lost", ps[0].Leader(), l.age(ps[0].State.Stat)).example(ps[0]).
			remedy("", "the leader clears the mark at its next ISR change; see what is known about the election", l.command("timeline", "explain", ps[0].String()))
	}
}
