package clusteradmin

import (
	"regexp"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestUncleanElectionComparesTheLogs(t *testing.T) {
	type by = map[kafka.BrokerID]int64
	for name, c := range map[string]struct {
		ends, sizes   by
		offline       idList
		plan, warning string
	}{
		"the winner has less": {by{2: 200, 3: 300}, by{2: 9, 3: 1}, nil,
			"broker 2 would lead; end offset 200 on broker 2 and 300 on broker 3", "^warning: t-0: .*broker 3 would lose its longer log .*without --first"},
		"it is only smaller":  {by{2: 300, 3: 200}, by{2: 1, 3: 9}, nil, "end offset 300 on broker 2", "^$"},
		"both have the same":  {by{2: 5, 3: 5}, nil, nil, "end offset 5 on broker 2", "^$"},
		"only sizes are told": {by{2: 200}, by{2: 1024, 3: 2048}, nil, "size 1 KiB on broker 2 and 2 KiB on broker 3", "may have more records.*compaction"},
		"one tells nothing":   {by{2: 200}, by{2: 1024}, nil, "unknown on broker 3", "could not all be compared"},
		"its disk has failed": {by{3: 300}, nil, idList{2}, "broker 3 would lead; end offset 300 on broker 3", "^$"},
	} {
		t.Run(name, func(t *testing.T) {
			k := &fakeKafka{live: idList{2, 3}, offline: c.offline, ends: c.ends, sizes: c.sizes, partitions: []Partition{{Leader: -1, Replicas: idList{1, 2, 3}, ISR: idList{1}}}}
			change, err := PrepareElection(t.Context(), k.start(t), true, nil)
			if err != nil {
				t.Fatal(err)
			}
			warnings := strings.Join(change.Notes[1:], "\n")
			if !strings.Contains(change.Steps[0].Plan, c.plan) || !regexp.MustCompile(c.warning).MatchString(warnings) || strings.Contains(change.Notes[0], "only dead") {
				t.Errorf("got %q and %q", change.Steps[0].Plan, change.Notes)
			}
		})
	}
}
