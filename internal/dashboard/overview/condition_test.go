package overview

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func TestFiltersSeeEveryCondition(t *testing.T) {
	const (
		moving  = `{"version":2,"partitions":{"0":[1,3,2],"1":[2,3]},"adding_replicas":{"0":[3]},"removing_replicas":{"0":[2]}}`
		request = `{"version":1,"partitions":[{"topic":"t","partition":0,"replicas":[1,3]}]}`
	)
	for _, tc := range []struct {
		changes map[string]string
		want    string // the filters that find t-0
	}{
		{nil, "well"},
		{map[string]string{"/brokers/topics/t": moving}, "moving"},
		{map[string]string{zkpaths.ReassignPartitions: request}, "well moving"},
		{map[string]string{"/brokers/topics/t": moving, state0: state(1, "1")}, "moving under-replicated"},
		{map[string]string{"/brokers/topics/t": moving, state0: "{"}, "moving unreadable"},
		{map[string]string{"/brokers/topics/t": moving, "/admin/delete_topics/t": ""}, "deleting moving"},
		{map[string]string{state0: state(1, "1"), "/config/topics/t": `{"version":1,"config":{"min.insync.replicas":"2"}}`}, "under-replicated under-min-isr"},
		{map[string]string{"/brokers/ids/1": gone}, "under-replicated under-min-isr leaderless"},
		{map[string]string{"/admin/delete_topics/t": "", state0: state(-1, "1")}, "deleting under-replicated under-min-isr leaderless"},
	} {
		c, s := read(t, tc.changes)
		var got []string
		for _, condition := range Conditions() {
			if s.Rows(c, Query{Filter: "t-0", Condition: &condition, Limit: 1}).Matching == 1 {
				got = append(got, condition.String())
			}
		}
		if strings.Join(got, " ") != tc.want {
			t.Errorf("%v: found by %v, want %s", tc.changes, got, tc.want)
		}
	}
}
