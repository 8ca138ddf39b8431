package controller_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/controller/internal/settings"
	"github.com/zkcontroller/zkcontroller/internal/base/private"
	"github.com/zkcontroller/zkcontroller/internal/tests/scenario"
)

// An old event log replays only through the steps that recorded it, and Unguarded reassigns as Kafka does. Each case is
// what the comment of a switch in settings.Legacy promises.
func TestMovesInLegacyModes(t *testing.T) {
	const (
		plan        = "/admin/reassign_partitions"
		staleMember = `set /brokers/topics/t/partitions/0/state {"controller_epoch":1,"leader":1,"version":1,"leader_epoch":0,"isr":[1,2]}`
		// Broker 2 is in the ISR, but the controller takes its log directory for failed until it answers. The first
		// dir-fail only takes the replica from New to Online, which sends no request. The second finds the failure.
		failedTarget = "topic t 0=1; api reassign t-0=2; dir-fail 2 t-0; dir-fail 2 t-0; repair 2 t-0; mute 2; " +
			"api reassign t-0=2; isr t-0 1,2; "
	)
	largePlan, moves := "topic t", "; reassign"
	for p := range 17 {
		largePlan += fmt.Sprintf(" %d=1", p)
		moves += fmt.Sprintf(" t-%d=2", p)
	}
	largePlan += moves
	revision1, unguarded := settings.Modes{Revision1: true}, settings.Modes{Unguarded: true}
	for name, c := range map[string]struct {
		modes        settings.Modes
		script, want string
	}{
		// A LeaderAndIsr for broker 1, the old leader, would be the first request.
		"an old leader is not made a follower": {
			revision1, "topic t 0=1; reassign t-0=2; forget; isr t-0 1,2; assign t-0; sent", "t-0 RS=[2]\nLISR(2; ",
		},
		"a replica that recovers ends no move": {
			revision1, failedTarget + "unmute 2; assign t-0", "t-0 RS=[2,1] AR=[2] RR=[1]",
		},
		"two moves of a large plan end separately": {
			revision1, largePlan + "; hold isr t-0 1,2; isr t-1 1,2; sent", "SR(1; t-0 LE=2)",
		},
		"a plan that is edited and then replaced is read": {
			settings.Modes{NoCorrections: true},
			"topic t 0=1; reassign t-0=2; hold set " + plan + " x; hold delete " + plan + "; reassign t-0=3; assign t-0",
			"t-0 RS=[3,1] AR=[3] RR=[1]",
		},
		"a cancellation may drop the last replica in sync": {
			unguarded, "topic t 0=2; api reassign t-0=3,1; isr t-0 2,3; die 2; api reassign t-0=cancel; assign t-0", "t-0 RS=[2]\n",
		},
		"a broker that is in the ISR without a replica counts as caught up": {
			unguarded, "topic t 0=1; " + staleMember + "; reassign t-0=1,2; assign t-0", "t-0 RS=[1,2]\n",
		},
		"an unknown partition is still refused": {
			unguarded, "reassign nosuch-0=2; znode " + plan, "NONODE",
		},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := scenario.New([]string{"nobody"})
			if err != nil {
				t.Fatal(err)
			}
			private.Open(&s.World().Options.Private).Modes = c.modes
			out, err := s.Play(strings.ReplaceAll("elect 1; "+c.script, "; ", "\n"))
			if err != nil {
				t.Fatal(err)
			}
			if !strings.Contains(out, c.want) {
				t.Errorf("want %q, got\n%s", c.want, out)
			}
		})
	}
}
