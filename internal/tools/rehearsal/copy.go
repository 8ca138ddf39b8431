package rehearsal

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/registration"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// load makes the copy, without /controller. Its clock starts at the newest change.
func (r *rehearsal) load(tree *zkmeta.Tree) (err error) {
	r.zk = sim.NewZooKeeper()
	if r.zk.Tree, err = snapshot.ToServer(tree); err != nil {
		return fmt.Errorf("copy the znodes: %w", err)
	}
	if r.cluster.Mtime > 0 {
		r.zk.Now = time.UnixMilli(r.cluster.Mtime).Sub(r.zk.Time())
	}
	r.admin = sim.NewStore(r.zk, nil)
	r.zk.Write(r.admin.Session(), zkserver.Op{Kind: zkserver.OpDelete, Path: zkpaths.Controller, Version: zkserver.AnyVersion})
	for _, b := range r.cluster.Brokers { // the controller knows only Apache Kafka's protocols
		z, _ := tree.Get(zkpaths.BrokerPath(b.ID))
		if standard := registration.StandardRegistration(z.Data); !slices.Equal(standard, z.Data) {
			r.zk.Write(r.admin.Session(), zkserver.Op{Kind: zkserver.OpSet, Path: z.Path, Data: standard, Version: zkserver.AnyVersion})
		}
	}
	for _, path := range zkpaths.PersistentPaths(r.opts.Settings.Version) { // as a starting process does
		if _, code := r.zk.Tree.Exists(zkserver.Who{}, path); code == zkserver.NoNode {
			if err := r.zk.Seed(zkserver.Saved{Path: path}); err != nil {
				return fmt.Errorf("copy the znodes: %w", err)
			}
		}
	}
	for z := range tree.Below(zkpaths.BrokerIDs) { // our controller knows only Apache Kafka's names of protocols
		if standard := registration.StandardRegistration(z.Data); !bytes.Equal(standard, z.Data) {
			r.zk.Write(r.admin.Session(), zkserver.Op{Kind: zkserver.OpSet, Path: z.Path, Data: standard, Version: zkserver.AnyVersion})
		}
	}
	r.zk.OnWrite = r.onWrite
	return nil
}

// noteTakeoverEpochs remembers where the takeover did nothing but raise a leader
// epoch, as it does for every move in progress. A running controller would not,
// so export takes that back.
func (r *rehearsal) noteTakeoverEpochs() {
	if r.report.Controller == nil {
		return
	}
	for _, p := range r.partitions {
		if p.before.Leader == p.now.Leader && slices.Equal(p.before.ISR, p.now.ISR) && p.before.Equal(p.now.ReplicaAssignment) {
			p.takeoverEpochs = p.epochs
		}
	}
}

// export returns the tree that the cluster would have after the change.
func (r *rehearsal) export() *zkmeta.Tree {
	after := snapshot.FromServer(r.zk.Tree)
	for z := range r.tree.Below("/") {
		if _, ok := after.Get(z.Path); ok && z.Code != zkpaths.OK {
			after.Put(z)
		}
	}
	for tp, p := range r.partitions {
		if z, ok := after.Get(zkpaths.PartitionStatePath(tp)); ok && p.takeoverEpochs > 0 {
			state := p.now.Leadership
			state.LeaderEpoch -= p.takeoverEpochs
			z.Data, z.Stat.Version = zkpaths.EncodePartitionState(state), z.Stat.Version-p.takeoverEpochs
			after.Put(z)
		}
	}
	r.exportController(after)
	return after
}

// exportController gives /controller to the session of its broker or, if that
// one was stopped, to the lowest that is left.
func (r *rehearsal) exportController(after *zkmeta.Tree) {
	z, _ := after.Get(zkpaths.Controller)
	holder, err := zkpaths.DecodeController(z.Data)
	if err != nil || r.cluster.Broker(holder.Broker) == nil {
		return
	}
	if !r.running(holder.Broker) {
		holder.Broker = first(slices.Sorted(maps.Keys(r.brokers)))
	}
	registration, ok := after.Get(zkpaths.BrokerPath(holder.Broker))
	if !ok {
		after.Delete(z.Path)
		return
	}
	z.Data, z.Stat.EphemeralOwner = zkpaths.EncodeController(holder), registration.Stat.EphemeralOwner
	after.Put(z)
}
