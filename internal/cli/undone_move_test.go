package cli

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// A reassignment of pay-0 from [1,2] was undone by writing the old list, and nothing else, into the topic's znode.
func TestAReassignmentThatWasUndoneByHand(t *testing.T) {
	t.Parallel()
	for name, fields := range map[string]string{
		"empty target": `"adding_replicas":{"0":[7,8]},"removing_replicas":{"0":[1,2]}`,
		"stray adding": `"adding_replicas":{"0":[7]},"removing_replicas":{"0":[2]}`,
	} {
		t.Run(name, func(t *testing.T) {
			eachWay(t, func(t *testing.T, c *toolCluster) {
				direct, path := &toolCluster{Cluster: c.Cluster, t: t, way: "--zookeeper"}, zkpaths.TopicPath("pay")
				sound := c.ZooKeeper.Data(path)
				direct.stdin = strings.Replace(sound, `"adding_replicas":{},"removing_replicas":{}`, fields, 1)
				direct.want("zk set "+path+" -", 4, "the reassignment of pay-0 would contradict itself")
				direct.want("zk set "+path+" - --force", 0, "")
				epoch := c.ControllerEpoch()
				direct.want("zk delete /controller", 0, "")
				if err := c.Await(t.Context(), func() bool { return c.ControllerEpoch() > epoch }); err != nil {
					t.Fatal(err)
				}
				c.settle("topics describe", `pay +0 +1 +\d+ +1,2 `)
				c.want("status", 1, "^problem: the reassignment of pay-0 contradicts itself")
				c.want("reassign cancel --all", 0, "^pay-0 +cancel")
				if err := c.Await(t.Context(), func() bool { return c.ZooKeeper.Data(path) == sound }); err != nil {
					t.Fatal(err)
				}
			})
		})
	}
}
