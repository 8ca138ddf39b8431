package zkshell

import (
	"context"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// protectPlan refuses the reassignments that "reassign execute" refuses because they could delete a partition's last
// good copy. Entries that the znode has already must not block the repair of others.
func (c *Change) protectPlan(ctx context.Context) error {
	moves, err := zkpaths.DecodeReassignments(c.request.Data, false)
	if err != nil {
		return err
	}
	if c.Before != nil {
		old, _ := zkpaths.DecodeReassignments(c.seen[0].Data, false) // a damaged plan has no entries
		targets := make(map[kafka.TopicPartition][]kafka.BrokerID, len(old))
		for _, m := range old {
			targets[m.Partition] = m.Replicas
		}
		moves = slicesx.Filter(moves, func(m zkpaths.Reassignment) bool { return !slices.Equal(targets[m.Partition], m.Replicas) })
	}
	dangers, err := clusteradmin.MoveDangers(ctx, clusteradmin.ByZnode{Store: c.store}, moves)
	if err != nil {
		return err
	}
	for _, m := range moves {
		if why := dangers[m.Partition]; why != nil {
			return refuse(c.Path, "%s: %v; --force writes the plan", m.Partition, why)
		}
	}
	return nil
}
