package reassignplan

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
	"github.com/zkcontroller/zkcontroller/internal/tools/rehearsal"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Conditions is what the cost of a plan depends on, apart from the cluster.
type Conditions struct {
	Sizes    planfile.Sizes
	Throttle int64              // bytes a second for each broker; none unless positive
	ByZnode  bool               // the plan is submitted as a znode
	Settings rehearsal.Settings // the zero value means Kafka's defaults
}

// settingsOf returns the settings with the protocol version of c, and whether that is known.
func (on Conditions) settingsOf(c *zkmeta.Cluster) (rehearsal.Settings, bool) {
	if on.Settings.MinISR == 0 {
		on.Settings = rehearsal.DefaultSettings()
	}
	return on.Settings.WithVersionOf(c)
}

// Cost is what a plan takes. Bytes, In, Out and Seconds need sizes.
type Cost struct {
	Copies  int                      `json:"copies"`
	Bytes   *int64                   `json:"bytes,omitempty"`
	In      map[kafka.BrokerID]int64 `json:"in,omitempty"`
	Out     map[kafka.BrokerID]int64 `json:"out,omitempty"`
	Leaders int                      `json:"leaders"` // preferred leaders that change
	Seconds *float64                 `json:"seconds,omitempty"`
	Guessed int                      `json:"guessed_sizes,omitempty"` // partitions counted with the median size

	// These come from a rehearsal, which a large plan does not get.
	Writes   *int `json:"writes,omitempty"`
	Requests *int `json:"requests,omitempty"`

	// ByPartition has the bytes of all copies of each partition.
	ByPartition planfile.Sizes `json:"-"`

	throttle int64
	basis    string // what the number of writes depends on
}

// Estimate returns the cost of moves. It ignores partitions that c does not have.
func Estimate(ctx context.Context, c *zkmeta.Cluster, moves []zkpaths.Reassignment, on Conditions) Cost {
	cost, sizeOf := Cost{throttle: on.Throttle, basis: rehearsal.Route(on.ByZnode)}, planfile.SizeOrMedian(on.Sizes)
	if len(on.Sizes) > 0 {
		cost.Bytes, cost.In, cost.Out, cost.ByPartition = new(int64), map[kafka.BrokerID]int64{}, map[kafka.BrokerID]int64{}, planfile.Sizes{}
	}
	var changes []zkpaths.Reassignment
	var busiest int64
	for _, m := range moves {
		p := c.Partition(m.Partition)
		if p == nil || !p.Reassigning() && slices.Equal(p.Replicas, m.Replicas) {
			continue
		}
		changes = append(changes, m)
		old := p.Original()
		if len(old) == 0 || old[0] != m.Replicas[0] {
			cost.Leaders++
		}
		empty := kafka.Without(kafka.Without(m.Replicas, old), p.State.Payload.ISR)
		if cost.Copies += len(empty); cost.Bytes == nil || len(empty) == 0 {
			continue
		}
		if _, ok := on.Sizes[m.Partition]; !ok {
			cost.Guessed++
		}
		for _, id := range empty {
			size := sizeOf(m.Partition)
			*cost.Bytes += size
			cost.ByPartition[m.Partition] += size
			cost.In[id] += size
			if p.Leader() != kafka.NoLeader {
				cost.Out[p.Leader()] += size
			}
			busiest = max(busiest, cost.In[id], cost.Out[p.Leader()])
		}
	}
	if cost.Bytes != nil && on.Throttle > 0 {
		cost.Seconds = new(float64(busiest) / float64(on.Throttle))
	}
	// Before protocol version 2.7, each change of an ISR also creates and deletes a notification.
	var known bool
	on.Settings, known = on.settingsOf(c)
	if !known {
		cost.basis += ", assuming protocol version " + on.Settings.Version.String()
	}
	cost.Writes, cost.Requests = rehearse(ctx, c, changes, on)
	return cost
}

// String returns the cost as one sentence.
func (c Cost) String() string {
	parts := []string{"copies " + humanize.Counted(c.Copies, "replica")}
	if c.Bytes != nil && *c.Bytes > 0 {
		most := slices.MaxFunc(slices.Sorted(maps.Keys(c.In)), func(a, b kafka.BrokerID) int { return cmp.Compare(c.In[a], c.In[b]) })
		parts[0] += ", " + humanize.Bytes(*c.Bytes)
		parts = append(parts, humanize.Broker(most)+" receives the most, "+humanize.Bytes(c.In[most]))
	}
	parts = append(parts, "changes "+humanize.Counted(c.Leaders, "preferred leader"))
	if c.Seconds != nil {
		parts = append(parts, humanize.Seconds(*c.Seconds)+" at "+humanize.Bytes(c.throttle)+"/s")
	} else if c.throttle > 0 && c.Copies > 0 {
		parts = append(parts, "time unknown without --sizes")
	}
	if c.Writes != nil {
		parts = append(parts, humanize.Counted(*c.Writes, "znode write")+c.basis)
	} else {
		parts = append(parts, `not rehearsed: see "rehearse reassign"`)
	}
	if c.Guessed > 0 {
		parts = append(parts, "the median size is assumed for "+humanize.Counted(c.Guessed, "partition"))
	}
	return strings.Join(parts, "; ")
}
