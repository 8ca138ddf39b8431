package doctor

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
)

// An election raises no leader epoch, so the leader would never learn of a replica that the remedy adds.
func TestRepairedListOfALedPartitionGetsNoNewReplica(t *testing.T) {
	b := treetest.Healthy()
	b.Topic("twice", ids{12, 12})
	cluster, err := zkmeta.Load(t.Context(), b.Tree)
	if err != nil {
		t.Fatal(err)
	}
	all := CheckLoaded(t.Context(), cluster, Options{}).Findings
	i := slices.IndexFunc(all, func(f report.Finding) bool { return f.Name == "duplicate-replica" })
	if i < 0 {
		t.Fatalf("the findings are %v", all)
	}
	if got := fmt.Sprint(all[i].Remedy); !strings.Contains(got, `"partitions":{"0":[12]}`) || !strings.Contains(got, "reassign") {
		t.Errorf("the remedy is %s", got)
	}
}
