package clusteradmin

import (
	"context"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// writesElsewhere sends its transactions to another store than its reads.
type writesElsewhere struct {
	adminzk.ReadOnly
	writer adminzk.Store
}

func (s writesElsewhere) Transact(ctx context.Context, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	return s.writer.Transact(ctx, writes)
}

func TestCancelBlamesAnotherClientOnlyForAConflict(t *testing.T) {
	for code, want := range map[zkpaths.Code]string{
		zkpaths.Failed:     "create /admin/reassign_partitions: fault injected",
		zkpaths.NodeExists: "another client changed it meanwhile; try again",
	} {
		b := treetest.Large(3, 0)
		b.Topic("t", idList{2, 1})
		b.Controller(1000) // a dedicated one, which notices the write
		b.Set(zkpaths.ReassignPartitions, []byte(`{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[2]}]}`))
		writer := sim.NewStore(sim.NewZooKeeper(), nil)
		writer.Inject(sim.Fault{Op: "create", Code: code})
		admin := ByZnode{Store: writesElsewhere{adminzk.ReadOnly{Reader: b.Tree}, writer}}
		move := moveOf(kafka.TopicPartition{Topic: "t"}, kafka.ReplicaAssignment{Replicas: idList{2, 1}, Adding: idList{2}, Removing: idList{1}})
		if _, err := admin.CancelMoves(t.Context(), []Move{move}); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
