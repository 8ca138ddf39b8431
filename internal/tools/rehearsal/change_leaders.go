package rehearsal

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Elect holds leader elections for the given partitions, or for all if there are none.
// Unclean elections have no znode, so they ignore Options.ByZnode.
type Elect struct {
	Partitions []kafka.TopicPartition
	Unclean    bool
	First      bool // an unclean election takes the first live replica instead of comparing the logs
}

func (c Elect) rehearse(r *rehearsal) {
	var results []events.ElectionResult
	switch {
	case c.Unclean && !c.First:
		results = r.electLongest(c)
	case c.Unclean || !r.opts.ByZnode:
		results = r.electByRequest(c)
	default:
		results = r.electByZnode(c.Partitions)
	}
	if r.halted() {
		return
	}
	for _, res := range results {
		name, p := res.Partition.String(), r.partition(res.Partition)
		r.report.Predicted[name] = res.Error.String()
		switch {
		case res.Error == kafka.ElectionNotNeeded:
		case r.deleting(p.Topic):
			r.warn("queued-for-deletion", p.Topic, "the topic is marked for deletion, so no leader would be elected", "")
		case res.Error == kafka.PreferredLeaderNotAvailable:
			s := r.waitFor(res.Partition, []kafka.BrokerID{first(p.now.Replicas)})
			r.report.Stuck = append(r.report.Stuck, s)
			r.fail("preferred-not-available", name, "the preferred replica cannot lead: "+s.Why, "ask again when it is in sync")
		case res.Error == kafka.EligibleLeadersNotAvailable:
			s := r.waitFor(res.Partition, p.now.Replicas)
			r.report.Stuck = append(r.report.Stuck, s)
			r.fail("never-completes", name, "no replica can lead: "+s.Why, "start a broker that has the records; doctor names it")
		case r.answered(name, res.RowError) && p.unclean:
			r.warn("unclean-election", name, uncleanSays, "")
			r.compareLogs(p, c.First)
		}
	}
}

func (r *rehearsal) electByRequest(c Elect) (results []events.ElectionResult) {
	r.request("ElectLeaders", events.ElectLeaders{Partitions: c.Partitions, All: len(c.Partitions) == 0, Unclean: c.Unclean,
		Reply: func(_ kafka.ErrorCode, rows []events.ElectionResult) { results = rows }})
	return results
}

// electLongest puts the replica with the longest log first for the time of the election, as the live command does.
// It reads no records, so it leaves out each partition for which they could make the command choose another replica.
func (r *rehearsal) electLongest(c Elect) []events.ElectionResult {
	var reorder, restore []events.ReassignmentRow
	var leaderless, unknown, undecided, skipped []kafka.TopicPartition
	named := slicesx.Set(c.Partitions)
	r.state().EachPartition(func(known *statemachine.Partition) {
		tp := known.TopicPartition
		p := r.partition(tp)
		selected := len(named) == 0 || named[tp]
		if !p.wasLeaderless || !selected {
			return
		}
		leaderless = append(leaderless, tp)
		candidates := r.candidates(p)
		longest, ok := r.longest(tp, candidates)
		emptied := p.before.hasState && p.before.Emptied()
		// With an empty ISR, the first replica is often the empty one, and a shorter log can win by its leader epoch.
		if mayDiverge := len(r.answers.Lengths(tp, candidates).Written()) > 1; emptied && (!ok || mayDiverge) {
			undecided, skipped = append(undecided, tp), append(skipped, tp)
			return
		}
		if !ok {
			unknown = append(unknown, tp)
			return
		}
		if longest == first(candidates) {
			return
		}
		a := p.before.ReplicaAssignment
		if err := brokermeta.CheckPutFirst(longest, candidates, a, p.before.ISR, slicesx.Filter(a.Replicas, r.running)); err != nil {
			skipped = append(skipped, tp)
			r.fail("reassignment-in-progress", tp.String(), "elect unclean would refuse: "+err.Error(), "")
			return
		}
		reorder = append(reorder, events.ReassignmentRow{Partition: tp, Target: reassignment.PutFirst(a, longest)})
		restore = append(restore, events.ReassignmentRow{Partition: tp, Target: a.Target()})
	})
	for _, tp := range undecided {
		r.warn("unclean-election", tp.String(), "its ISR is empty, and the records decide which replica would lead, so the result leaves out its election",
			"elect unclean --dry-run names the leader, and the replicas that would lose records")
	}
	if unknown != nil {
		r.notChecked("which replica of "+humanize.List(unknown)+" has the longest log; the result assumes the first live one", "elect unclean --dry-run compares the logs")
	}
	if skipped != nil { // the command goes on with the others
		if len(named) == 0 {
			c.Partitions = leaderless
		}
		isSkipped := slicesx.Set(skipped)
		c.Partitions = slicesx.Filter(c.Partitions, func(tp kafka.TopicPartition) bool { return !isSkipped[tp] })
		if len(c.Partitions) == 0 {
			return nil
		}
	}
	if reorder == nil {
		return r.electByRequest(c)
	}
	r.moveByRequest(reorder)
	results := r.electByRequest(c)
	r.moveByRequest(restore)
	return results
}

// candidates returns the replicas that an unclean election can choose from, in its order.
func (r *rehearsal) candidates(p *partition) []kafka.BrokerID {
	return slicesx.Filter(p.before.Replicas, func(id kafka.BrokerID) bool { return r.running(id) && !r.offline[id][p.TopicPartition] })
}

// longest returns the first candidate with the longest log, or false if the brokers' answers do not show that.
func (r *rehearsal) longest(tp kafka.TopicPartition, candidates []kafka.BrokerID) (kafka.BrokerID, bool) {
	if len(candidates) < 2 {
		return first(candidates), true
	}
	withLog := slicesx.Filter(candidates, func(id kafka.BrokerID) bool {
		b := r.answers.Broker(id)
		return b == nil || !b.Leaderless.Lacks(tp)
	})
	if len(withLog) == 1 {
		return withLog[0], true
	}
	lengths := r.answers.Lengths(tp, withLog)
	if !lengths.Exact {
		return kafka.NoLeader, false
	}
	longest, _ := lengths.Longest()
	return longest, true
}

// compareLogs warns if an unclean election has passed over a live replica with a longer log.
func (r *rehearsal) compareLogs(p *partition, tookFirst bool) {
	lengths := r.answers.Lengths(p.TopicPartition, r.candidates(p))
	if lengths.Exact && !tookFirst {
		return // the longest log has won, although the end of a reassignment may have moved the leader since
	}
	if lengths.Loss() != "" && p.now.Leader == lengths.Brokers[0] {
		r.warn("shorter-log-wins", p.String(), lengths.Loss(), "")
	}
}

// electByZnode asks for the elections that are needed, and derives their results from the leaders.
func (r *rehearsal) electByZnode(tps []kafka.TopicPartition) (results []events.ElectionResult) {
	all := len(tps) == 0
	if all {
		r.state().EachPartition(func(p *statemachine.Partition) { tps = append(tps, p.TopicPartition) })
	}
	var needed []kafka.TopicPartition
	for _, tp := range tps {
		code, message := statemachine.CheckElection(r.state(), r.state().Partition(tp), tp, statemachine.PreferredElection)
		if code == kafka.NoError {
			needed = append(needed, tp)
		} else if !all || code != kafka.ElectionNotNeeded {
			results = append(results, events.ElectionResult{Partition: tp, RowError: events.RowError{Error: code, Message: message}})
		}
	}
	const path = zkpaths.PreferredElection
	unknown := func(res events.ElectionResult) bool { return r.cluster.Partition(res.Partition) == nil }
	switch data := zkpaths.EncodePreferredElection(needed); {
	case len(needed) == 0 || slices.ContainsFunc(results, unknown): // the live command writes nothing
	case r.cluster.Elections.Status != zkmeta.Missing:
		r.fail("refused", path, "the request znode exists", "wait until the controller has removed it")
	case len(data) > planfile.ZnodeRoom:
		r.fail("plan-too-large", "plan", humanize.Counted(len(needed), "partition")+" do not fit into "+path, "name fewer, or go through brokers")
	case r.write(zkpaths.Write{Op: zkpaths.Create, Path: path, Data: data}):
		r.settle()
		for _, tp := range needed {
			res := events.ElectionResult{Partition: tp}
			if now := r.partition(tp).now; now.Leader != first(now.Replicas) {
				res.Error = kafka.PreferredLeaderNotAvailable
			}
			results = append(results, res)
		}
	}
	return results
}
