package controller

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// How /controller is created and given back. Each of these writes may have lost its answer, or met another writer.

// claim creates /controller and raises /controller_epoch in one transaction, which in a takeover first deletes it.
// Where there is no epoch yet, a controller before 2.1 creates it with the
// first value; later ones have created it with 0 (spec/controller.md §1.3, §3.2).
func (c *Controller) claim(ctx context.Context) (epoch, version int32, err error) {
	value, at, err := c.currentEpoch(ctx)
	if err != nil {
		return 0, 0, err
	}
	deposal, err := c.deposal(ctx)
	if err != nil {
		return 0, 0, err
	}
	nodeVersion := 2
	if c.opts.Version.Less(kafka.V3_4IV0) {
		nodeVersion = 1
	}
	c.candidacy.claim = zkpaths.EncodeController(zkpaths.ControllerNode{Version: nodeVersion, Broker: c.opts.ID,
		Timestamp: c.wallClock().UnixMilli(), KRaftEpoch: -1})
	epoch = value + 1
	raise := zkpaths.Write{Op: zkpaths.Set, Path: zkpaths.ControllerEpoch, Data: zkpaths.EncodeEpoch(epoch), Version: at}
	if at == noEpoch {
		raise = zkpaths.Write{Op: zkpaths.Create, Path: zkpaths.ControllerEpoch, Data: raise.Data}
	}
	writes := append(deposal, zkpaths.Write{Op: zkpaths.CreateEphemeral, Path: zkpaths.Controller, Data: c.candidacy.claim}, raise)
	out, err := c.store.Transact(ctx, writes)
	if err != nil && !errors.Is(err, zkpaths.ErrUnknownOutcome) {
		return 0, 0, err
	}
	if err == nil && !slices.ContainsFunc(out, func(o zkpaths.Outcome) bool { return !o.OK() }) {
		c.rec.writes(writes, out)
		return epoch, out[len(out)-1].Version, nil
	}
	conflict := func(o zkpaths.Outcome) bool { return o.Code == zkpaths.NodeExists || o.Code == zkpaths.BadVersion }
	if err == nil && !slices.ContainsFunc(out, conflict) && (deposal == nil || out[0].Code != zkpaths.NoNode) {
		for i, o := range out {
			if o.Code != zkpaths.Failed || o.Err != nil {
				err = errors.Join(err, o.Error(writes[i].Path))
			}
		}
		return 0, 0, err
	}
	return c.lookUpClaim(ctx, epoch)
}

// deposal returns the write that removes the present controller's znode, if there is one. Call it after reading
// the version of /controller_epoch that the transaction checks: a successor's znode has the same version as its
// predecessor's, so only the epoch shows that a KRaft controller has come in between. Its read must therefore not
// be made ahead.
func (c *Controller) deposal(ctx context.Context) ([]zkpaths.Write, error) {
	if !c.takeover.Pending() {
		return nil, nil
	}
	_, node, err := c.readController(ctx)
	switch {
	case err != nil || node.Code != zkpaths.OK:
		return nil, err
	case !c.takeover.MayDepose(node):
		return nil, zkpaths.ErrControllerMoved
	}
	return []zkpaths.Write{{Op: zkpaths.Delete, Path: zkpaths.Controller, Version: node.Stat.Version}}, nil
}

// lookUpClaim resolves a claim with an unknown outcome: it succeeded if both znodes hold what we wrote.
func (c *Controller) lookUpClaim(ctx context.Context, epoch int32) (int32, int32, error) {
	_, node, err := c.readController(ctx)
	if err != nil {
		return 0, 0, err
	}
	at, err := c.readOne(ctx, zkpaths.GetData, zkpaths.ControllerEpoch, false)
	if err != nil {
		return 0, 0, err
	}
	if node.Code == zkpaths.NoNode { // we lost to a write by hand, not to a candidate, so no watch will fire
		c.scheduleElection(pauseAfterGivingUp, events.Reelect{})
	}
	if node.Code != zkpaths.OK || !bytes.Equal(node.Data, c.candidacy.claim) {
		return 0, 0, zkpaths.ErrControllerMoved
	}
	if value, err := zkpaths.DecodeEpoch(at.Data); at.Code != zkpaths.OK || err != nil || value != epoch {
		c.handBack(ctx) // the node is ours, but the epoch is not
		return 0, 0, zkpaths.ErrControllerMoved
	}
	return epoch, at.Stat.Version, nil
}

// handBack deletes /controller if it is still the znode that we created. The current version of /controller_epoch
// fences the delete: it may differ from ours, but any election in between changes it.
func (c *Controller) handBack(ctx context.Context) {
	if err := c.unregister(ctx); err != nil { // first, so that a successor does not see it
		c.log.WithError(err).Warn("could not delete this controller's registration; it is deleted when the session ends")
	}
	for range maxRetries {
		if fenced := c.tryHandBack(ctx); !fenced {
			return
		}
	}
	c.log.WithError(errTooManyConflicts).Warn("could not give /controller back; it is deleted when the session ends")
}

// tryHandBack reports whether the epoch changed meanwhile. If that was no election,
// /controller is still ours and keeps every candidate out.
func (c *Controller) tryHandBack(ctx context.Context) (fenced bool) {
	nodes, err := c.read(ctx, []zkpaths.Read{{Op: zkpaths.GetData, Path: zkpaths.ControllerEpoch}, {Op: zkpaths.GetData, Path: zkpaths.Controller}})
	if err != nil || nodes[1].Code != zkpaths.OK || !bytes.Equal(nodes[1].Data, c.candidacy.claim) {
		return false
	}
	fence := zkpaths.Unfenced
	if nodes[0].Code == zkpaths.OK {
		fence = nodes[0].Stat.Version
	}
	w := []zkpaths.Write{{Op: zkpaths.Delete, Path: zkpaths.Controller, Version: nodes[1].Stat.Version}}
	out, err := c.store.Write(ctx, fence, w)
	switch {
	case errors.Is(err, zkpaths.ErrControllerMoved), errors.Is(err, zkpaths.ErrFenceLost):
		return true
	case err != nil:
		c.log.WithError(err).Warn("could not give /controller back; it is deleted when the session ends")
	case out[0].OK():
		c.logRoleChange("gave /controller back", nil)
	case out[0].Code != zkpaths.NoNode:
		c.log.WithError(out[0].Error(zkpaths.Controller)).Warn("could not give /controller back; it is deleted when the session ends")
	}
	return false
}
