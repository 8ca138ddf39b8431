package clusteradmin

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Broker 3, the last in sync, is down. Broker 2 runs, and lists only partition 0.
func TestAnElectionThatTheGuardPreventsNamesIt(t *testing.T) {
	const names = "the folder is missing on broker 2, and the guard against lost disks"
	t1 := []kafka.TopicPartition{{Topic: "t", Partition: 1}}
	for _, guards := range []bool{true, false} {
		k := &fakeKafka{live: idList{1, 2}, offline: idList{2}, sizes: map[kafka.BrokerID]int64{2: 0},
			partitions: []Partition{{Partition: 1, Leader: kafka.NoLeader, Replicas: idList{3, 2}, ISR: idList{3}}}}
		admin := k.start(t)
		if guards {
			k.with(func() { k.configs["1"] = map[string]string{configkeys.GuardLostDisks: "true"} })
		}
		first, err := PrepareElection(t.Context(), admin, true, t1)
		if err != nil {
			t.Fatal(err)
		}
		results, err := first.Apply(t.Context(), admin)
		if err != nil || len(results) != 1 || strings.Contains(results[0].Error, names) != guards {
			t.Errorf("guards is %v, and --first gives %+v: %v", guards, results, err)
		}
		_, err = PrepareLongestElection(t.Context(), admin, t1)
		if says := fmt.Sprint(err); strings.Contains(says, names) != guards || guards && strings.Contains(says, "--first") {
			t.Errorf("guards is %v, and the election of the longest log gives: %v", guards, err)
		}
	}
}
