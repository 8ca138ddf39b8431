package rehearsal

import (
	"fmt"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestReadTreeMissesNoZnode(t *testing.T) {
	tree := given(without(zkpaths.PartitionStatePath(pay0)), denied(zkpaths.PartitionStatePath(log0)), without(zkpaths.Consumers),
		func(g *treetest.Builder) { g.Topic("partitions", ids{11}) })
	got, err := ReadTree(t.Context(), tree)
	if err != nil {
		t.Fatal(err)
	}
	list := func(tree *zkmeta.Tree) (lines []string) {
		for z := range tree.Below("/") {
			lines = append(lines, fmt.Sprint(z.Path, z.Code, string(z.Data)))
		}
		return lines
	}
	equal(t, text(list(tree)), list(got))
}
