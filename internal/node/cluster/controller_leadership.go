package cluster

import (
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// LeadershipChange is a change of a partition's leader or ISR that the controller decided.
type LeadershipChange struct {
	Partition kafka.TopicPartition
	From, To  kafka.Leadership
	Cause     string // such as "broker 2 left the cluster"
}

// leadershipReporter calls ClusterOptions.LeadershipChanged for all controllers of a cluster.
type leadershipReporter struct {
	report func(LeadershipChange)
	roster timeline.Roster
}

// observe makes c report its changes. It does nothing if r or its callback is nil.
func (r *leadershipReporter) observe(c *controller.Controller, id kafka.BrokerID) {
	if r == nil || r.report == nil {
		return
	}
	c.AddDecisionObserver(&leadershipObserver{report: r.report, controller: c,
		describer: r.roster.Describer("", id, func() []kafka.Broker { return c.State().Brokers() })})
}

// leadershipObserver merges the decisions of an event into one change for each partition.
type leadershipObserver struct {
	report     func(LeadershipChange)
	controller *controller.Controller
	describer  *timeline.Describer
	decided    map[kafka.TopicPartition]controller.Decision // in the current event
}

// Decided implements controller.DecisionObserver.
func (o *leadershipObserver) Decided(d controller.Decision) {
	if d.Cause == timeline.CauseNew || d.Cause == timeline.CauseAlterPartition {
		return // a first leader is no change, and leaders report their own ISR changes
	}
	d.Before.ISR, d.After.ISR = slices.Clone(d.Before.ISR), slices.Clone(d.After.ISR)
	tp := kafka.TopicPartition{Topic: d.Topic, Partition: d.Partition}
	if earlier, ok := o.decided[tp]; ok {
		if d.Before.Leader == d.After.Leader && earlier.Before.Leader != earlier.After.Leader {
			d.Cause, d.Unclean = earlier.Cause, earlier.Unclean // the election explains more than what follows it
		}
		d.Before = earlier.Before
	}
	if o.decided == nil {
		o.decided = map[kafka.TopicPartition]controller.Decision{}
	}
	o.decided[tp] = d
}

// Handled implements controller.DecisionObserver.
func (o *leadershipObserver) Handled(rec controller.Record) {
	event, decided := o.describer.Event(&rec), o.decided
	o.decided = nil
	for _, tp := range slices.SortedFunc(maps.Keys(decided), kafka.TopicPartition.Compare) {
		d := decided[tp]
		unchanged := d.Before.Leader == d.After.Leader && slices.Equal(d.Before.ISR, d.After.ISR)
		if unchanged || o.controller.State().Queued(tp.Topic) { // the steps of a deletion are of no interest
			continue
		}
		o.report(LeadershipChange{Partition: tp, From: d.Before, To: d.After, Cause: event.ReasonFor(&d)})
	}
}
