package recovery

import (
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/logscan"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// A broker that is down while a topic is deleted keeps its folders. This file has the signs of that (rule 5).

const riskDeleted = "deleted"

// deletionSigns compares topics with the rest of the cluster.
type deletionSigns struct {
	*Disks
	backup      *Backup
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
	all, b := t.replicas(), s.backup
	old, namesake := b.topic(t), b.namesake(t.name)
	before := slicesx.Filter(all, func(r replica) bool {
		return 0 < r.Modified && r.Modified < b.taken() || 0 < r.lastWrite() && r.lastWrite() < b.taken()
	})
	if len(before) > 0 && len(t.ids()) > 0 { // the others are of the same topic
		before = all
	}
	unreadable := b != nil && namesake == nil && b.cluster.Topic(t.name) != nil
	switch {
	case old != nil && old.Deleting && b.topicID(t.name) != "" && len(t.ids()) > 0:
		return "the backup has a request to delete them", all
	case old != nil && old.Deleting && len(before) > 0:
		return "the backup has a request to delete them", before
	case old == nil && !unreadable && len(before) > 0:
		return "the backup is newer than their folders, and lacks them or has another topic id", before
	}
	scanned := slices.Concat(all, t.leftOutOfThisLife())
	if !slices.ContainsFunc(scanned, func(r replica) bool { return !r.Unlisted }) {
		return "their brokers have run without being assigned them, as also on an empty or restored ZooKeeper", all
	}
	// Brokers that are up remove their folders, so none is left on the one that ran last.
	onlyOnStopped := !slices.ContainsFunc(scanned, func(r replica) bool {
		return !r.Unlisted && (r.scan.LastActive == 0 || r.scan.LastActive == s.lastActive)
	})
	if assigned, removed := s.removedSinceBackup(t, scanned); removed > 0 && (onlyOnStopped || 2*removed >= assigned) {
		return "scanned brokers lack replicas that the backup assigns to them", all
	}
	if onlyOnStopped && s.looksPartial(t, scanned) {
		return "only brokers that stopped before others have them, and replicas seem to be missing", all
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

// removedSinceBackup counts the backup's replicas of t, and those that are gone from a broker that has other
// topics but nothing of this one. One that a reassignment has moved to another broker is not gone.
func (s deletionSigns) removedSinceBackup(t *topic, scanned []replica) (assigned, removed int) {
	old := s.backup.topic(t)
	if old == nil {
		return 0, 0
	}
	holders, folders := brokerSet(scanned), map[int32]int{}
	for _, r := range scanned {
		folders[r.Partition]++
	}
	for _, p := range old.Partitions {
		target := p.Target()
		lacking := slicesx.Filter(kafka.Without(target, holders), func(id kafka.BrokerID) bool {
			return s.inUse[id] || len(s.topics) == 1 && slices.Contains(s.brokers, id)
		})
		assigned, removed = assigned+len(target), removed+max(0, min(len(lacking), len(target)-folders[p.Partition]))
	}
	return assigned, removed
}

// looksPartial reports whether t's folders look like the rest of a larger topic.
func (s deletionSigns) looksPartial(t *topic, scanned []replica) bool {
	partitions := grouped(scanned, func(r replica) string { return humanize.Number(r.Partition) })
	counts := slicesx.Map(partitions, func(replicas []replica) int { return len(replicas) })
	isSingle := slices.Min(counts) == 1 && s.replicated && s.backup.topic(t) == nil
	return len(partitions) <= int(slices.Max(t.numbers())) || isSingle || s.halfDeleted[t.name]
}

func (d *Disks) deletionObstacle(group []suspect, b *Backup) Obstacle {
	var names, risks []string
	var folders []replica
	for _, s := range group {
		names, risks, folders = append(names, s.name), append(risks, risk(riskDeleted, s.name)), append(folders, s.folders...)
	}
	leave := priceOfAll(folders)
	// Neither is recommended: an empty topic that is wrongly left out or kept costs no record, but is still wrong.
	return Obstacle{Cause: fmt.Sprintf("these topics may have been deleted, since %s: %s", group[0].sign, humanize.List(names)),
		Candidates: candidates(folders, b), Evidence: b.evidence(group[0].folders), Choices: []Choice{
			d.choice("if they were not deleted, to keep them", effect{accept: risks}, &Price{Revived: offsets(folders)}),
			d.choice(fmt.Sprintf("if they were, to leave out their %s on %s", humanize.Counted(len(folders), "folder"), humanize.Brokers(brokerSet(folders))),
				effect{leaveOut: folders, otherLife: true}, &leave)}}
}
