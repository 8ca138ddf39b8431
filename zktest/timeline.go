package zktest

import (
	"context"
	"strings"
	"testing"
)

// Timeline returns a line for each fault, each rebalance of a group and each change in the cluster since it
// became ready, with the time and the cause, oldest first. The lines are for people: their wording may change.
func (c *Cluster) Timeline() []string {
	var lines []string
	for _, l := range c.afterDeaths().Timeline(context.Background()) {
		lines = append(lines, l.Time.Format("15:04:05.000")+"  "+l.Message)
	}
	return lines
}

func (c *Cluster) logTimeline(t testing.TB) {
	t.Helper()
	if lines := c.Timeline(); len(lines) > 0 {
		t.Log("Kafka timeline:\n" + strings.Join(lines, "\n"))
	}
	if missed := c.parts.RequestFaults().Missed(); len(missed) > 0 {
		t.Log("Kafka faults that hit nothing:\n" + strings.Join(missed, "\n"))
	}
}
