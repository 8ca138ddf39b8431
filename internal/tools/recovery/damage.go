package recovery

import (
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
)

func (r replica) isDamaged() bool { return r.Damage != "" }

// damaged returns the replicas of each partition that has a damaged replica and another. How far the
// damaged one reached is unknown, so rule 1 cannot choose between them.
func (t *topic) damaged() (partitions [][]replica) {
	for _, n := range t.numbers() {
		if replicas := t.partitions[n]; len(replicas) > 1 && slices.ContainsFunc(replicas, replica.isDamaged) {
			partitions = append(partitions, replicas)
		}
	}
	return partitions
}

// newestReadable prefers an intact replica to an equal one that is damaged.
func newestReadable(replicas []replica) replica {
	return newestByEpoch(toEnd(replicas, replica.isDamaged))
}

// damageObstacles asks once about the partitions that are damaged on the same brokers and have the same
// choices. None is recommended, since the prices count only the records that can be read.
func (d *Disks) damageObstacles(partitions [][]replica) []Obstacle {
	return slicesx.Map(grouped(partitions, func(replicas []replica) string {
		damaged := slicesx.Filter(replicas, replica.isDamaged)
		return fmt.Sprint(brokersOf(damaged), len(damaged) == len(replicas), newestReadable(replicas).isDamaged())
	}), d.damageObstacle)
}

func (d *Disks) damageObstacle(partitions [][]replica) Obstacle {
	var damaged, outdone []replica
	var withDamaged, withIntact Price
	for _, replicas := range partitions {
		best, bad := newestReadable(replicas), slicesx.Filter(replicas, replica.isDamaged)
		others := slicesx.Filter(replicas, func(r replica) bool { return r != best })
		damaged, outdone, withDamaged = append(damaged, bad...), append(outdone, others...), withDamaged.plus(priceBeside(best, others))
		if intact := slicesx.Filter(replicas, func(r replica) bool { return !r.isDamaged() }); len(intact) > 0 {
			withIntact = withIntact.plus(priceBeside(newestByEpoch(intact), bad))
		}
	}
	first := partitions[0]
	choices := []Choice{{When: "if a damaged replica has records that no other replica has, repair its files and scan the broker again"}}
	if newestReadable(first).isDamaged() {
		choices = append(choices, d.choice("to keep only the damaged replica, which is still the newest", effect{leaveOut: outdone}, &withDamaged))
	}
	if slices.ContainsFunc(first, func(r replica) bool { return !r.isDamaged() }) {
		choices = append(choices, d.choice("to leave out what is damaged", effect{leaveOut: damaged}, &withIntact))
	}
	if !newestReadable(first).isDamaged() {
		slices.Reverse(choices)
	}
	return Obstacle{Cause: humanize.List(slicesx.Map(damaged, func(r replica) string { return fmt.Sprintf("%s is damaged: %s", r, r.Damage) })),
		Candidates: candidates(slices.Concat(partitions...), nil), Evidence: []string{"The prices count only the records before the damage."}, Choices: choices}
}
