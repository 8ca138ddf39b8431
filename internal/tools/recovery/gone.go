package recovery

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// markGone marks the replicas of the brokers that will not start again.
func (d *Disks) markGone(brokers []kafka.BrokerID) error {
	if len(kafka.Without(brokers, d.brokers)) > 0 || len(kafka.Without(d.brokers, brokers)) == 0 {
		return errkind.Usage.Errorf("--gone names %s, but the scans are of %s; name only scanned brokers, and not all of them",
			humanize.Brokers(brokers), humanize.Brokers(d.brokers))
	}
	for _, t := range d.topics {
		for _, replicas := range t.partitions {
			for i := range replicas {
				replicas[i].gone = slices.Contains(brokers, replicas[i].broker)
			}
		}
	}
	return nil
}

func surviving(replicas []replica) []replica {
	return slicesx.Filter(replicas, func(r replica) bool { return !r.gone })
}

func onlyGone(replicas []replica) []replica {
	return slicesx.Filter(replicas, func(r replica) bool { return r.gone })
}

// onlyOnGone returns an obstacle if only brokers that will not start again could lead some partitions.
func (d *Disks) onlyOnGone(topics []*topic) []Obstacle {
	var v revival
	for _, t := range topics {
		for _, n := range t.numbers() {
			if able := leaders(t.partitions[n]); len(surviving(able)) == 0 && slices.ContainsFunc(able, func(r replica) bool { return r.End > 0 }) {
				v.add("", t.partitions[n], func(r replica) bool { return r.gone }, 0)
			}
		}
	}
	if len(v.risky) == 0 {
		return nil
	}
	return []Obstacle{{Cause: "the newest records of some partitions are on a broker that --gone names: " + humanize.List(v.risky), Candidates: candidates(v.replicas, nil), Choices: []Choice{
		// A crash leaves the indexes unfinished. A broker that stopped cleanly would trust them, and take the records for expired.
		{When: "to keep them, copy these folders into the log directory of another broker, in place of its own, " +
			"delete the .index and .timeindex files in the copies, and scan that broker again"},
		d.choice("to do without them", effect{leaveOut: v.risky}, &v.leave)}}}
}

// countGone notes the older records that stay behind on brokers that are gone.
func (t *tally) countGone(gone []replica, leader replica) {
	for _, r := range gone {
		if ranges := compare(leader, r).truncated(); len(ranges) > 0 {
			t.onGone = append(t.onGone, fmt.Sprintf("%s (offsets %s)", r, strings.Join(ranges, " and ")))
		}
	}
}
