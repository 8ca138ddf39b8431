package dispatch

import (
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// finishWithin is how long a channel goes on with deletions after the controller has lost its role.
const finishWithin = 2 * time.Second

// keepDeletions makes a channel that is about to be stopped deliver the deletions of replicas that reassignments
// have removed. If the successor is Kafka's controller, it repeats every request but these (DESIGN.md#reassignments).
// They are no more than late: a broker that has heard from the successor refuses them.
func (c *channel) keepDeletions() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.finishing = c.mayOweDeletions()
	if c.finishing {
		time.AfterFunc(finishWithin, c.cancel)
	}
}

// mayOweDeletions needs c.mu. Requests that are being merged cannot be looked at.
func (c *channel) mayOweDeletions() bool {
	return c.inFlight && c.deleting || c.coalescing > 0 || slices.ContainsFunc(c.queue, deletesRemoved)
}

func deletions(q []item) []item {
	return slices.DeleteFunc(q, func(it item) bool { return !deletesRemoved(it) })
}

func deletesRemoved(it item) bool {
	r, ok := it.req.(*control.StopReplicaRequest)
	return ok && slices.ContainsFunc(r.Partitions, func(p control.StopPartition) bool {
		return p.Delete && p.LeaderEpoch != kafka.EpochDuringDelete
	})
}
