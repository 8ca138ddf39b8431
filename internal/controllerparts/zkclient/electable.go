package zkclient

import (
	"context"
	"slices"

	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Electable returns ps without the new partitions whose state znode exists but is unreadable, since creating it
// would fail. It checks those znodes again, because an operator may have removed them.
func (z *Client) Electable(ctx context.Context, ps []*statemachine.Partition) ([]*statemachine.Partition, error) {
	if !z.Damage.Any() {
		return ps, nil
	}
	var damaged []*statemachine.Partition
	for _, p := range ps {
		if p.State == statemachine.NewPartition && z.Damage.StateUnusable(p.TopicPartition) {
			damaged = append(damaged, p)
		}
	}
	nodes, err := z.Read(ctx, ReadsOf(zkpaths.Exists, damaged, StatePath))
	if err != nil {
		return nil, err
	}
	out := map[*statemachine.Partition]bool{}
	for i, p := range damaged {
		if nodes[i].Code == zkpaths.NoNode {
			z.Damage.Forget(StatePath(p))
		} else {
			out[p] = true
		}
	}
	return slices.DeleteFunc(ps, func(p *statemachine.Partition) bool { return out[p] }), nil
}
