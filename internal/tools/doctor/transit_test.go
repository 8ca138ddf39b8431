package doctor

import (
	"context"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tests/advicetest"
)

func TestOrdinaryOperationsRaiseNoFalseAlarm(t *testing.T) {
	seeds := advicetest.Seeds(20, 0, 2, 6, 33) // in the last two, a restart makes a leader look isolated
	advicetest.Transit{
		Advise: func(t *testing.T, src zkmeta.Source, wait func(context.Context) error) []report.Finding {
			return mustCheck(t, src, Options{Wait: wait}).Findings
		},
		Describes: func(m advicetest.Moment, f report.Finding) bool {
			switch f.Name {
			case "broker-down":
				return f.About == m.Away
			case "unknown-broker", "under-replicated":
				return f.BecauseOf == m.Away
			}
			return false
		},
	}.Check(t, seeds)
}
