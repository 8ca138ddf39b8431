package zkmeta

import (
	"context"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// KafkaRoots returns the top-level nodes that hold a cluster's metadata
// (docs/formats.md#secrets).
func KafkaRoots() []string {
	return []string{zkpaths.Admin, zkpaths.Brokers, zkpaths.Cluster, zkpaths.Config, zkpaths.Controller, zkpaths.ControllerEpoch,
		zkpaths.Feature, zkpaths.ISRNotifications, zkpaths.ProducerIDBlock, zkpaths.LogDirNotifications, zkpaths.Migration}
}

// Copy reads the given nodes and everything below them, secrets included. If src
// fails, Copy returns the error together with what it has read until then.
func Copy(ctx context.Context, src Source, roots []string) (*Tree, error) {
	t, b := NewTree(), newBatch(ctx, src)
	for level := roots; len(level) > 0; {
		var parents, next []string
		for _, path := range level {
			b.add(zkpaths.GetData, path, func(n zkpaths.Node) {
				if n.Code != zkpaths.NoNode {
					t.Put(Znode{Path: path, Data: n.Data, Stat: n.Stat, Code: n.Code})
				}
				if n.Stat.NumChildren > 0 {
					parents = append(parents, path)
				}
			})
		}
		b.flush()
		for _, path := range parents {
			b.add(zkpaths.GetChildren, path, func(n zkpaths.Node) {
				if n.Code != zkpaths.OK && n.Code != zkpaths.NoNode {
					t.ensure(path).Code = n.Code
				}
				for _, name := range n.Children {
					next = append(next, child(path, name))
				}
			})
		}
		b.flush()
		level = next
	}
	return t, b.err
}
