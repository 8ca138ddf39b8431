package clusteradmin

import (
	"strings"
	"testing"
)

// Kafka's brokers hide the values of their rates, and show a change only a moment after they have accepted it.
func TestRolloutRemovesItsThrottlesThroughBrokers(t *testing.T) {
	for earlier, wantNotes := range map[string]int{"": 0, "5": 1} {
		k := &fakeKafka{live: idList{1, 2, 3}}
		for n := range int32(2) {
			k.partitions = append(k.partitions, Partition{Partition: n, Leader: 1, Replicas: idList{1}, ISR: idList{1}})
		}
		admin := k.start(t)
		if earlier != "" {
			k.with(func() { k.configs["1"] = map[string]string{leaderRateKey: earlier} })
		}
		var notes strings.Builder
		if err := rollOut(t, admin, &notes, moveTo(0, 2), moveTo(1, 3)); err != nil {
			t.Fatal(err)
		}
		k.wantNoThrottles(t)
		if got := strings.Count(notes.String(), "had its own "); got != wantNotes {
			t.Errorf("want %d notes about an earlier rate:\n%s", wantNotes, &notes)
		}
	}
}
