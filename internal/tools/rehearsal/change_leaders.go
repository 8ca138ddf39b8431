package rehearsal

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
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
	First      bool // an unclean election takes the first live replica instead of the longest log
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
			r.fail("never-completes", name, "no replica can lead: "+s.Why, "start one of those brokers")
		case r.answered(name, res.RowError) && p.unclean:
			r.warn("unclean-election", name, uncleanSays, "")
			r.compareLogs(p)
		}
	}
}

func (r *rehearsal) electByRequest(c Elect) (results []events.ElectionResult) {
	r.request("ElectLeaders", events.ElectLeaders{Partitions: c.Partitions, All: len(c.Partitions) == 0, Unclean: c.Unclean,
		Reply: func(_ kafka.ErrorCode, rows []events.ElectionResult) { results = rows }})
	return results
}

// electLongest puts the replica with the longest log first for the time of the election, as the live command does.
func (r *rehearsal) electLongest(c Elect) []events.ElectionResult {
	var reorder, restore []events.ReassignmentRow
	var unknown []kafka.TopicPartition
	named := slicesx.Set(c.Partitions)
	r.state().EachPartition(func(known *statemachine.Partition) {
		tp := known.TopicPartition
		p := r.partition(tp)
		selected := len(named) == 0 || named[tp]
		if !p.wasLeaderless || !selected {
			return
		}
		switch lengths := r.lengths(p); {
		case len(lengths.Brokers) < 2:
		case !lengths.Exact:
			unknown = append(unknown, tp)
		case !p.before.Reassigning(): // a reassignment in progress fixes the order
			if longest, ahead := lengths.Longest(); len(ahead) > 0 {
				first := []kafka.BrokerID{longest}
				reorder = append(reorder, events.ReassignmentRow{Partition: tp, Target: append(first, kafka.Without(p.before.Replicas, first)...)})
				restore = append(restore, events.ReassignmentRow{Partition: tp, Target: p.before.Replicas})
			}
		}
	})
	if unknown != nil {
		r.notChecked("which replica of "+humanize.List(unknown)+" has the longest log; the result assumes the first live one", "elect unclean --dry-run compares the logs")
	}
	if reorder == nil {
		return r.electByRequest(c)
	}
	r.moveByRequest(reorder)
	results := r.electByRequest(c)
	r.moveByRequest(restore)
	return results
}

// lengths returns those of the logs that an unclean election can choose from.
func (r *rehearsal) lengths(p *partition) brokermeta.Lengths {
	live := slices.DeleteFunc(slices.Clone(p.before.Replicas), func(id kafka.BrokerID) bool { return !r.running(id) || r.offline[id][p.TopicPartition] })
	return r.answers.Lengths(p.TopicPartition, live)
}

// compareLogs warns if an unclean election has passed over a live replica with a longer log.
func (r *rehearsal) compareLogs(p *partition) {
	if lengths := r.lengths(p); lengths.Loss() != "" && p.now.Leader == lengths.Brokers[0] {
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
