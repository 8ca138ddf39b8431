package zkmeta

import (
	"context"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Source is a tree that can only be read. It answers every read, in order.
type Source interface {
	Read(context.Context, []zkpaths.Read) ([]zkpaths.Node, error)
}

// ACLSource is a Source that also has ACLs, as a live session does.
type ACLSource interface {
	Source
	// ACL returns the ACL of a node, or the code with which it was refused.
	ACL(ctx context.Context, path string) ([]ACL, zkpaths.Code, error)
}

// ACL is one entry of a node's ACL.
type ACL = zkwire.ACL

// batchSize bounds the raw payloads held at a time, and what is lost if the
// source fails. A session splits a batch into several requests.
const batchSize = 4000

// batch collects reads and passes each answer to the function given with it.
// After the source has failed, it drops further reads.
type batch struct {
	read  func([]zkpaths.Read) ([]zkpaths.Node, error)
	reads []zkpaths.Read
	uses  []func(zkpaths.Node)
	err   error
}

func newBatch(ctx context.Context, src Source) *batch {
	return &batch{read: func(reads []zkpaths.Read) ([]zkpaths.Node, error) { return src.Read(ctx, reads) }}
}

// add queues a read. use must not call add.
func (b *batch) add(op zkpaths.ReadOp, path string, use func(zkpaths.Node)) {
	b.reads, b.uses = append(b.reads, zkpaths.Read{Op: op, Path: path}), append(b.uses, use)
	if len(b.reads) == batchSize {
		b.flush()
	}
}

func (b *batch) flush() {
	if b.err == nil && len(b.reads) > 0 {
		var nodes []zkpaths.Node
		if nodes, b.err = b.read(b.reads); b.err == nil {
			for i, n := range nodes {
				b.uses[i](n)
			}
		}
	}
	b.reads, b.uses = b.reads[:0], b.uses[:0]
}
