package doctor

import (
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	// loopElections is the least number of elections that makes a loop. A takeover needs two.
	loopElections = 3
	// recentElection is how long after an election, beyond the pause between checks, the next one is looked for.
	recentElection = 10 * time.Second
)

// election is the controller epoch that one check saw.
type election struct {
	epoch         int32
	registrations []int64 // the brokers' czxids
}

// risesTo reports whether there were elections that no broker explains by starting or stopping.
func (e election) risesTo(next election) bool {
	return next.epoch > e.epoch && slices.Equal(e.registrations, next.registrations)
}

// findControllerLoop needs a higher epoch in each of three checks. It asks for them itself, because between two
// failures such a cluster looks healthy.
func findControllerLoop(c *check) {
	node := c.cluster.ControllerEpoch
	if node.Status != zkmeta.Present || c.mayBeKRaft() || c.Now == nil {
		return
	}
	now := election{epoch: node.Payload}
	for _, b := range c.cluster.Brokers {
		now.registrations = append(now.registrations, b.Stat.Czxid)
	}
	c.elections = append(c.elections, now)
	for i := range len(c.elections) - 1 {
		if !c.elections[i].risesTo(c.elections[i+1]) {
			return
		}
	}
	rise := now.epoch - c.elections[0].epoch
	switch len(c.elections) {
	case 1:
		recent := c.Now().Sub(time.UnixMilli(node.Stat.Mtime)) < recentElection+c.Pause
		c.watching = c.watching || recent && node.Stat.Version >= loopElections
	case maxChecks:
		if rise >= loopElections && c.holdsAcrossChecks(zkpaths.ControllerEpoch) {
			c.add(zkpaths.ControllerEpoch, "the epoch rose from %d to %d in %v although no broker started or stopped, so no controller lasts long enough to do its work",
				c.elections[0].epoch, now.epoch, 2*c.Pause).evidence(zkpaths.ControllerEpoch, node.Stat, "%d", now.epoch).
				remedy("", "stop no broker meanwhile, and read why the controllers resign (Kafka's log is controller.log); look also for a script that deletes "+zkpaths.Controller)
		}
	default:
		c.watching = true
	}
}
