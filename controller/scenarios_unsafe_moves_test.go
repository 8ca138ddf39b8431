package controller_test

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/scenario"
)

// With UnsafeReassignments, the controller reassigns as Kafka does.
func TestUnsafeMoves(t *testing.T) {
	const (
		plan        = "/admin/reassign_partitions"
		staleMember = `set /brokers/topics/t/partitions/0/state {"controller_epoch":1,"leader":1,"version":1,"leader_epoch":0,"isr":[1,2]}`
	)
	for name, c := range map[string]struct{ script, want string }{
		"a cancellation may drop the last replica in sync": {
			"topic t 0=2; api reassign t-0=3,1; isr t-0 2,3; die 2; api reassign t-0=cancel; assign t-0", "t-0 RS=[2]\n",
		},
		"a broker that is in the ISR without a replica counts as caught up": {
			"topic t 0=1; " + staleMember + "; reassign t-0=1,2; assign t-0", "t-0 RS=[1,2]\n",
		},
		"an unknown partition is still refused": {
			"reassign nosuch-0=2; znode " + plan, "NONODE",
		},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := scenario.New([]string{"nobody"})
			if err != nil {
				t.Fatal(err)
			}
			s.World().Options.UnsafeReassignments = true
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
