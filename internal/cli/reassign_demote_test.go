package cli

import (
	"regexp"
	"testing"
)

func TestDemotionByThePrintedSteps(t *testing.T) {
	t.Chdir(t.TempDir())
	eachWay(t, func(t *testing.T, c *toolCluster) {
		c.want("reassign generate --demote 9", 1, "broker 9: not registered and without replicas; check --demote")
		for _, bad := range []string{"x", "1,1", "1 --decommission 2", "1 --broker-list 1,2", "1 --replication-factor 2", "1 --balance bytes", "1 --from-scratch", "1 --assign pay-0=2"} {
			c.want("reassign generate --demote "+bad, 2, "--demote")
		}
		c.want("reassign generate pay --demote 1", 0, `^  zkcontroller elect preferred --topic pay `+c.way)

		_, notes, _ := c.call("reassign generate --demote 1 --out-dir plan" + c.way)
		steps := regexp.MustCompile(`(?m)^  zkcontroller (.*) `+c.way+` \S+$`).FindAllStringSubmatch(notes, -1)
		if len(steps) != 3 {
			t.Fatalf("want the plan, the election and the rollback:\n%s", notes)
		}
		execute, elect, rollBack := steps[0][1], steps[1][1], steps[2][1]
		for _, step := range []struct{ line, leader, replicas string }{
			{execute, "1", "2,1"}, {elect, "2", "2,1"}, {rollBack, "2", "1,2"}, {elect, "1", "1,2"},
		} {
			c.want(step.line, 0, "pay-0")
			c.settle("topics describe", `^pay +0 +`+step.leader+` +\d+ +`+step.replicas+` `)
		}
	})
}
