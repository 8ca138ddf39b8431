package doctor

import (
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// avoidWrongLeader is for a course after which the znodes would make a replica lead that lacks records. If those may only
// be hidden in a failed log directory, the operator has to tell, and gets a course for each answer.
func (c *check) avoidWrongLeader(k course, risks []risk) []course {
	unclear := slicesx.Filter(risks, c.mayBeIntact)
	if unclear == nil {
		return c.leadWithRecords(k, risks)
	}
	leaders, ps := leadersOf(unclear), partitionsAt(unclear)
	intact, lost := k, k
	intact.when = k.when.and(disksKept(anyOf(leaders)+" still has its folders of "+allListed(unclear)+" with their records, in a log directory that has failed", leaders, ps...))
	lost.when = k.when.and(disksLost(anyOf(leaders)+" has lost its folders of "+allListed(unclear)+" or their records", leaders, ps...))
	return slices.Concat(c.keepRecords(intact), c.leadWithRecords(lost, risks))
}

// leadWithRecords rewrites the ISRs first, so that only replicas with the records can be elected. Where the facts do not
// show which replica that is, the operator compares the logs, and gets a course for each contender.
func (c *check) leadWithRecords(k course, risks []risk) []course {
	why := c.whyWrongLeader(risks)
	open := slicesx.Filter(risks, func(r risk) bool { return len(c.inSyncInstead(r)) == 0 })
	choices := ids{kafka.NoLeader} // one course, with nothing to choose
	if open != nil {
		choices = c.contenders(open[0])
	}
	var all []course
	for _, choice := range choices {
		rewrite, members, ok := c.rewriteISRs(k.when, risks, choice)
		if !ok {
			return []course{k.ask("FIRST make the replica with the latest records (kafka-dump-log.sh) the only member of the ISR, and raise the leader epoch, since " + why).thenRerun()}
		}
		if open != nil {
			says := fmt.Sprintf("of %s, broker %d has the latest records of %s (kafka-dump-log.sh)", humanize.Brokers(choices), choice, allListed(open))
			rewrite.when = rewrite.when.and(fact(report.LongestLog, says, ids{choice}, partitionsAt(open)))
		}
		rewrite.do = fmt.Sprintf("FIRST leave only %s in the ISR, since %s; what that broker lacks is lost", anyOf(members), why)

		whole := c.thenElect(rewrite, k)
		remaining := c.unintendedRisks(whole, members)
		switch {
		case !slices.ContainsFunc(remaining, risk.canErase):
			all = append(all, c.disclose(whole, remaining))
		case slices.ContainsFunc(risks, func(r risk) bool { return c.mayAllowUnclean(r.topic) }): // an unclean election ignores the new ISR
			return []course{k.ask("FIRST turn unclean.leader.election.enable off for " + allListed(risks) + ", since " + why).thenRerun()}
		default: // the election is not safe yet, so only the states are written
			rewrite.actions, rewrite.holdsStarts = slicesx.Filter(rewrite.actions, action.writes), true
			all = append(all, c.disclose(rewrite, nil))
		}
	}
	return all
}

func (c *check) whyWrongLeader(risks []risk) string {
	why := fmt.Sprintf("%s would lead %s with fewer records than other replicas may have, and ERASE theirs", anyOf(leadersOf(risks)), allListed(risks))
	if slices.ContainsFunc(risks, func(r risk) bool { return c.logOf(r.partition, r.leader) == noFolder }) {
		why += " (it has no folder: a deletion had begun, or a disk was lost)"
	}
	return why
}

// rewriteISRs returns a course that gives each partition a new ISR and no leader, and the members of those ISRs.
// The ISR is choice where the facts show none. It fails if there is no safe command for some partition.
func (c *check) rewriteISRs(when condition, risks []risk, choice kafka.BrokerID) (rewrite course, members ids, ok bool) {
	rewrite = course{when: when, rerun: true}
	for _, r := range risks {
		isr := c.inSyncInstead(r)
		if len(isr) == 0 && slices.Contains(c.contenders(r), choice) {
			isr = ids{choice}
		}
		guardUnknown := c.failed(r.partition, r.leader) && c.cluster.Controller.Status != zkmeta.Present
		if len(isr) == 0 || !r.hasState() || guardUnknown {
			return course{}, nil, false
		}
		members = append(members, isr...)
		rewrite.actions = append(rewrite.actions, c.setState(r.partition, kafka.NoLeader, isr))
		rewrite.givesUp = append(rewrite.givesUp, r.String())
	}
	return rewrite, slicesx.SortedSet(members), true
}

// thenElect adds a controller election to the rewrite of some states. It must come before any broker starts, since the
// present controller may still be deleting replicas. The proposed course serves, if it has one and writes no state itself.
func (c *check) thenElect(rewrite, proposed course) course {
	if proposed.has(report.ElectController) && proposed.writes() && !proposed.has(report.WriteState) {
		rewrite.do += "; next, " + proposed.do
		rewrite.actions = slices.Concat(rewrite.actions, proposed.actions)
		return rewrite
	}
	rewrite.holdsStarts = true
	rewrite.actions = slices.Concat(rewrite.actions, []action{c.newElection()})
	return rewrite
}

// unintendedRisks returns the risks of a rewrite, except those of electing a member of a new ISR. By the old znodes such a
// member is out of sync, but it was chosen on purpose.
func (c *check) unintendedRisks(rewrite course, members ids) []risk {
	return slicesx.Filter(c.risksUnder(rewrite), func(r risk) bool {
		intended := slices.Contains(rewrite.givesUp, r.String()) && slices.Contains(members, r.leader)
		return !intended
	})
}

// inSyncInstead returns the ISR that keeps the records of a partition with the wrong leader, if the facts show one.
func (c *check) inSyncInstead(r risk) ids {
	if r.leaderOutsideISR() && c.serves(r.partition) {
		return ids{r.Leader()}
	}
	if isr := c.isrOnBrokers(r.partition); isr != nil && !slices.Contains(isr, r.leader) {
		return isr
	}
	if members := slicesx.Filter(r.holders, r.inSync); members != nil {
		return members
	}
	if all := c.contenders(r); len(all) == 1 {
		return all
	}
	return nil
}

// contenders returns the replicas of which one has the latest records. A longer log may be of an older epoch.
func (c *check) contenders(r risk) ids {
	if c.logOf(r.partition, r.leader).nothing() {
		return r.holders
	}
	return slices.Concat(r.holders, ids{r.leader})
}
