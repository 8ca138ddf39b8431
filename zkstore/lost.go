package zkstore

import (
	"context"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/rules/lostwrite"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// lookUp determines the outcome of a multi whose reply was lost. It reads after the
// resync, whose sync ensures that the multi is no longer in flight. lookUp returns false
// if the multi must be sent again; if it was applied, or that cannot be decided, it
// settles the writes and returns true.
func (f *writeCall) lookUp(ops []*op, before int64) (bool, error) {
	writes, found := make([]zkpaths.Write, len(ops)), make([]lostwrite.Finding, len(ops))
	nodes, err := f.s.inspect(f.ctx, ops)
	if err != nil {
		return false, err
	}
	for i, o := range ops {
		writes[i] = o.w
		if !o.lost {
			o.lost, o.before = true, before
		}
		if o.w.Op == zkpaths.CreateSequential {
			if found[i], err = f.s.findSequential(f.ctx, o.w, before); err != nil {
				return false, err
			}
			continue
		}
		found[i] = lostwrite.Find(o.w, nodes[i], before, f.s.ID())
	}
	outs := lostwrite.Settle(writes, found)
	for i, out := range outs {
		f.settle(ops[i], out)
	}
	return outs != nil, nil
}

// inspect reads the nodes of the writes, with their data.
func (s *Session) inspect(ctx context.Context, ops []*op) ([]zkpaths.Node, error) {
	reads := make([]zkpaths.Read, len(ops))
	for i, o := range ops {
		reads[i] = zkpaths.Read{Op: zkpaths.GetData, Path: o.w.Path}
	}
	nodes := make([]zkpaths.Node, len(reads))
	return nodes, s.readMain(ctx, reads, nodes)
}

// findSequential searches for a new child with the write's prefix and data. An identical
// one from another client is indistinguishable, and serves as well.
func (s *Session) findSequential(ctx context.Context, w zkpaths.Write, before int64) (lostwrite.Finding, error) {
	dir := parent(w.Path)
	list, err := s.readOne(ctx, zkpaths.Read{Op: zkpaths.GetChildren, Path: dir})
	if err != nil || list.Code != zkpaths.OK {
		return lostwrite.Finding{}, err
	}
	prefix := w.Path[strings.LastIndexByte(w.Path, '/')+1:]
	for _, name := range slices.Backward(list.Children) {
		if !strings.HasPrefix(name, prefix) {
			continue
		}
		path := strings.TrimSuffix(dir, "/") + "/" + name
		n, err := s.readOne(ctx, zkpaths.Read{Op: zkpaths.GetData, Path: path})
		if err != nil {
			return lostwrite.Finding{}, err
		}
		if n.Code == zkpaths.OK && n.Stat.Czxid > before && lostwrite.SameData(w.Data, n.Data) {
			return lostwrite.Applied(zkpaths.Outcome{Zxid: n.Stat.Czxid, Path: path}), nil
		}
	}
	return lostwrite.NotSeen(), nil
}

// afterLoss reconsiders a refusal of a write that may have been applied by an
// earlier multi whose answer was lost.
func (f *writeCall) afterLoss(o *op, refusal zkpaths.Outcome) (zkpaths.Outcome, error) {
	switch {
	case o.w.Op == zkpaths.Delete && refusal.Code == zkpaths.NoNode:
		return zkpaths.Outcome{}, nil
	case o.w.Op == zkpaths.Set && refusal.Code == zkpaths.BadVersion,
		(o.w.Op == zkpaths.Create || o.w.Op == zkpaths.CreateEphemeral) && refusal.Code == zkpaths.NodeExists:
		nodes, err := f.s.inspect(f.ctx, []*op{o})
		if err != nil {
			return refusal, err
		}
		if out, applied := lostwrite.Find(o.w, nodes[0], o.before, f.s.ID()).Outcome(); applied {
			return out, nil
		}
	}
	return refusal, nil
}
