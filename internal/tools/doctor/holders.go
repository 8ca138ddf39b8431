package doctor

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// A replica list that was lost or overwritten is written anew from the ISR. If no member of that is live, the last
// copy may be a replica that was out of sync, and only its broker's disks still show that it was one.

func (f *facts) allDown(isr ids) bool {
	return len(isr) > 0 && f.hasBrokers && !slices.ContainsFunc(isr, f.eligible.Registered)
}

// withPossibleHolders adds the brokers whose folders are unknown to an ISR without a live member. The others show up as strayCopies.
func (f *facts) withPossibleHolders(isr ids) ids {
	if !f.allDown(isr) {
		return isr
	}
	return slicesx.Distinct(slices.Concat(isr, f.unlisted()))
}

// unlisted returns the brokers that are down, and those that were asked and could not list all their folders.
func (f *facts) unlisted() ids {
	return slices.Concat(f.unregistered(), slicesx.Filter(f.eligible.BrokerIDs(), func(id kafka.BrokerID) bool {
		b := f.answers.Broker(id)
		return f.answers != nil && (b == nil || !b.LogDirs.Known || b.FailedLogDirs() != nil)
	}))
}

// saveFormerReplicas is for a course that gives up records of a topic whose replica lists may have changed. A broker that
// is down when a reassignment takes its replica away keeps the folder.
func (c *check) saveFormerReplicas(k course, risks []risk) course {
	var where ids
	risks = slicesx.Filter(risks, func(r risk) bool {
		if !slices.Contains(k.givesUp, r.String()) || !c.leaderless(r.partition) || c.hasStats && r.topic.Stat.Version == 0 {
			return false
		}
		others := kafka.Without(c.unlisted(), slices.Concat(r.brokers(), r.holders))
		where = append(where, others...)
		return len(others) > 0
	})
	if where = slicesx.SortedSet(where); risks != nil {
		k.before = append(k.before, "copy any folders of "+listed(risks)+" that "+anyOf(where)+" still has from an earlier replica list, since they may be the last copy")
		k.first = append(k.first, report.Check{Kind: report.SaveFolders, Brokers: where, Partitions: riskNames(risks)})
	}
	return k
}

// guessedLists returns the partitions for which a course writes such a list, although no broker was asked.
func (c *check) guessedLists(k course) (all []string) {
	for _, a := range k.actions {
		name, _ := zkpaths.ParseTopicPath(a.path)
		t := c.cluster.Topic(name)
		if a.kind != report.WriteAssignment || c.answers != nil || t == nil || t.Status != zkmeta.Present || t.Deleting {
			continue
		}
		written, _ := zkpaths.DecodeTopic(name, a.data)
		for _, assigned := range written.Partitions {
			tp := kafka.TopicPartition{Topic: name, Partition: assigned.Partition}
			isr := c.strayState(tp).ISR
			if p := (partition{t, c.cluster.Partition(tp)}); p.Partition != nil {
				if isr = p.isr(); p.validReplicas() && p.strangers() == nil || slices.Equal(p.Replicas, assigned.Replicas) {
					continue
				}
			}
			if c.allDown(isr) {
				all = append(all, tp.String())
			}
		}
	}
	return all
}

// strayState returns the state of a partition that its topic's assignment lacks, or the zero value.
func (c *check) strayState(tp kafka.TopicPartition) kafka.Leadership {
	state, _ := zkpaths.DecodePartitionState(tp, c.raw[zkpaths.PartitionStatePath(tp)], 0)
	return state
}
