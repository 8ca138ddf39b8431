package cli

import (
	"path/filepath"
	"strings"
	"testing"
)

const notEmpty = `^broker 2 is not empty after this plan: it keeps 2 replicas \(late-0, late-1\)$`

func (c *toolCluster) createLate() {
	c.want("topics create late --replica-assignment 2:1,3:2", 0, "created")
	c.settle("topics describe late", `late +0 +2 .*\nlate +1 +3 `)
}

func TestDrainedBrokerHasANewTopic(t *testing.T) {
	t.Parallel()
	for _, form := range []string{"folder", "table", "json"} {
		t.Run(form, func(t *testing.T) {
			eachWay(t, func(t *testing.T, c *toolCluster) {
				const generate = "reassign generate --decommission 2 "
				plan := "-"
				if form == "folder" {
					plan = filepath.Join(t.TempDir(), "plan")
					c.want(generate+"--out-dir "+plan, 0, "")
				} else {
					c.stdin = c.want(generate+"-o "+form, 0, "")
				}
				if stdout, stderr, _ := c.call("reassign execute --dry-run " + plan); strings.Contains(stdout+stderr, "not empty") {
					t.Errorf("the plan empties the broker, but:\n%s%s", stdout, stderr)
				}
				c.createLate()
				if c.way == "--zookeeper" {
					c.want("rehearse reassign "+plan, 0, `\Asafe(?s:.*)`+notEmpty)
				}
				c.want("reassign execute --dry-run "+plan, 0, notEmpty)
				c.want("reassign execute --wait "+plan, 0, notEmpty)
				c.settle("reassign verify "+plan, "pay-0  complete\npay-1  complete")
				c.want("reassign verify "+plan, 0, notEmpty)
			})
		})
	}
}

// A file in Kafka's format does not say where the replicas were.
func TestDrainedBrokerWithoutARollback(t *testing.T) {
	t.Parallel()
	c := startToolCluster(t, "--zookeeper")
	c.createLate()
	c.want("topics create one --replica-assignment 2", 0, "created")
	const one = `{"topic":"one","partition":0,"replicas":[1]}`
	c.stdin = `{"partitions":[` + one + `,{"topic":"pay","partition":0,"replicas":[1,3]},{"topic":"pay","partition":1,"replicas":[3,1]}]}`
	c.want(executeStdin+" --wait", 0, notEmpty)
	c.want(verifyStdin, 0, notEmpty)
	c.stdin = `{"partitions":[` + one + `]}`
	if _, stderr, code := c.call(verifyStdin); code != 0 || stderr != "" {
		t.Errorf("a plan of one partition: exit code %d\n%s", code, stderr)
	}
}

func TestDrainedBrokerHasANewPartition(t *testing.T) {
	t.Parallel()
	eachWay(t, func(t *testing.T, c *toolCluster) {
		c.stdin = c.want("reassign generate --decommission 2", 0, "")
		c.want("topics alter pay --partitions 3 --replica-assignment 1:2,2:1,2:3", 0, "")
		c.settle("topics describe pay", `pay +2 +2 `)
		const grown = `^broker 2 is not empty after this plan: it keeps 1 replica \(pay-2\)$`
		if c.way == "--zookeeper" {
			c.want("rehearse reassign -", 0, grown)
			if stdout := c.want("rehearse reassign - -o json", 0, ""); strings.Contains(stdout, `"remaining"`) {
				t.Errorf("broker 2 keeps a replica of the plan's topic, but:\n%s", stdout)
			}
		}
		c.want(executeStdin+" --wait", 0, grown)
		c.settle(verifyStdin, "pay-0  complete\npay-1  complete")
		c.want(verifyStdin, 0, grown)
	})
}

func TestDrainedBrokerHadOneReplica(t *testing.T) {
	t.Parallel()
	c := startToolCluster(t, "--zookeeper")
	c.want("topics create one --replica-assignment 3", 0, "created")
	c.settle("topics describe one", `one +0 +3 `)
	c.stdin = c.want("reassign generate --decommission 3", 0, "")
	c.createLate()
	const note = `^broker 3 is not empty after this plan: it keeps 1 replica \(late-1\)$`
	c.want("rehearse reassign - -o json", 0, `"remaining":\s*{\s*"3":\s*\[\s*"late-1"\s*\]`)
	c.want("rehearse reassign -", 0, note)
	if _, stderr, code := c.call(executeStdin + " --dry-run"); code != 0 || strings.Contains(stderr, "not empty") {
		t.Errorf("a dry run of one reassignment: exit code %d\n%s", code, stderr)
	}
	c.want(executeStdin, 0, note)
	c.want(verifyStdin+" --wait", 0, note)
}

func TestPlansThatDrainNoBroker(t *testing.T) {
	t.Parallel()
	c := startToolCluster(t, "--zookeeper")
	c.want("topics create one --replica-assignment 2", 0, "created")
	c.settle("topics describe one", `one +0 +2 `)
	const one = `{"topic":"one","partition":0,"replicas":[1]}`
	const first = `{"topic":"pay","partition":0,"replicas":[1,3]}`
	for _, moves := range []string{first, one + `,{"topic":"pay","partition":1,"replicas":[3,1]}`} {
		c.stdin = `{"partitions":[` + moves + `]}`
		for _, line := range []string{executeStdin + " --dry-run", "rehearse reassign -"} {
			if stdout, stderr, code := c.call(line); code != 0 || strings.Contains(stdout+stderr, "not empty") {
				t.Errorf("%s of %s: exit code %d\n%s%s", line, moves, code, stdout, stderr)
			}
		}
	}
}
