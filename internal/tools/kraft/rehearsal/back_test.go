package rehearsal

import (
	"errors"
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/krafttest"
	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/metadatalog"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/readiness"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestJudgeRollback(t *testing.T) {
	moving := krafttest.Named("reassignment-running") // of log-0
	for name, c := range map[string]struct {
		change  func(*treetest.Builder)
		finding string
	}{
		"a moving partition changed": {func(b *treetest.Builder) { b.State("log", 0, 2, 2) }, ""},
		"another partition changed":  {func(b *treetest.Builder) { b.State("pay", 0, 2, 2) }, differs},
		"a quota is gone":            {func(b *treetest.Builder) { b.Delete(krafttest.UserPath) }, differs},
		"a leader is gone":           {func(b *treetest.Builder) { b.State("log", 0, kafka.NoLeader, 1) }, "not-led"},
	} {
		tree, trial := moving.Tree(), &Trial{report: newReport("")}
		trial.cluster, _ = zkmeta.Read(t.Context(), tree.Tree)
		trial.before, _ = metadatalog.FromTree(t.Context(), tree.Tree)
		c.change(tree)
		_, err := trial.judgeRollback(t.Context(), tree.Tree)
		if s := new(setback); errors.As(err, &s) != (err != nil) || s.name != c.finding {
			t.Errorf("%s: %v, want %q", name, err, c.finding)
		}
	}
}

func TestSymptomsBelongToFindings(t *testing.T) {
	for name := range symptoms {
		if !slices.Contains(readiness.Names(), name) {
			t.Errorf("the check has no finding %s", name)
		}
	}
}
