package cli

import (
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/zktest"
)

func TestDeleteConfigTakesAList(t *testing.T) {
	t.Parallel()
	eachWay(t, func(t *testing.T, c *toolCluster) {
		c.want("topics create a --set retention.ms=1000 --set segment.ms=1000 --set flush.ms=1 --set flush.messages=1", 0, "created")
		c.settle("topics describe a", "retention.ms=1000")
		c.want("topics alter a --delete-config retention.ms,segment.ms", 0, `\Aa  altered\n\z`)
		c.wantSettings("topics/a", "flush.messages=1 flush.ms=1")

		const overlapping = "topics alter a --set flush.ms=2 --delete-config flush.ms,flush.messages,,flush.messages,"
		c.want(overlapping+" --dry-run=rehearse --zookeeper "+c.ZooKeeper.Connect(), 0, "")
		c.want(overlapping, 0, `\Aa  altered\n\z`)
		c.wantSettings("topics/a", "flush.ms=2")
	})
}

func TestDeleteConfigOfAnUnknownKey(t *testing.T) {
	t.Parallel()
	eachWay(t, func(t *testing.T, c *toolCluster) {
		c.want("topics create a --set segment.ms=1000", 0, "created")
		c.settle("topics describe a", "segment.ms=1000")
		const typo = "topics alter a --delete-config segment.ms,retension.ms"
		if c.way == "--zookeeper" {
			c.want(typo, 1, "has no retension.ms to delete")
			c.wantSettings("topics/a", "segment.ms=1000")
			return
		}
		for range 2 { // the second time, the topic has no settings at all
			c.want(typo, 0, `\Aa  altered\nwarning: topic a has no setting "retension.ms".*\n\z`)
			c.wantSettings("topics/a", "")
		}
		c.want("topics alter a --delete-config ,", 0, `has no setting ","`)

		// The look-up fails for the missing topic, which must not stop the change of the other.
		c.want("topics alter nope a --delete-config retension.ms", 5, `^a +altered\nwarning: topic a `)
	})
}

func TestDeleteConfigSurvivesAnUnansweredLookup(t *testing.T) {
	t.Parallel()
	c := startToolCluster(t, "--bootstrap-server")
	if err := c.DelayRequests(zktest.Requests{API: "DescribeConfigs"}, time.Hour); err != nil {
		t.Fatal(err)
	}
	c.want("topics alter pay --delete-config retension.ms --timeout 4s", 0, `\Apay  altered\n\z`)
}
