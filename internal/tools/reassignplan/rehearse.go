package reassignplan

import (
	"context"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tools/rehearsal"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// maxRehearsed is the largest plan that is rehearsed for its cost. Every move is
// announced to every broker, so a large rehearsal takes far longer than the plan.
const maxRehearsed = 500

// rehearse counts the znode writes and requests of moves. It returns nil if there
// are too many moves, or if they do not complete.
func rehearse(ctx context.Context, c *zkmeta.Cluster, moves []zkpaths.Reassignment, on Conditions) (writes, requests *int) {
	writes, requests = new(int), new(int)
	if len(moves) == 0 {
		return writes, requests
	}
	if len(moves) > maxRehearsed {
		return nil, nil
	}
	r, err := rehearsal.Run(ctx, excerpt(c, moves), rehearsal.Reassign{Moves: moves, Additional: true},
		rehearsal.Options{Settings: on.Settings, CatchUp: rehearsal.CatchUpAdded, ByZnode: on.ByZnode})
	if err != nil || !*r.Accepted {
		return nil, nil
	}
	for _, n := range r.Writes {
		*writes += n
	}
	for _, q := range r.Requests {
		*requests += q.LeaderAndISR + q.UpdateMetadata + q.StopReplica
	}
	return writes, requests
}

// excerpt returns a tree with the brokers of c and only the partitions that move.
func excerpt(c *zkmeta.Cluster, moves []zkpaths.Reassignment) *zkmeta.Tree {
	tree, zxid := zkmeta.NewTree(), int64(0)
	put := func(path string, data []byte, session int64) {
		zxid++
		tree.Put(zkmeta.Znode{Path: path, Data: data, Stat: zkpaths.Stat{Czxid: zxid, Mzxid: zxid, EphemeralOwner: session}})
	}
	for i, b := range c.Brokers {
		broker := kafka.Broker{ID: b.ID, Endpoints: []kafka.Endpoint{{Listener: "PLAINTEXT", Host: "rehearsal.invalid", Port: 9092}}}
		put(zkpaths.BrokerPath(b.ID), zkpaths.EncodeBroker(zkpaths.Registration{Broker: broker}), 1<<32+int64(i))
	}
	topics, epoch := map[string][]zkpaths.PartitionAssignment{}, int32(1)
	for _, m := range moves {
		p := c.Partition(m.Partition)
		topics[m.Partition.Topic] = append(topics[m.Partition.Topic], *p.PartitionAssignment)
		if p.State.Status == zkmeta.Present {
			put(zkpaths.PartitionStatePath(m.Partition), zkpaths.EncodePartitionState(p.State.Payload), 0)
			epoch = max(epoch, p.State.Payload.ControllerEpoch)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(topics)) {
		put(zkpaths.TopicPath(name), zkpaths.EncodeTopic(zkpaths.Topic{Version: 2, Partitions: topics[name]}), 0)
	}
	put(zkpaths.ControllerEpoch, zkpaths.EncodeEpoch(epoch), 0)
	return tree
}
