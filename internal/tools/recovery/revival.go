package recovery

import (
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/logscan"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tools/retention"
)

// This file finds the replicas that would serve deleted records again (rule 5).

// Kinds of risk.
const (
	riskErased    = "erased"
	riskUncleaned = "uncleaned"
	riskAbandoned = "abandoned"
	riskPolicy    = "policy"
)

// erased reports whether r's start was raised into its segments, which retention does not do. The epochs
// must agree, since the checkpoint may be from before the log was truncated and written again.
func (r replica) erased() bool {
	raised := r.StartRaised || r.FirstBatch != nil && r.FirstBatch.Offset < r.Start
	return raised && !r.beginsBelowDisk() && !r.startsPastItsBatches()
}

// mayBeErased also holds where an earlier scan cannot show how r got its start.
func (r replica) mayBeErased() bool {
	blind := r.scan.Revision < logscan.RevisionDeletions && r.FirstBatch == nil && !r.isEmpty()
	return r.erased() || blind && r.Start > 0 && !r.beginsBelowDisk()
}

// erasedBelow returns the start that DeleteRecords has surely given a partition, and the one that it may
// have. A follower also gets a start inside a segment from its leader's retention, so every replica
// with that start must show it, unless those with an earlier start had accepted it and only not saved it.
func erasedBelow(replicas []replica) (surely, maybe int64) {
	for _, r := range replicas {
		if r.mayBeErased() {
			maybe = max(maybe, r.Start)
		}
		likeRetention := slices.ContainsFunc(replicas, func(other replica) bool { return other.Start == r.Start && !other.erased() })
		missed := slices.ContainsFunc(replicas, func(other replica) bool {
			return other.Start < r.Start && (len(other.Epochs) == 0 || other.Epochs[0].Start < r.Start)
		})
		if r.erased() && !(likeRetention && missed) {
			surely = max(surely, r.Start)
		}
	}
	return surely, maybe
}

// cleanedBelow returns the offset below which the log cleaner has worked on a replica of a partition, and the
// one below which it may have. An earlier scan lacks it, but lists only the batches above it.
func cleanedBelow(replicas []replica) (surely, maybe int64) {
	for _, r := range replicas {
		surely = max(surely, r.Cleaned)
		switch {
		case !r.Compacted || r.scan.Revision >= logscan.RevisionDeletions:
		case len(r.LastBatches) > 0:
			maybe = max(maybe, r.LastBatches[0].Offset)
		default:
			maybe = max(maybe, r.End)
		}
	}
	return surely, max(surely, maybe)
}

// missesBelow reports whether the follower keeps records and fetches the rest from below an offset. If the
// cleaner has removed tombstones and markers there, it keeps deleted keys and aborted records for good.
func (c comparison) missesBelow(cleaned int64) bool {
	l, f := c.leader, c.follower
	return f != l && !f.gone && max(f.Start, l.Start) < c.shared && c.shared < cleaned
}

// withoutUncleaned leaves out the replicas that have missed a compaction. The leader has all their
// committed records, so there is nothing to ask unless the backup speaks against the compaction.
func (b *builder) withoutUncleaned(leader replica, replicas, gone []replica) []replica {
	if b.accepted[risk(riskPolicy, leader.TopicPartition())] {
		return replicas
	}
	cleaned, _ := cleanedBelow(slices.Concat(replicas, gone))
	return slices.DeleteFunc(replicas, func(r replica) bool {
		misses := compare(leader, r).missesBelow(cleaned)
		if misses {
			b.tally.unfit = append(b.tally.unfit, leftOut{replica: r, by: byCompaction})
		}
		return misses
	})
}

// withoutEmptied leaves out the replicas whose start the cluster has dropped. They have no records, and once
// they led, the others would delete theirs below that start.
func (b *builder) withoutEmptied(leader replica, replicas []replica) []replica {
	return slices.DeleteFunc(replicas, func(r replica) bool {
		dropped := compare(leader, r).startWasDropped()
		if dropped {
			b.tally.unfit = append(b.tally.unfit, leftOut{replica: r, by: byStart})
		}
		return dropped
	})
}

// revival collects the partitions in which some replicas run one kind of risk.
type revival struct {
	replicas, risky []replica
	risks           []string
	keep, leave     Price
}

// add notes a partition. Keeping its risky replicas may serve so many deleted records again.
func (v *revival) add(kind string, replicas []replica, isRisky func(replica) bool, revived int64) {
	risky, rest := slicesx.Filter(replicas, isRisky), slices.DeleteFunc(slices.Clone(replicas), isRisky)
	v.replicas, v.risky, v.risks = append(v.replicas, replicas...), append(v.risky, risky...), append(v.risks, risk(kind, replicas[0].TopicPartition()))
	if v.keep.Revived += revived; len(rest) == 0 {
		v.leave = v.leave.plus(priceOfAll(risky))
	} else {
		v.leave = v.leave.plus(priceBeside(append(leaders(rest), newestByEpoch(rest))[0], risky))
	}
}

// obstacle asks whether to keep the risky replicas. The cause has a %s for them.
func (v *revival) obstacle(d *Disks, b *Backup, cause, keepIf string) []Obstacle {
	if len(v.risky) == 0 {
		return nil
	}
	choices := rank([]Choice{
		d.choice(fmt.Sprintf("to leave out %s on %s", humanize.Counted(len(v.risky), "folder"), humanize.Brokers(brokerSet(v.risky))), effect{leaveOut: v.risky}, &v.leave),
		d.choice(keepIf, effect{accept: v.risks}, &v.keep)})
	return []Obstacle{{Cause: fmt.Sprintf(cause, humanize.List(v.risky)), Candidates: candidates(v.replicas, b), Evidence: b.evidence(v.risky[:1]),
		Choices: slices.Concat(rescanChoice(v.replicas, logscan.RevisionDeletions), choices)}}
}

// isAbandoned reports whether the broker or the backup suggests that r was no longer assigned.
func (b *Backup) isAbandoned(r replica) bool {
	return r.Unlisted || b.namesake(r.Topic) != nil && !b.assigns(r) && 0 < r.written() && r.written() < b.taken()
}

// deniesCompaction reports whether the backup has settings of t that do not compact it. Another backup with an
// outdated policy may then have been restored, and the cleaner has removed records that were to stay.
func (b *Backup) deniesCompaction(t *topic) bool {
	old := b.topic(t)
	return old != nil && old.Config.Status == zkmeta.Present && !isInternal(t.name) && !retention.RulesOf(old.Config.Payload, b.cluster).Compact
}

// revivals asks about the partitions of some topics that could serve deleted records. Each has a leader.
func (d *Disks) revivals(topics []*topic, b *Backup) []Obstacle {
	var abandoned, erased, uncleaned, spared revival
	for _, t := range topics {
		deniesCompaction := b.deniesCompaction(t) // reads all replicas of t
		for _, n := range t.numbers() {
			replicas := t.partitions[n]
			able := surviving(leaders(replicas))
			if len(able) == 0 {
				continue
			}
			leader, tp := able[0], able[0].TopicPartition()
			isOpen := func(kind string) bool { return !d.accepted[risk(kind, tp)] }
			allAbandoned := !leader.isEmpty() && !slices.ContainsFunc(able, func(r replica) bool { return !b.isAbandoned(r) })
			_, start := erasedBelow(replicas)
			surelyCleaned, cleaned := cleanedBelow(replicas)
			mayMiss := func(r replica) bool {
				return cleaned > surelyCleaned && compare(leader, r).missesBelow(cleaned) && !compare(leader, r).missesBelow(surelyCleaned)
			}
			wasSpared := func(r replica) bool { return compare(leader, r).missesBelow(surelyCleaned) }
			switch {
			case allAbandoned && isOpen(riskAbandoned) && !d.accepted[risk(riskDeleted, t.name)]:
				abandoned.add(riskAbandoned, replicas, b.isAbandoned, leader.End-leader.Start)
			case leader.Start < start && isOpen(riskErased):
				erased.add(riskErased, replicas, func(r replica) bool { return r.Start < start }, start-leader.Start)
			case slices.ContainsFunc(replicas, mayMiss) && isOpen(riskUncleaned):
				uncleaned.add(riskUncleaned, replicas, mayMiss, offsets(slicesx.Filter(replicas, mayMiss)))
			case deniesCompaction && slices.ContainsFunc(replicas, wasSpared) && isOpen(riskPolicy):
				all := priceOfAll(slicesx.Filter(replicas, wasSpared))
				spared.add(riskPolicy, replicas, wasSpared, all.lost())
				spared.leave.Committed += all.lost() // the cleaner works only on committed records
			}
		}
	}
	return slices.Concat(
		abandoned.obstacle(d, b, "these folders would lead, but the backup or their broker's checkpoint shows that they were not assigned, so they may have records that were deleted since: %s",
			"if they have the last copies, or their broker ran on an empty or restored ZooKeeper, to keep them"),
		erased.obstacle(d, b, "these replicas would serve records below another replica's start, which DeleteRecords may have set: %s",
			"to keep them, and erase those records again before clients connect"),
		uncleaned.obstacle(d, b, "these replicas may have missed a compaction, and could then bring back deleted keys and aborted records: %s",
			"if they were down for less than delete.retention.ms, to keep them"),
		spared.obstacle(d, b, "these replicas have missed a compaction that the backup's settings do not call for, so they may have the last copies of the records that it removed: %s",
			"if the topic was not to be compacted, to keep them; they serve those records once they have caught up and you make them the leaders"))
}

// countErased notes what becomes of the records below a deliberate start.
func (t *tally) countErased(leader replica, replicas []replica) {
	switch surely, maybe := erasedBelow(replicas); {
	case leader.Start < maybe:
		t.unerased = append(t.unerased, fmt.Sprintf("%s below offset %d", leader.TopicPartition(), maybe))
	case slices.ContainsFunc(replicas, func(r replica) bool { return r.Start < surely }):
		t.erased = append(t.erased, fmt.Sprintf("%s below offset %d", leader.TopicPartition(), surely))
	}
	if start := unsavedStart(replicas); leader.Start < start {
		t.unsaved = append(t.unsaved, fmt.Sprintf("%s below offset %d", leader.TopicPartition(), start))
	}
}

// unsavedStart returns the offset at which a replica's epochs begin, if no replica starts that late, or 0. A broker
// cuts its epochs as soon as it accepts a start, but saves the start only once a minute.
func unsavedStart(replicas []replica) (start int64) {
	for _, r := range replicas {
		if len(r.Epochs) > 0 && !r.Compacted {
			start = max(start, min(r.Epochs[0].Start, r.End))
		}
	}
	if slices.ContainsFunc(replicas, func(r replica) bool { return r.Start >= start }) {
		return 0
	}
	return start
}
