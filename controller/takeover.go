package controller

import (
	"context"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// mayDepose reports whether Options.TakeOver is still to be carried out against the holder of /controller. It is
// dropped for good if the holder is a KRaft controller, or may be one.
func (c *Controller) mayDepose(node zkpaths.Node) bool {
	if !c.candidacy.takeOver {
		return false
	}
	if holder, err := zkpaths.DecodeController(node.Data); err != nil || holder.KRaftEpoch != zkpaths.NoKRaftEpoch {
		c.candidacy.takeOver = false
		c.log.Warn("not taking over: /controller belongs to a KRaft controller, or cannot be read")
	}
	return c.candidacy.takeOver
}

// deposal returns the write that removes the present controller's znode, if there is one. Call it after reading
// the version of /controller_epoch that the transaction checks: a successor's znode has the same version as its
// predecessor's, so only the epoch shows that a KRaft controller has come in between. Its read must therefore not
// be made ahead.
func (c *Controller) deposal(ctx context.Context) ([]zkpaths.Write, error) {
	if !c.candidacy.takeOver {
		return nil, nil
	}
	_, node, err := c.readController(ctx)
	switch {
	case err != nil || node.Code != zkpaths.OK:
		return nil, err
	case !c.mayDepose(node), !c.candidacy.quiet.allows(node):
		return nil, zkpaths.ErrControllerMoved
	}
	return []zkpaths.Write{{Op: zkpaths.Delete, Path: zkpaths.Controller, Version: node.Stat.Version}}, nil
}
