package rehearsal

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/decide"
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
}

func (c Elect) rehearse(r *rehearsal) {
	var results []events.ElectionResult
	if r.opts.ByZnode && !c.Unclean {
		results = r.electByZnode(c.Partitions)
	} else {
		r.request("ElectLeaders", events.ElectLeaders{Partitions: c.Partitions, All: len(c.Partitions) == 0, Unclean: c.Unclean,
			Reply: func(_ kafka.ErrorCode, rows []events.ElectionResult) { results = rows }})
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
			r.compareLogs(res.Partition, p.before.Replicas)
		}
	}
}

// compareLogs warns if an unclean election has passed over a live replica with a longer log.
func (r *rehearsal) compareLogs(tp kafka.TopicPartition, replicas []kafka.BrokerID) {
	live := slices.DeleteFunc(slices.Clone(replicas), func(id kafka.BrokerID) bool { return !r.running(id) || r.offline[id][tp] })
	if loss := r.answers.Lengths(tp, live).Loss(); loss != "" {
		r.warn("shorter-log-wins", tp.String(), loss, "")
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
		code, message := decide.CheckElection(r.state(), r.state().Partition(tp), tp, statemachine.PreferredElection)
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
