package doctor

import (
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const (
	// copyPatience is how long a broker may take to begin copying.
	copyPatience = 30 * time.Second
	// throttledPause is the pause between checks that a throttled reassignment needs. After a large
	// fetch, a throttle stops all copying until its window, 11 seconds by default, has passed.
	throttledPause = 15 * time.Second
)

// copying returns the new replicas of a partition that are not in sync, and could be copying.
func (f *facts) copying(p partition) ids {
	if !f.moving(p) || !p.hasState() || f.leaderless(p) {
		return nil
	}
	return slicesx.Filter(kafka.Without(p.Replicas, f.established(p)), func(id kafka.BrokerID) bool {
		return !p.inSync(id) && !f.absent(id) && !f.failed(p, id)
	})
}

func (p partition) mayBeThrottled() bool {
	return throttlesIn(p.topic.Config.Payload) != nil || p.topic.Config.Status == zkmeta.Unusable
}

// findReassignmentStalled judges all new replicas of a broker together, because it copies only a
// few at a time. Their total size must be the same in three checks: a slow reassignment is no
// fault, and one pause can fall into a garbage collection.
func findReassignmentStalled(c *check) {
	// A topic's znode is written when a reassignment of any of its partitions begins or ends.
	recent := func(p partition) bool { return c.elapsed(p.topic.Stat) < copyPatience }
	for id, ps := range c.byBroker(c.copying) {
		name, b := humanize.Broker(id), c.answers.Broker(id)
		notChecked := func(how string) {
			c.progressGaps = append(c.progressGaps, report.Gap{What: "whether the reassignment to " + name + " makes progress", How: how})
		}
		throttled := slices.ContainsFunc(ps, partition.mayBeThrottled)
		switch {
		case c.answers == nil:
			notChecked("add --probe or --bootstrap-server")
			continue
		case b == nil || !b.LogDirs.Known || !c.comparable():
			notChecked("watch the sizes of its new replicas")
			continue
		case !slices.ContainsFunc(ps, func(p partition) bool { return !recent(p) }):
			notChecked("it has just begun, so run doctor again in a minute")
			continue
		case c.Wait == nil || throttled && c.Pause < throttledPause:
			notChecked("add --confirm " + throttledPause.String())
			continue
		}
		pending := map[kafka.TopicPartition]bool{}
		for _, p := range ps {
			pending[p.id()] = true
		}
		total := int64(len(ps)) // so that it also changes when an empty replica is done
		for _, r := range b.Replicas() {
			if pending[r.TopicPartition] {
				total += r.Size
			}
		}
		size := symptom{"size of new replicas", name, total}
		c.seen[size] = true
		switch {
		case c.earlier == nil:
			c.unconfirmed = true
		case !c.earlier[size]: // it has grown
		case c.holds(name, total):
			c.addStalled(id, ps, throttled)
		case c.unconfirmed: // other errors may end the checks here
			notChecked("its new replicas did not grow between two checks, so run doctor again when the errors are gone")
		}
	}
}

func (c *check) addStalled(id kafka.BrokerID, ps []partition, throttled bool) {
	name := humanize.Broker(id)
	d := c.add(name, "the reassignment of %s makes no progress: the new replicas on %s are not in sync, and did not grow in %v",
		humanize.List(names(ps)), name, 2*c.Pause).example(ps[0])
	c.suspectListener(d)
	if throttled {
		d.remedy("producers write faster than the throttle allows", `raise it: run "reassign execute --additional" with the same plan and a higher --throttle`)
	}
	d.remedy("", "look for fetcher and disk errors in the log of "+name+", and check its network to the leaders")
}
