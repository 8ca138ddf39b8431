package controller_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tests/scenario"
)

// Broker 1, the old leader of t-0, has a failed log directory and gets no LeaderAndIsr. Broker 2, the old leader of the
// other 16 partitions, must still be made a follower (DESIGN.md#reassignments).
func TestLargePlanDemotesTheOldLeadersThatAreOnline(t *testing.T) {
	topic, moves := "topic t 0=1,3", "api reassign t-0=3"
	for p := 1; p < 17; p++ {
		topic += fmt.Sprintf(" %d=2,3", p)
		moves += fmt.Sprintf(" t-%d=3", p)
	}
	s, err := scenario.New([]string{"empty"})
	if err != nil {
		t.Fatal(err)
	}
	// Broker 1 stays the leader of t-0, because ZooKeeper refuses both the election and the change of the ISR.
	const keepLeader = "fault 1 set /brokers/topics/t/partitions/0/state no-auth 2"
	out, err := s.Play(strings.Join([]string{topic, keepLeader, "dir-fail 1 t-0", "forget", moves, "sent"}, "\n"))
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(out, "LISR(2; t-1 L=3 ") {
		t.Errorf("broker 2 is not made a follower:\n%s", out)
	}
}
