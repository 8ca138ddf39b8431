package readiness

import (
	"context"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/advicetest"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
)

func TestOrdinaryOperationsRaiseNoFalseAlarm(t *testing.T) {
	advicetest.Transit{
		Advise: func(t *testing.T, src zkmeta.Source, wait func(context.Context) error) []report.Finding {
			r, err := Check(t.Context(), src, Options{Options: doctor.Options{Wait: wait}})
			must(t, err)
			return r.Findings
		},
		// A migration should not begin during an operation, so the check names it.
		Describes: func(m advicetest.Moment, f report.Finding) bool {
			switch f.Name {
			case "reassignment-running", "request-left-over":
				return m.Operation == advicetest.Reassignment || m.Operation == advicetest.NewFollowers
			case "deletion-pending":
				return m.Operation == advicetest.Deletion
			case "broker-down", "replica-on-missing-broker":
				return f.About == m.Away
			case "unknown-broker", "under-replicated":
				return f.BecauseOf == m.Away
			}
			return false
		},
	}.Check(t, advicetest.Seeds(6, 1, 3))
}
