package zkmeta_test

import (
	"context"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Package mirror compares Reread with Read after random histories.

// lateDirectory creates a topic's directory of partitions just before it is listed.
type lateDirectory struct{ *zkmeta.Tree }

func (s lateDirectory) Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	for _, r := range reads {
		if r.Path == zkpaths.PartitionsPath("pay") {
			s.Put(zkmeta.Znode{Path: r.Path})
		}
	}
	return s.Tree.Read(ctx, reads)
}

func TestDirectoryCreatedBeforeItsWatch(t *testing.T) {
	src := lateDirectory{treetest.Healthy().Tree}
	src.Delete(zkpaths.PartitionsPath("pay"))
	c, err := zkmeta.Load(t.Context(), src)
	if err != nil || c.Topic("pay").Stat.NumChildren != 1 {
		t.Fatalf("Load: %+v, %v", c.Topic("pay").Stat, err)
	}
	src.Delete(zkpaths.PartitionsPath("pay"))
	c, err = zkmeta.Reread(t.Context(), src, c, []string{zkpaths.PartitionsPath("pay")})
	if err != nil || c.Topic("pay").Stat.NumChildren != 1 {
		t.Fatalf("Reread: %+v, %v", c.Topic("pay").Stat, err)
	}
}

// The doctor offers to delete a damaged topic only if it has no children.
func TestProblemOfATopicHasItsCorrectedCount(t *testing.T) {
	src, path := lateDirectory{treetest.Healthy().Tree}, zkpaths.TopicPath("pay")
	src.Delete(zkpaths.PartitionsPath("pay"))
	src.Put(zkmeta.Znode{Path: path, Stat: zkpaths.Stat{Czxid: 1}})
	c, err := zkmeta.Load(t.Context(), src)
	if err != nil || c.Problem(path).Stat.NumChildren != 1 {
		t.Fatalf("%+v, %v", c.Problem(path), err)
	}
}
