package cluster

import (
	"bytes"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/node/brokernode"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// origin is the state to which Reset returns.
type origin struct {
	refusal error                      // why the cluster cannot be reset; the other fields are then empty
	brokers []brokernode.BrokerOptions // with the ports that they have bound
	znodes  []zkserver.Saved
	zxid    int64
}

// AllowReset makes the present znodes and addresses of c those that Reset brings back. Call it once, when c
// is ready and has its first topics.
func (c *Cluster) AllowReset() {
	o := &origin{refusal: c.refuseReset()}
	defer c.origin.Store(o)
	if o.refusal != nil {
		return
	}
	for _, p := range c.Brokers.Plans() {
		expectEarlierConsumers(&p)
		o.brokers = append(o.brokers, p)
	}
	c.o.Server.Look(func(t *zkserver.Tree) {
		o.zxid = t.Zxid()
		t.Walk(func(z zkserver.Saved) {
			if z.Mode != zkserver.Ephemeral && !slices.Contains(counters, z.Path) {
				z.Data, z.ACL = bytes.Clone(z.Data), slices.Clone(z.ACL)
				o.znodes = append(o.znodes, z)
			}
		})
	})
}

// IsFixture reports whether AllowReset has been called.
func (c *Cluster) IsFixture() bool { return c.origin.Load() != nil }

// refuseReset returns an error if c has data that outlasts it, or a controller that Reset cannot replace.
func (c *Cluster) refuseReset() error {
	const remedy = "; use heal and delete-topic, or start a new cluster"
	switch {
	case c.o.external != nil && c.o.external.temporary:
		return errkind.NotNow("reset needs the embedded ZooKeeper, which OnZooKeeper has replaced" + remedy)
	case c.o.external != nil:
		return errkind.NotNow("reset would delete znodes in a ZooKeeper that is not the cluster's own" + remedy)
	case !c.o.Server.InMemory():
		return errkind.NotNow("reset would delete what the cluster keeps in its data folder" + remedy)
	case c.migration != nil:
		return errkind.NotNow("reset cannot undo a migration to KRaft, which this cluster allows" + remedy)
	}
	return nil
}

// counters are the znodes that a reset leaves as they are. No controller epoch may come twice, and no
// producer id: a broker would drop the batches of one of the two producers as duplicates.
var counters = []string{zkpaths.ControllerEpoch, zkpaths.ProducerIDBlock}

// rewind brings the znodes of o back, with leader epochs above all that clients have seen.
//
// Clients ignore metadata with an epoch that is too low. A higher one also makes a consumer ask where its old
// epoch ends, and so learn that the log was truncated, even if new records have reached its position by then.
func (o *origin) rewind(server *zkserver.Server) error {
	znodes := slices.Clone(o.znodes)
	var writes int64 // each rise of an epoch was one of them, also in a topic that has been deleted since
	server.Look(func(t *zkserver.Tree) {
		writes = t.Zxid() - o.zxid
		for _, path := range counters {
			if data, _, code := t.GetData(superUser(), path); code == zkserver.OK {
				acl, _, _ := t.GetACL(superUser(), path)
				znodes = append(znodes, zkserver.Saved{Path: path, Data: bytes.Clone(data), ACL: slices.Clone(acl)})
			}
		}
	})
	for i, z := range znodes {
		tp, isState := zkpaths.ParsePartitionStatePath(z.Path)
		if !isState {
			continue
		}
		if l, err := zkpaths.DecodePartitionState(tp, z.Data, 0); err == nil { // a snapshot may have a damaged one
			l.LeaderEpoch += int32(writes) + 1
			znodes[i].Data = zkpaths.EncodePartitionState(l)
		}
	}
	return server.Rewind(znodes)
}
