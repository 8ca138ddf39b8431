package reassign

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// Which moves share their reads and writes (DESIGN.md#reassignments).

// fewMoves is the largest number of moves that run one by one, as in Kafka. More share their writes.
const fewMoves = 16

// moveBatches splits a list into the groups that share their writes.
func moveBatches[T any](all []T, kafkaOrder bool) [][]T {
	if len(all) > fewMoves && !kafkaOrder {
		return [][]T{all}
	}
	return slices.Collect(slices.Chunk(all, 1))
}

// movesStart notes that a group of n moves starts.
func (rm *Manager) movesStart(n int) {
	large := n > fewMoves
	earlierGoesOn := rm.manyMoves && rm.State.AnyMoving()
	rm.manyMoves = large || earlierGoesOn
}

// endingBatches is moveBatches for phase B. Moves that started together reach it a few at a time, as each leader
// reports, and still share their writes.
func (rm *Manager) endingBatches(ps []*statemachine.Partition) [][]*statemachine.Partition {
	batches := moveBatches(ps, rm.Settings.KafkaOrder)
	if rm.manyMoves && len(ps) > 0 {
		batches = [][]*statemachine.Partition{ps}
	}
	if rm.manyMoves || len(ps) > fewMoves {
		// They come from several leaders, and every step would otherwise sort its replicas and requests.
		slices.SortFunc(ps, func(a, b *statemachine.Partition) int { return a.TopicPartition.Compare(b.TopicPartition) })
	}
	return batches
}

// reusable returns the states that phase U has read if phase A may plan from them, and otherwise nil. Kafka reads them
// again. So must the flow before 2.4, which may have written since its read.
func (rm *Manager) reusable(zk statemachine.States) statemachine.States {
	if rm.Settings.KafkaOrder || rm.Settings.Policy() == reassignment.TwelveSteps {
		return nil
	}
	return zk
}
