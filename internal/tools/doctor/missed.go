package doctor

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/views"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// This file has the advice for running brokers that lack what the controller has sent.

// refusedRequests returns the case that brokers have refused the controller, or nothing if none has an authorizer.
// A controller repeats a request until it gets an answer, and a refusal is one. Only a new controller sends everything again.
func (c *check) refusedRequests() []course {
	mayRefuse := func(b brokermeta.Broker) bool {
		return b.Err == nil && (!b.Settings.Known || b.Settings.Value["authorizer.class.name"].Value != "")
	}
	if !slices.ContainsFunc(c.asked(), mayRefuse) {
		return nil
	}
	when := inWords("the controller has logged CLUSTER_AUTHORIZATION_FAILED since its election (Kafka's log is state-change.log)")
	if c.lacksEpochs() {
		when = when.and(inWords("ZooKeeper was certainly not restored from a backup"))
	}
	do := AllowController + ", unless that is done; then elect a new controller, since this one does not repeat refused requests"
	return []course{{when: when, do: do, actions: []action{c.newElection()}, rerun: true}}
}

const sendAgain = "elect a new controller, which sends the brokers what they lack; if one election has not helped, read their state-change.log instead"

// merelyLack reports whether the brokers have nothing that contradicts the znodes, so that a new controller would overwrite
// nothing. A broker that is down or silent might have, and so might one that hides topics or leader epochs.
func (c *check) merelyLack() bool {
	partlyKnown := func(b brokermeta.Broker) bool {
		incomplete := !b.View.Known || b.View.Value.Hidden || b.View.Value.NoEpochs
		return incomplete && !b.NoMetadata
	}
	if !c.hasController() || !c.allRegistered() || c.unheard() != nil || slices.ContainsFunc(c.asked(), partlyKnown) {
		return false
	}
	return !slices.ContainsFunc(c.views.Differences, func(d views.Difference) bool {
		return d.Brokers == nil || slices.ContainsFunc(d.Brokers, func(id kafka.BrokerID) bool { return !c.hasMissed(id, d) })
	})
}

// hasMissed reports whether a difference is that a broker has not heard of a broker, topic, partition or replica.
func (c *check) hasMissed(id kafka.BrokerID, d views.Difference) bool {
	view := &c.answers.Broker(id).View.Value
	seen, differs := view.Partitions[d.Partition]
	_, topicUnknown := slices.BinarySearch(view.Missing, d.Topic)
	partitionUnknown := differs && seen == nil
	switch d.Kind {
	case views.NoMetadata:
		return true
	case views.Metadata:
		brokerUnknown := slices.ContainsFunc(c.eligible.BrokerIDs(), func(other kafka.BrokerID) bool { return d.About == zkpaths.BrokerPath(other) })
		return brokerUnknown || topicUnknown || partitionUnknown
	case views.NotRunning:
		return topicUnknown || partitionUnknown || c.neverOpened(partition{c.cluster.Topic(d.Topic), c.cluster.Partition(d.Partition)}, id)
	}
	return false
}

// neverOpened reports whether a broker has run since a partition got its first leader, and has no folder for it.
func (c *check) neverOpened(p partition, id kafka.BrokerID) bool {
	return p.State.Payload.LeaderEpoch == 0 && c.logOf(p, id) == noFolder && !c.startedSince(id, p)
}
