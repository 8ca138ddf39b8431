package controller

import (
	"context"
	"slices"

	"github.com/zkcontroller/zkcontroller/controller/internal/zkreassign/notes"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/reassign"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// fastPaths saves round trips to ZooKeeper where Kafka's controller takes one step at a time. Each path ends with the
// leaders and ISRs of Kafka's steps, and Options.KafkaOrder turns them all off, so that tests can compare the two.
//
//	fast.go               reading ahead (adr/0019), and reassignments that share their writes (adr/0011)
//	fast_offline.go       the elections and ISR changes of a broker's failure in one write (adr/0019)
//	fast_newtopics.go     CreateTopics in one transaction (adr/0010)
//	fast_topicwatches.go  fewer listings of /brokers/topics during a burst (adr/0010)
//	fast_deletion.go      one write for each state in a large deletion (adr/0018)
type fastPaths struct {
	c         *Controller
	watches   topicWatches
	manyMoves bool // more than fewMoves have started together, and moves have been in progress ever since
}

// readAhead makes the reads of the next steps in one round trip; see readahead.Store.Fetch.
func (f *fastPaths) readAhead(ctx context.Context, reads ...[]zkpaths.Read) {
	if !f.c.opts.KafkaOrder {
		f.c.ahead.Fetch(ctx, slices.Concat(reads...))
	}
}

// readAheadOfFailover makes the reads that precede the topics in two round trips. The second has what must be read
// after a directory is watched. Deletion markers are read last, as in Kafka: an operator may still remove one.
func (f *fastPaths) readAheadOfFailover(ctx context.Context) {
	c := f.c
	dirs := []string{zkpaths.LogDirNotifications, zkpaths.ISRNotifications, zkpaths.ConfigChanges, zkpaths.BrokerIDs, zkpaths.BrokerTopics}
	f.readAhead(ctx, []zkpaths.Read{{Op: zkpaths.GetData, Path: zkpaths.Feature}, notes.List}, adminWatches, slicesx.Map(dirs, watchedList))
	registered, _ := c.ahead.Peek(watchedList(zkpaths.BrokerIDs))
	ids, _ := parseBrokerIDs(registered.Children)
	f.readAhead(ctx, c.brokerConfigReads(), c.brokerConfigReads(), registrationReads(ids))
}

// readStatesExcept is readStates, but takes the states in written from there. It reuses ps.
func (f *fastPaths) readStatesExcept(ctx context.Context, ps []*statemachine.Partition, written []statemachine.PartitionChange) (states, error) {
	c := f.c
	if len(written) == 0 || c.opts.KafkaOrder {
		return c.readStates(ctx, ps, false)
	}
	zk := make(states, len(ps))
	for _, ch := range written {
		if ch.Leadership != nil {
			zk[ch.Partition] = statemachine.ZKState{Leadership: *ch.Leadership}
		}
	}
	ps = slices.DeleteFunc(ps, func(p *statemachine.Partition) bool { _, ok := zk[p]; return ok })
	return zk, c.readStatesInto(ctx, zk, ps, false)
}

// fewMoves is the largest number of moves that run one by one, as in Kafka. More share their writes.
const fewMoves = 16

// moveBatches splits a list into the groups that share their writes.
func moveBatches[T any](f *fastPaths, all []T) [][]T {
	if len(all) > fewMoves && !f.c.opts.KafkaOrder {
		return [][]T{all}
	}
	return slices.Collect(slices.Chunk(all, 1))
}

// movesStart notes that a group of n moves starts.
func (f *fastPaths) movesStart(n int) {
	large := n > fewMoves && !f.c.rec.replaysRevision1()
	earlierGoesOn := f.manyMoves && f.c.state.AnyMoving()
	f.manyMoves = large || earlierGoesOn
}

// inLargePlan reports whether the moves in progress share their writes.
func (f *fastPaths) inLargePlan() bool { return f.manyMoves }

// endingBatches is moveBatches for phase B. Moves that started together reach it a few at a time, as each leader
// reports, and still share their writes.
func (f *fastPaths) endingBatches(ps []*statemachine.Partition) [][]*statemachine.Partition {
	batches := moveBatches(f, ps)
	if f.manyMoves && len(ps) > 0 {
		batches = [][]*statemachine.Partition{ps}
	}
	if f.manyMoves || len(ps) > fewMoves {
		// They come from several leaders, and every step would otherwise sort its replicas and requests.
		slices.SortFunc(ps, func(a, b *statemachine.Partition) int { return a.TopicPartition.Compare(b.TopicPartition) })
	}
	return batches
}

// reusable returns the states that phase U has read if phase A may plan from them, and otherwise nil. Kafka reads them
// again. So must the flow before 2.4, which may have written since its read.
func (f *fastPaths) reusable(zk states) states {
	if f.c.opts.KafkaOrder || f.c.policy == reassign.TwelveSteps {
		return nil
	}
	return zk
}
