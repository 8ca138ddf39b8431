package doctor

import (
	"fmt"
	"iter"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// A replica list that was lost or overwritten is written anew from the ISR. If no member of that is live, the last
// copy may be a replica that was out of sync, and only its broker's disks still show that it was one.

// allDown reports whether a state has no live member of the ISR. It is false for the zero value, which stands for no state.
func (f *facts) allDown(state kafka.Leadership) bool {
	exists := len(state.ISR) > 0 || state.Emptied()
	return exists && f.hasBrokers && !slices.ContainsFunc(state.ISR, f.eligible.Registered)
}

// withPossibleHolders adds the brokers whose folders are unknown to an ISR without a live member. The others show up as strayCopies.
func (f *facts) withPossibleHolders(state kafka.Leadership) ids {
	if !f.allDown(state) {
		return state.ISR
	}
	return slicesx.Distinct(slices.Concat(state.ISR, f.unlisted()))
}

// unlisted returns the brokers that are down, and those that were asked and could not list all their folders.
func (f *facts) unlisted() ids {
	return slices.Concat(f.unregistered(), slicesx.Filter(f.eligible.BrokerIDs(), func(id kafka.BrokerID) bool {
		b := f.answers.Broker(id)
		return f.answers != nil && (b == nil || !b.LogDirs.Known || b.FailedLogDirs() != nil)
	}))
}

// unheard returns the registered brokers that were asked and did not answer.
func (f *facts) unheard() ids {
	return slicesx.Filter(f.eligible.BrokerIDs(), func(id kafka.BrokerID) bool {
		b := f.answers.Broker(id)
		return f.answers != nil && (b == nil || b.Silent())
	})
}

// unheardOf returns those of some brokers that were asked and did not answer.
func (f *facts) unheardOf(brokers ids) ids {
	return slicesx.Filter(f.unheard(), func(id kafka.BrokerID) bool { return slices.Contains(brokers, id) })
}

// unheardCandidates returns the unheard replicas of the partitions for which a course holds an unclean election.
func (f *facts) unheardCandidates(k course) ids {
	var replicas ids
	for _, a := range k.actions {
		if a.kind == report.ElectUnclean {
			replicas = append(replicas, brokersOf(f.existing(a.partitions))...)
		}
	}
	return f.unheardOf(replicas)
}

// awaitAnswers takes the place of a course whose effect depends on the logs of unheard brokers.
func (k course) awaitAnswers(unheard ids, since string) course {
	return k.ask("FIRST get " + humanize.Brokers(unheard) + " to answer doctor, since " + since).thenRerun()
}

// otherCopies returns the alternative to an election or a new state that gives up records, although a running broker
// outside the replica list has folders of those partitions, or has not said whether it has.
func (c *check) otherCopies(k course, risks []risk) (keep course, ok bool) {
	unheard := c.unheard()
	mayHave := func(r risk) ids {
		return slices.Concat(c.strayCopies(r.partition), kafka.Without(unheard, r.brokers()))
	}
	risks = slicesx.Filter(risks, func(r risk) bool {
		return (r.kind == outOfSync || r.kind == emptyLeader) && c.leaderless(r.partition) && r.hasState() && len(mayHave(r)) > 0
	})
	if risks == nil || k.noStrays || !k.has(report.ElectUnclean, report.WriteState) {
		return keep, false
	}
	where := slicesx.SortedSet(slices.Concat(slicesx.Map(risks, mayHave)...))
	silent := c.unheardOf(where)
	if silent == nil {
		return c.adoptStrays(k, risks, where), true
	}
	k.when = k.when.and(disksKept(anyOf(where)+" has folders of "+allListed(risks)+" that are not those of a deleted topic", where, partitionsAt(risks)...))
	return k.awaitAnswers(silent, "such a folder may be the last copy"), true
}

// adoptStrays makes replicas of the brokers with stray folders. An edit may have dropped one from the replica list, or
// it may have come back under a new id.
func (c *check) adoptStrays(k course, risks []risk, strays ids) course {
	ps := partitionsAt(risks)
	keep := course{when: k.when.and(disksKept(fmt.Sprintf("the folders of %s on %s are not those of a deleted topic", allListed(risks), anyOf(strays)), strays, ps...)),
		do: "add that broker to the replica list and elect a new controller, so that its log is among those to choose from; " +
			"if it had another id before, count the disks of that id as gone for good from now on",
		rerun:   true,
		actions: append(c.assign(ps, func(p partition) ids { return slices.Concat(p.Replicas, c.strayCopies(p)) }), c.newElection())}
	own := c.risksUnder(keep)
	if slices.ContainsFunc(own, risk.canErase) {
		return keep.ask("FIRST deal with the other findings, since that log can be elected only after a change of controller, which is not safe yet")
	}
	return c.disclose(keep, own)
}

// saveFormerReplicas is for a course that gives up records of a topic whose replica lists may have changed. A broker that
// is down when a reassignment takes its replica away keeps the folder.
func (c *check) saveFormerReplicas(k course, risks []risk) course {
	var where ids
	unlisted := c.unlisted()
	risks = slicesx.Filter(risks, func(r risk) bool {
		_, givenUp := slices.BinarySearch(k.givesUp, r.String())
		neverReassigned := c.hasStats && r.topic.Stat.Version == 0
		if !givenUp || !c.leaderless(r.partition) || neverReassigned {
			return false
		}
		others := kafka.Without(unlisted, slices.Concat(r.brokers(), r.holders))
		where = append(where, others...)
		return len(others) > 0
	})
	if where = slicesx.SortedSet(where); risks != nil {
		return k.with(precaution{reason: saveFormerReplica, brokers: where, partitions: idsAt(risks)})
	}
	return k
}

// writtenLists yields each replica list that a course changes in a usable topic, with the partition as it is. That has no Partition if it is missing.
func (c *check) writtenLists(k course) iter.Seq2[partition, zkpaths.PartitionAssignment] {
	return func(yield func(partition, zkpaths.PartitionAssignment) bool) {
		for _, a := range k.actions {
			name, _ := zkpaths.ParseTopicPath(a.path)
			t := c.cluster.Topic(name)
			if a.kind != report.WriteAssignment || t == nil || t.Status != zkmeta.Present || t.Deleting {
				continue
			}
			written, _ := zkpaths.DecodeTopic(name, a.data)
			for _, list := range written.Partitions {
				p := partition{t, c.cluster.Partition(kafka.TopicPartition{Topic: name, Partition: list.Partition})}
				if (p.Partition == nil || !slices.Equal(p.Replicas, list.Replicas)) && !yield(p, list) {
					return
				}
			}
		}
	}
}

// guessedLists returns the partitions for which a course writes such a list, although no broker was asked.
func (c *check) guessedLists(k course) (all []kafka.TopicPartition) {
	if c.answers != nil {
		return nil
	}
	for p, list := range c.writtenLists(k) {
		tp := kafka.TopicPartition{Topic: p.topic.Name, Partition: list.Partition}
		missing := p.Partition == nil
		listLost := missing && c.allDown(c.strayState(tp))
		listDamaged := !missing && (!p.validReplicas() || p.strangers() != nil)
		if listLost || listDamaged && c.allDown(p.State.Payload) {
			all = append(all, tp)
		}
	}
	return all
}

// assignsAbsentBroker reports whether a course gives a replica to a broker that is down. Later steps have judged its start without that.
func (c *check) assignsAbsentBroker(k course) bool {
	for p, list := range c.writtenLists(k) {
		if slices.ContainsFunc(list.Replicas, func(id kafka.BrokerID) bool {
			return c.absent(id) && (p.Partition == nil || !slices.Contains(p.Replicas, id))
		}) {
			return true
		}
	}
	return false
}

// strayState returns the state of a partition that its topic's assignment lacks, or the zero value.
func (c *check) strayState(tp kafka.TopicPartition) kafka.Leadership {
	state, _ := zkpaths.DecodePartitionState(tp, c.raw[zkpaths.PartitionStatePath(tp)], 0)
	return state
}
