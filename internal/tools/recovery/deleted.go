package recovery

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/logscan"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// A broker that is down while a topic is deleted keeps its folders. This file has the signs of that (rule 5).

const riskDeleted = "deleted"

// checkpointInterval is Kafka's default for high watermarks. A broker may have run so long after its last write.
const checkpointInterval = 5 * time.Second

// deletionSigns compares topics with the rest of the cluster.
type deletionSigns struct {
	*Disks
	backup      *Backup
	end         int64                   // the last activity of any broker
	replicated  bool                    // some partition has several replicas
	inUse       map[kafka.BrokerID]bool // it has replicas, so its disk was not replaced
	halfDeleted map[string]bool         // topics with a folder that a broker was removing
}

// deletions asks about the topics that may have been deleted, once for each set of signs. It also returns the others.
func (d *Disks) deletions(topics []*topic, b *Backup) (all []Obstacle, others []*topic) {
	s := deletionSigns{Disks: d, backup: b, inUse: map[kafka.BrokerID]bool{}, halfDeleted: map[string]bool{}}
	for _, t := range d.topics {
		_, most := t.replicaCounts()
		s.replicated = s.replicated || most > 1
		for id := range t.perBroker {
			s.inUse[id] = true
		}
	}
	s.end = slices.Max(slices.Collect(maps.Values(d.lastActive)))
	for _, f := range d.setAside[logscan.Deleted] {
		s.halfDeleted[f.Topic] = true
	}
	var suspects []suspect
	for _, t := range topics {
		if sign, folders := s.of(t); sign != "" && !d.accepted[risk(riskDeleted, t.name)] {
			suspects = append(suspects, suspect{t.name, sign, folders})
		} else {
			others = append(others, t)
		}
	}
	for _, group := range grouped(suspects, func(s suspect) string { return s.sign }) {
		all = append(all, d.deletionObstacle(group, b))
	}
	return all, others
}

type suspect struct {
	name, sign string
	folders    []replica
}

// of returns the first sign that t was deleted and the folders that it concerns, or "".
func (s deletionSigns) of(t *topic) (string, []replica) {
	if isInternal(t.name) { // Kafka's tools refuse to delete them
		return "", nil
	}
	all, b := t.replicas(), s.backup
	old, namesake := b.topic(t), b.namesake(t.name)
	before := slicesx.Filter(all, func(r replica) bool {
		return 0 < r.Modified && r.Modified <= b.taken() || 0 < r.lastWrite() && r.lastWrite() < b.taken()
	})
	if len(before) > 0 && len(t.ids()) > 0 { // the others are of the same topic
		before = all
	}
	const requested = "the backup has the request for it"
	unreadable := b != nil && namesake == nil && b.cluster.Topic(t.name) != nil
	switch {
	case old != nil && old.Deleting && b.topicID(t.name) != "" && len(t.ids()) > 0:
		return requested, all
	case old != nil && old.Deleting && len(before) > 0:
		return requested, before
	case old != nil && old.Deleting && !slices.ContainsFunc(all, func(r replica) bool { return r.End > 0 || !b.assigns(r) }):
		return requested, all // a new controller can make brokers create the folders again while a deletion waits
	case old == nil && !unreadable && len(before) > 0:
		return "the backup is newer than the folders, and lacks the topic or has another id for it", before
	}
	scanned := slices.Concat(all, t.leftOutOfThisLife())
	if !slices.ContainsFunc(scanned, func(r replica) bool { return !r.Unlisted }) {
		return "the brokers have run without these replicas, as also on an empty or restored ZooKeeper", all
	}
	// Brokers that are up remove their folders, so all that have one must have stopped before another.
	var heldUntil int64
	for _, r := range slicesx.Filter(scanned, func(r replica) bool { return !r.Unlisted }) {
		heldUntil = max(heldUntil, cmp.Or(r.scan.LastActive, s.end))
	}
	ranLater := func(id kafka.BrokerID) bool { return s.lastActive[id] > heldUntil+checkpointInterval.Milliseconds() }
	missing, assigned, asAssigned := s.missingSinceBackup(t, scanned)
	// Copies and earlier scans do not show which broker ran later, so it is enough if half of the replicas are gone.
	if slices.ContainsFunc(missing, ranLater) || asAssigned && 2*len(missing) >= assigned {
		return "scanned brokers lack replicas that the backup assigns there", all
	}
	explained := asAssigned && len(missing) == 0 && b.taken() >= heldUntil // an older backup decides nothing
	// If no broker has removed a replica since the last record, no deletion has taken the folders that seem to be missing.
	looksRemoved := !explained && s.looksPartial(t, scanned) && lastRecord(scanned) <= s.removedUntil
	if slices.ContainsFunc(s.brokers, ranLater) && (s.halfDeleted[t.name] || looksRemoved) {
		return "only brokers that stopped before others have folders, and replicas seem to be missing", all
	}
	return "", nil
}

// leftOutOfThisLife returns the folders that the operator has left out, unless they are of another topic.
func (t *topic) leftOutOfThisLife() (replicas []replica) {
	ids := t.ids()
	for _, r := range t.leftOut {
		if !r.otherLife && r.by != byBackup && (r.TopicID == "" || slices.Contains(ids, r.TopicID)) {
			replicas = append(replicas, r.replica)
		}
	}
	return replicas
}

// missingSinceBackup returns the broker of each replica of the backup that is gone, where that broker has other
// topics but nothing of t. A broker that was out of sync and has not run since may never have had a folder, one that
// stopped before t's last record cannot have deleted t, and a partition with a folder on a new broker has been
// reassigned, so these do not count. It also returns the number of the backup's replicas, and whether the backup
// assigns all folders.
func (s deletionSigns) missingSinceBackup(t *topic, scanned []replica) (missing []kafka.BrokerID, assigned int, asAssigned bool) {
	if !s.backup.isSameTopic(t) {
		return nil, 0, false
	}
	holders, moved := brokerSet(scanned), map[int32]bool{}
	last := lastRecord(scanned)
	for _, r := range scanned {
		if !s.backup.assigns(r) {
			moved[r.Partition] = true
		}
	}
	for _, p := range s.backup.topic(t).Partitions {
		assigned += len(p.Target())
		for _, id := range kafka.Without(p.Target(), holders) {
			hasItsDisk := s.inUse[id] || len(s.topics) == 1 && slices.Contains(s.brokers, id)
			hadIt := slices.Contains(p.State.Payload.ISR, id) || s.lastActive[id] > s.backup.taken()+checkpointInterval.Milliseconds()
			stoppedBefore := s.lastActive[id] > 0 && s.lastActive[id]+checkpointInterval.Milliseconds() < last
			if hasItsDisk && hadIt && !stoppedBefore && !moved[p.Partition] {
				missing = append(missing, id)
			}
		}
	}
	return missing, assigned, len(moved) == 0
}

// looksPartial reports whether t's folders look like the rest of a larger topic.
func (s deletionSigns) looksPartial(t *topic, scanned []replica) bool {
	partitions := grouped(scanned, func(r replica) string { return humanize.Number(r.Partition) })
	hasHole := len(partitions) <= int(slices.Max(t.numbers()))
	return hasHole || s.replicated && slices.ContainsFunc(partitions, func(replicas []replica) bool {
		return len(replicas) == 1 && len(s.backup.replicas(replicas[0].TopicPartition())) != 1
	})
}

// lastRecord returns the time of the last record in some folders by the clocks of both the broker and the producer, or 0.
func lastRecord(folders []replica) (last int64) {
	for _, r := range folders {
		last = max(last, min(r.Modified, r.LastTime))
	}
	return last
}

// removedUntil returns a time after which a broker has removed no replica.
func removedUntil(s *logscan.Scan) int64 {
	// Old releases remove replicas without saving their recovery points. A cluster id on the disk shows 2.4 or later.
	if s.RecoveryPointsSaved == 0 || s.ClusterID == "" {
		return math.MaxInt64
	}
	return s.RecoveryPointsSaved
}

func (d *Disks) deletionObstacle(group []suspect, b *Backup) Obstacle {
	var names, risks []string
	var folders []replica
	for _, s := range group {
		names, risks, folders = append(names, s.name), append(risks, risk(riskDeleted, s.name)), append(folders, s.folders...)
	}
	leave := priceOfAll(folders)
	// Neither is recommended: an empty topic that is wrongly left out or kept costs no record, but is still wrong.
	return Obstacle{Cause: fmt.Sprintf("%s may have been deleted, since %s: %s", humanize.Counted(len(names), "topic"), group[0].sign, humanize.List(names)),
		Candidates: candidates(folders, b), Evidence: b.evidence(group[0].folders), Choices: []Choice{
			d.choice("if there was no deletion, to keep the folders", effect{accept: risks}, &Price{Revived: offsets(folders)}),
			d.choice(fmt.Sprintf("if there was, to leave out %s on %s with the deleted records", humanize.Counted(len(folders), "folder"), humanize.Brokers(brokerSet(folders))),
				effect{leaveOut: folders, otherLife: true}, &leave)}}
}
