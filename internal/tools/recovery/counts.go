package recovery

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/logscan"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// The disks show only a lower bound of a topic's number of partitions. With another number, keys and
// groups hash to other partitions, and miss their records and offsets there (rule 6).

// internalPartitions is Kafka's default for its internal topics.
const internalPartitions = 50

const riskCount = "count"

// partitionCount is a topic's number of partitions.
type partitionCount struct {
	n, onDisks int32
	by         string // "--partitions" or byBackup, or "" if only the disks give it
	rival      int32  // a higher number that may be right instead, or 0
	newer      bool   // than the rival, since all records that the topic ever had are later than the backup
}

const byFlag = "--partitions"

func (b *builder) partitionCount(t *topic) partitionCount {
	last := slices.Max(t.numbers())
	c := partitionCount{n: last + 1, onDisks: last + 1}
	if n, ok := b.Partitions[t.name]; ok {
		c.n, c.by = n, byFlag
		return c
	}
	for _, r := range t.leftOutOfThisLife() {
		switch {
		case r.Partition-last > maxMissing: // a copy with a date in its name
		case r.TopicID != "":
			c.n = max(c.n, r.Partition+1)
		case len(t.ids()) == 0: // it may be of an earlier topic
			c.rival = max(c.rival, r.Partition+1)
		}
	}
	if old := b.Backup.topic(t); old != nil {
		switch saved := int32(len(old.Partitions)); {
		case saved == c.n, saved > c.n && b.Backup.isSameTopic(t): // the number of partitions never falls
			c.n, c.by = saved, byBackup
		case saved > c.n:
			c.newer = c.rival == 0 && t.beganAfter(b.Backup.taken())
			c.rival = max(c.rival, saved)
		}
	}
	if c.rival <= c.n {
		c.rival = 0
	}
	return c
}

// beganAfter reports whether each partition has had no record, or has its very first one on some replica, with a later time.
func (t *topic) beganAfter(millis int64) bool {
	for _, replicas := range t.partitions {
		hasFirst := slices.ContainsFunc(replicas, func(r replica) bool { return r.Start == 0 && !r.Compacted && r.FirstTime > millis })
		if !hasFirst && slices.ContainsFunc(replicas, func(r replica) bool { return r.Start > 0 || r.Compacted }) {
			return false
		}
	}
	return true
}

func (b *builder) checkPartitionFlags() error {
	for _, name := range slices.Sorted(maps.Keys(b.Partitions)) {
		t, n := b.topic(name), b.Partitions[name]
		if t == nil {
			return errkind.Usage.Errorf("--partitions %s=%d: no replica of that topic is kept; check its name, or create it once the brokers run", name, n)
		}
		if last := slices.Max(t.numbers()); n <= last || n-last > maxMissing {
			return errkind.Usage.Errorf("--partitions %s=%d: the disks have partition %d; give a number from %d to %d, or leave the last partitions out with --ignore",
				name, n, last, last+1, int(last)+maxMissing)
		}
	}
	return nil
}

// lacksADisk reports whether the scans show that a disk is missing. Other signs of missing scans also
// have ordinary causes.
func (b *builder) lacksADisk() bool {
	used := map[kafka.BrokerID]bool{}
	for _, r := range b.leftOut {
		used[r.broker] = true
	}
	exposed := false // to the loss of one disk
	for _, t := range b.topics {
		_, most := t.replicaCounts()
		if t.missing() > 0 && len(t.leftOut) == 0 {
			unexplainedHoles := most == 1 && len(t.partitions) > 1 && !b.explainsHoles(t)
			if unexplainedHoles || isInternal(t.name) {
				return true
			}
		}
		exposed = exposed || most == 1 || t.missing() > 0
		for id := range t.perBroker {
			used[id] = true
		}
	}
	replaced := exposed && len(used) < len(b.brokers)
	return replaced || len(b.unscanned(b.Backup)) > 0 || b.hasGapInIDs() || slices.ContainsFunc(b.setAside[logscan.Future], folder.isOrphan)
}

// explainsHoles reports whether t's partitions without a folder are no sign of a lost disk. A scanned broker has been
// down since before t began, so it never made its folders, and the replicated topics have lost none of theirs.
func (d *Disks) explainsHoles(t *topic) bool {
	began := int64(math.MaxInt64)
	for _, r := range t.replicas() {
		if r.Start > 0 || r.Compacted {
			return false
		}
		began = min(began, r.Modified, cmp.Or(r.FirstTime, r.Modified))
	}
	missedIt := func(id kafka.BrokerID) bool { return 0 < d.lastActive[id] && d.lastActive[id] < began }
	witnesses := slicesx.Filter(d.topics, func(other *topic) bool {
		_, most := other.replicaCounts()
		return most > 1 && len(other.partitions) > 1
	})
	lacksFolders := func(other *topic) bool {
		fewest, most := other.replicaCounts()
		return fewest < most || other.missing() > 0
	}
	return slices.ContainsFunc(d.brokers, missedIt) && len(witnesses) > 0 && !slices.ContainsFunc(witnesses, lacksFolders)
}

// mayLackLastPartition reports whether t's last partition could have been on missing disks alone.
func (t *topic) mayLackLastPartition(count int32) bool {
	if isInternal(t.name) {
		return count != internalPartitions
	}
	_, most := t.replicaCounts()
	return most == 1 || t.missing() > 0
}

// countObstacles asks about all doubtful numbers of some topics at once.
func (b *builder) countObstacles(topics []*topic) []Obstacle {
	var doubtful, risks, examples []string
	lacksADisk := b.lacksADisk()
	for _, t := range topics {
		c := b.partitionCount(t)
		name := risk(riskCount, fmt.Sprint(t.name, "=", c.n))
		contested, exposed := c.rival > 0 && (lacksADisk || !c.newer), c.by == "" && lacksADisk && t.mayLackLastPartition(c.n)
		if b.accepted[name] || !contested && !exposed {
			continue
		}
		text := fmt.Sprintf("%s has %d", t.name, c.n)
		if c.rival > 0 {
			text += fmt.Sprintf(" (the backup or an ignored folder shows %d)", c.rival)
			examples = append(examples, fmt.Sprint(t.name, "=", c.rival))
		} else if isInternal(t.name) {
			text += fmt.Sprintf(" (Kafka's default is %d)", internalPartitions)
			examples = append(examples, fmt.Sprint(t.name, "=", max(c.n, internalPartitions)))
		}
		doubtful, risks = append(doubtful, text), append(risks, name)
	}
	if len(doubtful) == 0 {
		return nil
	}
	return []Obstacle{{Cause: "the last partitions of some topics may be missing, as when a disk is lost: " + humanize.Series(doubtful),
		Evidence: []string{"With another number of partitions, keys hash elsewhere, and groups do not find the offsets that have survived."},
		Choices: []Choice{
			{When: "for each topic that had more, add --partitions " + append(examples, "TOPIC=N")[0] + " or the like; the missing partitions start empty"},
			b.choice("if these numbers are right", effect{accept: risks}, nil)}}}
}

// accountCounts says where the numbers of partitions come from.
func (b *builder) accountCounts() {
	a, lacksADisk := &b.result.Account, b.lacksADisk()
	given, guessed := map[string][]string{}, map[int32][]string{}
	var unusual []string
	for _, t := range b.topics {
		c := b.partitionCount(t)
		switch {
		case c.by == byFlag || c.by == byBackup && c.n > c.onDisks:
			given[c.by] = append(given[c.by], fmt.Sprintf("%s has %s", t.name, humanize.Counted(int(c.n), "partition")))
		case c.by != "":
		case isInternal(t.name) && c.n != internalPartitions:
			unusual = append(unusual, fmt.Sprintf("%s has %s", t.name, humanize.Counted(int(c.n), "partition")))
		case lacksADisk || c.rival > 0 || len(b.signs) > 0 && t.mayLackLastPartition(c.n):
			guessed[c.n] = append(guessed[c.n], t.name)
		}
	}
	say(&a.Known, len(given[byBackup]) > 0, "from the backup, that %s, more than the disks show", humanize.Series(given[byBackup]))
	say(&a.Known, len(given[byFlag]) > 0, "from --partitions, that %s", humanize.Series(given[byFlag]))
	say(&a.Guessed, len(unusual) > 0, "that %s, although Kafka's default is %d; if the brokers' files have another number, set it with --partitions, "+
		"or groups and transactions will not find their state", humanize.Series(unusual), internalPartitions)
	counts := slicesx.Map(slices.Sorted(maps.Keys(guessed)), func(n int32) string { return fmt.Sprintf("%d for %s", n, humanize.Series(guessed[n])) })
	say(&a.Guessed, len(counts) > 0, "the numbers of partitions, although a missing disk may have had the last ones: %s; --partitions sets a number", strings.Join(counts, "; "))
}
