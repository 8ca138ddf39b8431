package controller_test

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/scenario"
)

// The gauge of damaged znodes counts work that is blocked, and must drop when it no longer is. Kafka has no such gauge.
func TestBlockedWorkLeavesTheGauge(t *testing.T) {
	const (
		state  = "/brokers/topics/t/partitions/0/state"
		repair = "set " + state + ` {"controller_epoch":1,"leader":1,"version":1,"leader_epoch":1,"isr":[1]}`
		plan   = "/admin/reassign_partitions"
		// The entry of t-0 stays, although that of t-1 is removed afterward.
		refusedRemoval = "topic t 1=1; fault 1 set " + plan + " no-auth; reassign t-0=2 t-1=2; isr t-0 1,2; catchup"
		// The move is stored, and removes every replica.
		noTarget = `set /brokers/topics/t {"version":2,"partitions":{"0":[1]},"adding_replicas":{},"removing_replicas":{"0":[1]}}`
	)
	for name, c := range map[string]struct{ cause, cure string }{
		"a move that was set aside is canceled":  {noTarget + "; delete /controller", "api reassign t-0=cancel"},
		"a move that was set aside continues":    {"api reassign t-0=2; set " + state + " x; delete /controller", repair},
		"a topic's znode can be deleted at last": {"fault 1 delete /brokers/topics/t no-auth 2; api delete t", "advance 1s"},
		"a plan with a stuck entry is deleted":   {refusedRemoval, "delete " + plan},
		"a plan with a stuck entry is replaced":  {refusedRemoval, "hold delete " + plan + "; reassign t-0=3"},
		"such a plan is edited and deleted":      {refusedRemoval, "hold set " + plan + " x; delete " + plan},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := scenario.New([]string{"empty"})
			if err != nil {
				t.Fatal(err)
			}
			damagedAfter := func(script string) int {
				t.Helper()
				if _, err := s.Play(strings.ReplaceAll(script, "; ", "\n")); err != nil {
					t.Fatal(err)
				}
				return len(s.World().Active().Controller().Gauges().Damaged)
			}
			if damagedAfter("topic t 0=1; "+c.cause) == 0 {
				t.Fatal("nothing is counted")
			}
			if n := damagedAfter(c.cure); n != 0 {
				t.Errorf("%d are still counted", n)
			}
		})
	}
}
