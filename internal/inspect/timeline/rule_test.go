package timeline

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestLeaderRuleIsASentence(t *testing.T) {
	for want, c := range map[string]Change{
		"broker 3 was chosen: it is the first replica of [2,3] that is up and in sync (broker 2 is down)": {
			Cause: "offline", To: State{Leader: 3}, Chosen: "2 not live; 3 live, in sync"},
		"broker 3 was chosen: it is out of sync, so records may be lost, but no member of the ISR [2] could lead (broker 2 has it in a failed log directory)": {
			Cause: "offline", To: State{Leader: 3}, Chosen: "2 in an offline log directory; 3 live, not in sync", Unclean: true},
		"the leader went offline, and no other member of the ISR [2] could take over (broker 2 is shutting down, broker 3 is out of sync)": {
			Cause: "offline", To: State{Leader: -1}, Chosen: "2 shutting down; 3 live, not in sync"},
		"broker 2 was chosen: it is the first replica of [2,3], and it is up and in sync (the ISR was [2])": {
			Cause: "preferred", To: State{Leader: 2}},
	} {
		c.Replicas, c.From = ids{2, 3}, &State{ISR: ids{2}}
		if _, got := c.LeaderRule(); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestWordsForAnEmptyISR(t *testing.T) {
	last, empty := State{Leader: kafka.NoLeader, ISR: []kafka.BrokerID{1}}, State{Leader: kafka.NoLeader}
	emptied := Change{Topic: "t", From: &last, To: empty, Cause: CauseReplicaOffline}
	if got := emptied.text(); !strings.HasSuffix(got, "ISR [1] -> [] (its last member has no folder)") {
		t.Error(got)
	}
	for want, unclean := range map[string]bool{"its last member has its folder again": false, "records may be lost, but the ISR was empty": true} {
		elected := Change{From: &empty, To: State{Leader: 1, ISR: last.ISR}, Cause: "offline", Unclean: unclean}
		if _, got := elected.LeaderRule(); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
