package main

import (
	"context"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// store counts what the controller asks of ZooKeeper, and charges unit costs for it.
type store struct {
	*cluster
	session *sim.Store
}

// listOverhead is the header, the count and the Stat of an answer to getChildren2.
const listOverhead = 16 + 4 + 68

func (s store) Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	s.pause()
	defer s.resume()
	nodes, err := s.session.Read(ctx, reads)
	for i, n := range nodes {
		list := 0
		for _, name := range n.Children {
			list += 4 + len(name)
		}
		s.longestList, s.largestZnode = max(s.longestList, listOverhead+list), max(s.largestZnode, len(n.Data))
		s.step.zkBytes += len(reads[i].Path) + len(n.Data) + list
		if reads[i].Watch {
			s.step.watches++
			s.step.watchBytes += 4 + len(reads[i].Path)
		}
	}
	s.step.reads += len(reads)
	s.spend(&s.step.waiting, s.costs.call+time.Duration(len(reads))*s.costs.read)
	return nodes, err
}

func (s store) Write(ctx context.Context, fence int32, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	s.pause()
	defer s.resume()
	s.count(writes)
	return s.session.Write(ctx, fence, writes)
}

// Transact is the only call that package zkstore cannot split.
func (s store) Transact(ctx context.Context, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	s.pause()
	defer s.resume()
	s.largestTransaction = max(s.largestTransaction, s.count(writes))
	return s.session.Transact(ctx, writes)
}

// count charges for writes, and returns the size of their paths and data.
func (s store) count(writes []zkpaths.Write) (bytes int) {
	for _, w := range writes {
		bytes += len(w.Path) + len(w.Data)
		s.largestZnode = max(s.largestZnode, len(w.Data))
	}
	s.step.writes += len(writes)
	s.step.zkBytes += bytes
	s.spend(&s.step.waiting, s.costs.call+time.Duration(len(writes))*s.costs.write)
	return bytes
}
