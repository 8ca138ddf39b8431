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
	Cause string
	// Candidates has a row for each replica in question, under CandidateColumns. Evidence has sentences
	// about the first partition among them.
	Candidates [][]string
	Evidence   []string
	Choices    []Choice // the likeliest first
}

// Choice is one way past an Obstacle.
type Choice struct {
	When  string
	Flags []string // to add to the command; none if When is all there is to do
}

// conflicts returns the reasons why some replicas cannot be compared with the others.
func (d *Disks) conflicts() (all []Obstacle) {
	for _, t := range d.topics {
		if t.name == logscan.MetadataTopic {
			all = append(all, Obstacle{Cause: "the brokers have a copy of KRaft's metadata log, so a migration to KRaft had begun", Choices: []Choice{
				{When: "if it was under way, the KRaft controllers have the metadata, and these znodes would contradict them: do not rebuild"},
				{"if it was rolled back", ignoreFlags(logscan.MetadataTopic)}}})
		} else if o, ok := t.leftovers(); ok {
			all = append(all, o)
		} else if damage := t.damage(); len(damage) > 0 {
			all = append(all, damage...)
		} else {
			all = append(all, t.disagreements()...)
		}
	}
	return append(all, d.unknowns()...)
}

func ignoreFlags(selectors ...string) (flags []string) {
	for _, s := range selectors {
		flags = append(flags, "--ignore", s)
	}
	return flags
}

func formatTime(millis int64) string {
	return time.UnixMilli(millis).UTC().Format("2006-01-02T15:04:05.000Z")
}

// damage returns an obstacle for each partition that has a damaged replica and another. How far the
// damaged one reached is unknown, so rule 1 cannot choose between them.
func (t *topic) damage() (all []Obstacle) {
	for _, n := range t.numbers() {
		replicas := t.partitions[n]
		damaged := slicesx.Filter(replicas, func(r replica) bool { return r.Damage != "" })
		if len(damaged) == 0 || len(replicas) == 1 {
			continue
		}
		intact := slicesx.Filter(replicas, func(r replica) bool { return r.Damage == "" })
		best := newestByEpoch(slices.Concat(intact, damaged))
		ignoring := func(some []replica) []string { return ignoreFlags(slicesx.Map(some, replica.selector)...) }
		choices := []Choice{{When: "if it has records that no other replica has, repair its files and scan the broker again"}}
		if best.Damage != "" {
			choices = append(choices, Choice{fmt.Sprintf("to keep only the damaged replica on broker %d, which is still the newest and is readable up to offset %d", best.broker, best.End),
				ignoring(slicesx.Filter(replicas, func(r replica) bool { return r != best }))})
		}
		if len(intact) > 0 {
			rest := newestByEpoch(intact)
			choices = append(choices, Choice{fmt.Sprintf("to do without it (it is readable up to offset %d, and broker %d has the records up to %d)", newestByEpoch(damaged).End, rest.broker, rest.End), ignoring(damaged)})
		}
		if best.Damage == "" {
			slices.Reverse(choices)
		}
		all = append(all, Obstacle{Cause: strings.Join(slicesx.Map(damaged, func(r replica) string { return fmt.Sprintf("%s is damaged: %s", r, r.Damage) }), "; "),
			Candidates: candidates(replicas), Choices: choices})
	}
	return all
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

// Undecided is the error for scans with obstacles.
type Undecided []Obstacle

// Error lists the causes.
func (u Undecided) Error() string {
	return strings.Join(slicesx.Map(u, func(o Obstacle) string { return o.Cause }), "; ")
}
