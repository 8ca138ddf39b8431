package cli

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
)

// wantPartitions checks which partitions "topics describe" selects, in the table and in JSON.
func (c *toolCluster) wantPartitions(flags, want string) {
	c.t.Helper()
	var topics []clusteradmin.Topic
	if err := json.Unmarshal([]byte(c.want("topics describe -o json "+flags, 0, "")), &topics); err != nil {
		c.t.Fatal(err)
	}
	var got []string
	for _, t := range topics {
		for _, p := range t.Partitions {
			got = append(got, fmt.Sprint(t.Name, "-", p.Partition))
			c.want("topics describe "+flags, 0, fmt.Sprintf("^%s +%d ", t.Name, p.Partition))
		}
	}
	if strings.Join(got, " ") != want {
		c.t.Errorf("%s: got %q, want %s", flags, got, want)
	}
}

func TestAtMinISRFilter(t *testing.T) {
	t.Parallel()
	eachWay(t, func(t *testing.T, c *toolCluster) {
		c.wantLines("topics describe --at-min-isr-partitions", 0, 0)
		c.want("topics create solo --replica-assignment 3", 0, "")
		c.want("topics create three --replica-assignment 1:2:3 --set min.insync.replicas=2", 0, "")
		c.want("topics create two --replica-assignment 1:2,1:3 --set min.insync.replicas=2", 0, "")
		c.want("topics create under --replica-assignment 3 --set min.insync.replicas=2", 0, "")
		c.settle("topics describe under", `under +0 +3 `)
		c.wantPartitions("--at-min-isr-partitions", "solo-0 two-0 two-1")

		if err := c.Kill(t.Context(), 3); err != nil {
			t.Fatal(err)
		}
		c.settle("topics describe", `(?s)three +0 +1 +1 .*two +1 +1 +1 .*under +0 +none`)
		// solo-0 has no leader, but its ISR keeps the last member.
		c.wantPartitions("--at-min-isr-partitions", "solo-0 three-0 two-0")
		c.wantPartitions("--at-min-isr-partitions --under-min-isr-partitions", "solo-0 three-0 two-0 two-1 under-0")
		c.wantPartitions("--at-min-isr-partitions --unavailable-partitions", "solo-0 three-0 two-0 under-0")
	})
}
