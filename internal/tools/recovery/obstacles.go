package recovery

import (
	"fmt"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/logscan"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func formatTime(millis int64) string {
	return time.UnixMilli(millis).UTC().Format("2006-01-02T15:04:05.000Z")
}

// internalReplicas is Kafka's default for its internal topics.
const internalReplicas = 3

func isInternal(topic string) bool {
	return topic == kafka.OffsetsTopic || topic == kafka.TransactionTopic
}

// signsOfMissingScans returns what suggests that a broker or a log directory was not scanned.
// Nothing on the disks lists the brokers, so there can be no proof.
func (d *Disks) signsOfMissingScans(b *Backup) (signs []string) {
	if absent := d.unscanned(b); len(absent) > 0 {
		signs = append(signs, "the backup also has "+humanize.Brokers(absent))
	}
	if d.hasGapInIDs() {
		signs = append(signs, "the broker ids have a gap")
	}
	var holes, uneven []string
	for _, t := range d.topics {
		if t.missing() > 0 {
			holes = append(holes, t.name)
		}
		if fewest, most := t.replicaCounts(); fewest != most {
			uneven = append(uneven, t.name)
		} else if isInternal(t.name) && most < internalReplicas {
			signs = append(signs, fmt.Sprintf("%s has %s, fewer than Kafka's default", t.name, humanize.Counted(most, "replica")))
		}
	}
	if len(holes) > 0 {
		signs = append(signs, "some partitions of "+topicList(holes)+" are on no disk, as also when a deletion was under way")
	}
	if len(uneven) > 0 {
		signs = append(signs, "the partitions of "+topicList(uneven)+" differ in their number of replicas, as also when a reassignment was under way")
	}
	for _, f := range d.setAside[logscan.Future] {
		if f.isOrphan() {
			signs = append(signs, fmt.Sprintf("%s is a copy of a replica in a log directory that was not scanned", f))
		}
	}
	return signs
}

func (d *Disks) hasGapInIDs() bool {
	return int(d.brokers[len(d.brokers)-1]-d.brokers[0]) >= len(d.brokers)
}

// unscanned returns the backup's brokers of which there is no scan.
func (d *Disks) unscanned(b *Backup) []kafka.BrokerID {
	return slices.DeleteFunc(b.brokers(), func(id kafka.BrokerID) bool { return slices.Contains(d.brokers, id) })
}

// missing counts the partitions below the highest that have no replica.
func (t *topic) missing() int { return int(slices.Max(t.numbers())) + 1 - len(t.partitions) }

func (t *topic) replicaCounts() (fewest, most int) {
	counts := slicesx.Map(t.numbers(), func(n int32) int { return len(t.partitions[n]) })
	return slices.Min(counts), slices.Max(counts)
}
