package controller_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/scenario"
)

// A new controller that may not read one znode does the rest of its failover (problem.Damage).
func TestDeniedReadHoldsUpOnlyItsOwnWork(t *testing.T) {
	// A move, a deletion and an election are due when controller 3 dies.
	const before = "topic moved 0=1; topic deleted 0=1; topic led 0=2,1; bounce 2; catchup; api reassign moved-0=1,2; " +
		"pause 2,3; isr moved-0 1,2; create /admin/delete_topics/deleted; preferred led-0; "
	const (
		move     = "moved-0 RS=[1,2]\n"
		deletion = "/brokers/topics OK [led moved]"
		election = "led-0 L=2 "
	)
	for denied, heldUp := range map[string]string{
		"children /log_dir_event_notification":  "",
		"children /isr_change_notification":     "",
		"children /config/changes":              "",
		"children /admin/delete_topics":         deletion,
		"get /admin/reassign_partitions":        "",
		"get /admin/preferred_replica_election": election,
	} {
		t.Run(denied, func(t *testing.T) {
			s, err := scenario.New([]string{"empty", "controller=3", "version=2.6"})
			if err != nil {
				t.Fatal(err)
			}
			script := before + "fault 1 " + denied + " no-auth always; die 3; reports; assign moved-0; children /brokers/topics; state led-0"
			out, err := s.Play(strings.ReplaceAll(script, "; ", "\n"))
			if err != nil {
				t.Fatal(err)
			}
			for _, want := range slices.DeleteFunc([]string{"cannot be read", move, deletion, election}, func(w string) bool { return w == heldUp }) {
				if !strings.Contains(out, want) {
					t.Errorf("want %q in\n%s", want, out)
				}
			}
		})
	}
}
