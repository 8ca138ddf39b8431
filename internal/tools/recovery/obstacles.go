package recovery

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/logscan"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Obstacle is something in the scans that only the operator can decide.
type Obstacle struct {
	Cause   string
	Choices []Choice // the likeliest first
}

// Choice is one way past an Obstacle.
type Choice struct {
	When  string
	Flags []string // to add to the command; none if When is all there is to do
}

const metadataTopic = "__cluster_metadata"

// conflicts returns the reasons why some replicas cannot be compared with the others.
func (d *Disks) conflicts() (all []Obstacle) {
	for _, t := range d.topics {
		if t.name == metadataTopic {
			all = append(all, Obstacle{Cause: "the brokers have a copy of KRaft's metadata log, so a migration to KRaft had begun", Choices: []Choice{
				{When: "if it was under way, the KRaft controllers have the metadata, and these znodes would contradict them: do not rebuild"},
				{"if it was rolled back", ignoreFlags(metadataTopic)}}})
		} else if o, ok := t.recreated(); ok {
			all = append(all, o)
		} else {
			all = append(all, t.damage()...)
		}
	}
	return all
}

func ignoreFlags(selectors ...string) (flags []string) {
	for _, s := range selectors {
		flags = append(flags, "--ignore", s)
	}
	return flags
}

// recreated looks for folders that are left from an earlier topic of the same name. Their epochs
// can be the higher ones, so they would become leaders and have the real records truncated.
func (t *topic) recreated() (Obstacle, bool) {
	var kinds [][]replica
	ids := t.ids()
	cause := "has the topic ids " + humanize.List(ids)
	for _, id := range ids {
		kinds = append(kinds, slices.DeleteFunc(t.replicas(), func(r replica) bool { return r.TopicID != id }))
	}
	if len(ids) < 2 {
		cause, kinds = "has replicas with other records at the same offsets", t.splitByTime()
	}
	if len(kinds) < 2 {
		return Obstacle{}, false
	}
	slices.SortStableFunc(kinds, func(a, b []replica) int { return int(lastTime(b) - lastTime(a)) })
	o := Obstacle{Cause: fmt.Sprintf("topic %s %s, so it was probably deleted and created again while a broker kept old folders", t.name, cause)}
	for i, keep := range kinds {
		when := "no records"
		if last := lastTime(keep); last > 0 {
			when = "last record of " + formatTime(last)
		}
		others := slices.Concat(slices.Delete(slices.Clone(kinds), i, i+1)...)
		o.Choices = append(o.Choices, Choice{fmt.Sprintf("to keep the one on %s (%s)", humanize.Brokers(slicesx.SortedSet(brokersOf(keep))), when),
			ignoreFlags(slicesx.Map(others, replica.selector)...)})
	}
	return o, true
}

// splitByTime tells two topics apart where replicas have no ids. Replicas of one partition that
// share offsets also share times. If all records of one are older than all of the other, it
// returns the topic's replicas from before and after that.
func (t *topic) splitByTime() [][]replica {
	for _, n := range t.numbers() {
		for _, old := range t.partitions[n] {
			for _, young := range t.partitions[n] {
				if old.TopicID != "" && young.TopicID != "" || !old.precedes(young) {
					continue
				}
				isOld := func(r replica) bool { return r.LastTime > 0 && r.LastTime < young.FirstTime && r.broker == old.broker }
				return [][]replica{slices.DeleteFunc(t.replicas(), isOld), slices.DeleteFunc(t.replicas(), func(r replica) bool { return !isOld(r) })}
			}
		}
	}
	return nil
}

// precedes reports whether r and later share offsets that they cannot both have from one leader.
func (r replica) precedes(later replica) bool {
	if r.LastTime == 0 || r.Compacted || later.Compacted || max(r.Start, later.Start) >= min(r.End, later.End) {
		return false
	}
	// A former leader may have only records that were never committed. The others have a later epoch then.
	replaced := len(later.Epochs) > 0 && later.Epochs[0].Epoch > r.maxEpoch()
	return !replaced && max(r.FirstTime, r.LastTime) < min(later.FirstTime, later.LastTime)
}

func lastTime(replicas []replica) (last int64) {
	for _, r := range replicas {
		last = max(last, r.LastTime)
	}
	return last
}

func formatTime(millis int64) string { return time.UnixMilli(millis).UTC().Format(time.RFC3339) }

// damage returns an obstacle for each damaged replica that has an intact one beside it. How far it
// reached is unknown, so rule 1 cannot choose between them.
func (t *topic) damage() (all []Obstacle) {
	for _, r := range t.replicas() {
		if r.Damage == "" || len(t.partitions[r.Partition]) == 1 {
			continue
		}
		others := slices.DeleteFunc(slices.Clone(t.partitions[r.Partition]), func(other replica) bool { return other == r })
		best := newest(others)
		all = append(all, Obstacle{Cause: fmt.Sprintf("%s is damaged: %s", r, r.Damage), Choices: []Choice{
			{fmt.Sprintf("to do without it (it is readable up to offset %d, and broker %d has the records up to %d)", r.End, best.broker, best.End), ignoreFlags(r.selector())},
			{When: "if it has records that no other replica has, repair its files and scan the broker again"}}})
	}
	return all
}

// Kafka's default layout of its internal topics.
const internalPartitions, internalReplicas = 50, 3

func isInternal(topic string) bool {
	return topic == kafka.OffsetsTopic || topic == kafka.TransactionTopic
}

// signsOfMissingScans returns what suggests that a broker or a log directory was not scanned.
// Nothing on the disks lists the brokers, so there can be no proof.
func (d *Disks) signsOfMissingScans(b *Backup) (signs []string) {
	if absent := slices.DeleteFunc(b.brokers(), func(id kafka.BrokerID) bool { return slices.Contains(d.brokers, id) }); len(absent) > 0 {
		signs = append(signs, "the backup also has "+humanize.Brokers(absent))
	}
	if first, last := d.brokers[0], d.brokers[len(d.brokers)-1]; int(last-first) >= len(d.brokers) {
		signs = append(signs, "the broker ids have a gap")
	}
	var holes, uneven []string
	for _, t := range d.topics {
		if t.missing() > 0 {
			holes = append(holes, t.name)
		}
		if fewest, most := t.replicaCounts(); fewest != most {
			uneven = append(uneven, t.name)
		} else if isInternal(t.name) && (most < internalReplicas || len(t.partitions) < internalPartitions) {
			signs = append(signs, fmt.Sprintf("%s has %s of %s, less than Kafka's default", t.name,
				humanize.Counted(len(t.partitions), "partition"), humanize.Counted(most, "replica")))
		}
	}
	if len(holes) > 0 {
		signs = append(signs, "some partitions of "+humanize.List(holes)+" are on no disk, as also when a deletion was under way")
	}
	if len(uneven) > 0 {
		signs = append(signs, "the partitions of "+humanize.List(uneven)+" differ in their number of replicas, as also when a reassignment was under way")
	}
	for _, f := range d.setAside[logscan.Future] {
		name, _, _ := strings.Cut(f.Name[len(f.Topic):], ".")
		if tp, err := kafka.ParseTopicPartition(f.Topic + name); err == nil && !slices.Contains(brokersOf(d.replicasOf(tp)), f.broker) {
			signs = append(signs, fmt.Sprintf("%s is a copy of a replica in a log directory that was not scanned", f))
		}
	}
	return signs
}

func (d *Disks) replicasOf(tp kafka.TopicPartition) []replica {
	i, ok := slices.BinarySearchFunc(d.topics, tp.Topic, func(t *topic, name string) int { return strings.Compare(t.name, name) })
	if !ok {
		return nil
	}
	return d.topics[i].partitions[tp.Partition]
}

// missing counts the partitions below the highest that have no replica.
func (t *topic) missing() int { return int(slices.Max(t.numbers())) + 1 - len(t.partitions) }

func (t *topic) replicaCounts() (fewest, most int) {
	counts := slicesx.Map(t.numbers(), func(n int32) int { return len(t.partitions[n]) })
	return slices.Min(counts), slices.Max(counts)
}

// Undecided is the error for scans with obstacles.
type Undecided []Obstacle

// Error lists the causes.
func (u Undecided) Error() string {
	return strings.Join(slicesx.Map(u, func(o Obstacle) string { return o.Cause }), "; ")
}
