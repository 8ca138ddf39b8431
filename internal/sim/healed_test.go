package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// unhealed returns what is wrong with a cluster whose brokers are all up and keep up: each
// replica must be in sync and have every record, and each broker must know each leader.
func (c *chaos) unhealed() (bad []string) {
	c.produce()
	assigned := c.w.assignments()
	for _, tp := range slices.SortedFunc(maps.Keys(assigned), kafka.TopicPartition.Compare) {
		l, _ := c.w.Leadership(tp)
		for _, id := range assigned[tp].Replicas {
			if c.neverAnnounced(tp, l.Leader, id) {
				continue
			}
			if lacks := c.w.check.replica(id, tp).lacks; lacks > 0 || !slices.Contains(l.ISR, id) {
				bad = append(bad, fmt.Sprintf("%s: replica %d lacks %d records, and the ISR is %v", tp, id, lacks, l.ISR))
			}
		}
		for _, id := range ids(c.w.Brokers) {
			if m := c.w.Brokers[id].Metadata[tp]; m == nil || m.Leader != l.Leader || !slices.Equal(m.Replicas, assigned[tp].Replicas) {
				bad = append(bad, fmt.Sprintf("%s has leader %d and replicas %v, but broker %d has the metadata %+v", tp, l.Leader, assigned[tp].Replicas, id, m))
			}
		}
	}
	return bad[:min(len(bad), 20)]
}

// neverAnnounced reports whether a leader may not know of a replica. Before 2.4, as in Kafka, only the
// admin znode shows a new controller that the last one added it and died before it notified the leader.
func (c *chaos) neverAnnounced(tp kafka.TopicPartition, leader, id kafka.BrokerID) bool {
	b := c.w.Brokers[leader]
	return c.withdrawn && c.w.Options.Version.Less(kafka.V2_4IV0) && b != nil && b.Hosted[tp] != nil && !slices.Contains(b.Hosted[tp].Replicas, id)
}

// falseAlarms returns the illegal transitions in the log. They mean that a controller's memory is
// wrong, which only one that cannot write any more may let happen.
func (c *chaos) falseAlarms() (bad []string) {
	fenced := map[kafka.BrokerID]bool{}
	for _, n := range c.w.Notes {
		l, ok := n.(Logged)
		switch {
		case !ok:
		case l.Message == "ready":
			fenced[l.Candidate] = false
		case l.Fields["path"] == zkpaths.ControllerEpoch:
			fenced[l.Candidate] = true
		case l.Level == logrus.ErrorLevel && !fenced[l.Candidate] && strings.Contains(fmt.Sprint(l.Fields[logrus.ErrorKey]), "not legal"):
			bad = append(bad, fmt.Sprintf("controller %d logs %q %v", l.Candidate, l.Message, l.Fields))
		}
	}
	return bad[:min(len(bad), 3)]
}
