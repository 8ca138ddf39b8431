package controller

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/deletion"
	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/decide"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// Before Kafka deletes a topic's replicas it takes them out of their ISRs, with one write each,
// although no broker is told the result and the znodes are about to go. Where nothing is in a
// large deletion's way these writes are owed instead. They are made if the topic is still there after
// isrGrace, or a broker fails, so a deletion that stalls leaves the same states (adr/0018).
const isrGrace = 250 * time.Millisecond

// isrsDue is the timer event that ends isrGrace.
type isrsDue struct{}

func (isrsDue) Kind() events.Kind { return events.TopicDeletionKind }
func (isrsDue) Name() string      { return "DeletionISRsDue" }
func (isrsDue) Retryable()        {}

func (c *Controller) onISRsDue(ctx context.Context, e isrsDue) error {
	c.scheduled.cancel(e)
	return c.writeOwedISRs(ctx, slices.Sorted(maps.Keys(c.owedISRs)))
}

// fewDeletions is the largest number of partitions whose deletion shows every write, as in Kafka.
const fewDeletions = 16

// offlineForDeletion takes rs, the sorted live replicas of a deletion that starts, offline.
func (c *Controller) offlineForDeletion(ctx context.Context, s deletion.Start, rs []statemachine.Replica) error {
	if c.opts.KafkaOrder || c.opts.DeletionLinger > 0 || len(s.All) <= fewDeletions {
		return c.moveReplicas(ctx, rs, statemachine.OfflineReplica)
	}
	atOnce := setOf(s.Ineligible)
	for _, r := range rs {
		// The next controller tells by the missing leader that it need not wait for a move.
		if !r.HasLeadership || c.state.Moving(r.TopicPartition) {
			atOnce[r.TopicPartition.Topic] = true
		}
	}
	var now, later []statemachine.Replica
	for _, r := range rs {
		if atOnce[r.TopicPartition.Topic] {
			now = append(now, r)
		} else {
			later = append(later, r)
		}
	}
	plan := decide.PlanReplicas(later, statemachine.OfflineReplica)
	c.reportFailures(plan.Failures)
	for _, r := range plan.LeaveISR { // each is sent a StopReplica when its deletion starts
		c.setReplica(r, statemachine.OfflineReplica)
		c.owedISRs[r.TopicPartition.Topic] = append(c.owedISRs[r.TopicPartition.Topic], r)
	}
	if len(plan.LeaveISR) > 0 {
		c.schedule(isrGrace, isrsDue{})
	}
	return c.moveReplicas(ctx, now, statemachine.OfflineReplica)
}

// writeOwedISRs makes the writes that offlineForDeletion has put off for some topics.
func (c *Controller) writeOwedISRs(ctx context.Context, topics []string) error {
	var rs []statemachine.Replica
	for _, name := range topics {
		rs = append(rs, c.owedISRs[name]...)
	}
	if err := c.removeFromISRs(ctx, sortedReplicas(rs), nil, func(statemachine.Replica) {}); err != nil {
		return err
	}
	for _, name := range topics {
		delete(c.owedISRs, name)
	}
	return nil
}
