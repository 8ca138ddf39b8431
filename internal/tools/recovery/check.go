package recovery

import (
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Comparison says what a restore of a backup would do to the scanned cluster.
type Comparison struct {
	Brokers  []kafka.BrokerID `json:"brokers"` // that were scanned
	Losses   []Loss           `json:"losses"`
	Problems []string         `json:"problems"` // other harm, and reasons why Losses may be incomplete
}

// Loss is a range of records that a restore would take from a partition's readers.
type Loss struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// Effect is "truncated" if the brokers would delete the records, and "hidden" if they would
	// stay on a disk.
	Effect string `json:"effect"`
	From   int64  `json:"from"`
	To     int64  `json:"to"` // exclusive
	Why    string `json:"why"`
}

// Check compares a backup with the disks. It assumes the worst order in which the brokers can
// start. If the newest replicas cannot be told, the error is an Undecided.
func Check(d *Disks, b *Backup) (*Comparison, error) {
	d, err := d.decide(b, func(d *Disks) []Obstacle {
		obstacles, _ := d.conflicts(b)
		return obstacles
	})
	if err != nil {
		return nil, err
	}
	c := &Comparison{Brokers: d.brokers, Losses: []Loss{}, Problems: slices.Concat([]string{}, b.header.Warnings)}
	var outdated, leaderless []kafka.TopicPartition
	var absent, deleting []string
	for _, t := range d.topics {
		old, namesake := b.topic(t), b.cluster.Topic(t.name)
		if namesake != nil && namesake.Deleting { // brokers delete by name
			deleting = append(deleting, t.name)
		} else if old == nil {
			absent = append(absent, t.name)
		}
		for _, n := range t.numbers() {
			tp, replicas := kafka.TopicPartition{Topic: t.name, Partition: n}, t.partitions[n]
			best, p := leaders(replicas)[0], b.cluster.Partition(tp)
			loss := Loss{Topic: t.name, Partition: n, Effect: "hidden", From: best.Start, To: best.End}
			switch {
			case p == nil:
				loss.Why = "the backup does not have the partition"
			case namesake.Deleting:
				loss.Effect, loss.Why = "truncated", "the backup has a request to delete the topic"
			case old == nil:
				loss.Why = "the backup has an earlier topic of this name, with another id"
			default:
				loss.worstLeader(p, replicas, b.allowsUnclean(old))
				if p.State.Status == zkmeta.Present && p.State.Payload.Emptied() && !b.allowsUnclean(old) {
					leaderless = append(leaderless, tp)
				}
				if slices.ContainsFunc(replicas, func(r replica) bool { return r.maxEpoch() > p.State.Payload.LeaderEpoch }) {
					outdated = append(outdated, tp)
				}
			}
			if loss.From < loss.To {
				c.Losses = append(c.Losses, loss)
			}
		}
	}
	unscanned := d.unscanned(b)
	say(&c.Problems, len(unscanned) > 0, "there is no scan of %s, so records that are only there were not compared, and its replicas count as empty", humanize.Brokers(unscanned))
	say(&c.Problems, len(absent) > 0, "topics would vanish: %s", humanize.List(absent))
	say(&c.Problems, len(deleting) > 0, "topics would be deleted: %s", humanize.List(deleting))
	say(&c.Problems, len(leaderless) > 0, `the ISR of %s would be empty, so there would be no leader until you run "elect unclean"`, humanize.List(leaderless))
	say(&c.Problems, len(outdated) > 0, "the leader epochs of %s would go back, so replicas can diverge, followers can truncate the records of later epochs and then lead, "+
		"and running clients ignore the new leaders", humanize.List(outdated))
	say(&c.Problems, d.maxProducerID > b.producerIDs(), "the producer ids from %d to %d would be given out again, and producers that get them fail or lose records", b.producerIDs()+1, d.maxProducerID)
	c.Problems = append(c.Problems, d.contradictions(b)...)
	return c, nil
}

// allowsUnclean reports whether the topic, or else a dynamic broker setting, allows an unclean
// election. The brokers' files, which can allow it too, are unknown.
func (b *Backup) allowsUnclean(t *zkmeta.Topic) bool {
	if value, ok := t.Config.Payload[uncleanElection]; ok {
		return isTrue(value)
	}
	for _, config := range b.cluster.BrokerConfigs {
		if isTrue(config.Payload[uncleanElection]) {
			return true
		}
	}
	return false
}

// worstLeader narrows l, which covers the newest replica, to what the backup's worst possible leader lacks.
func (l *Loss) worstLeader(p *zkmeta.Partition, replicas []replica, unclean bool) {
	best, electable := leaders(replicas)[0], p.State.Payload.ISR
	if unclean || p.State.Status != zkmeta.Present {
		electable = p.Replicas
	}
	l.From = l.To
	for _, id := range electable {
		kept := best.Start
		if i := slices.Index(brokersOf(replicas), id); i >= 0 {
			kept = max(kept, compare(best, replicas[i]).shared)
		}
		if kept < l.From {
			l.From, l.Why = kept, fmt.Sprintf("broker %d lacks them, and leads if it starts first", id)
		}
	}
	// They survive on a broker that the backup does not make a follower.
	if !slices.ContainsFunc(replicas, func(r replica) bool {
		return r.End == best.End && r.LastEpoch == best.LastEpoch && !slices.Contains(p.Replicas, r.broker)
	}) {
		l.Effect = "truncated"
	}
}
