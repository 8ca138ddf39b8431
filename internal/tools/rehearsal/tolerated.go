package rehearsal

import (
	"errors"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/health"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// The rehearsal runs zkcontroller's controller, which confines damage that Kafka's does not
// (docs/differences.md#damaged-znodes). This file has the damage that is no unusable znode, and that
// would therefore go unmentioned.

// checkFailover warns of the znodes that Kafka's next controller would fail on or make worse. Any broker may win that
// election, so it does not matter who is the controller now.
func (r *rehearsal) checkFailover() {
	warn := func(about, kafkaDoes string) {
		r.warn("differs-from-kafka", about, "if the next controller is Kafka's, it "+kafkaDoes, "run doctor on the same source, and repair this first")
	}
	c := r.cluster
	r.checkRequestZnode()
	withID, highestEpoch := map[kafka.TopicID]int{}, int32(0)
	for i := range c.Topics {
		t := &c.Topics[i]
		withID[t.Payload.ID]++
		for _, p := range t.Partitions {
			highestEpoch = max(highestEpoch, p.State.Payload.ControllerEpoch)
			if why := health.Contradiction(p.ReplicaAssignment); why == health.EmptyTarget {
				warn(kafka.TopicPartition{Topic: t.Name, Partition: p.Partition}.String(), "fails at every election or, as in Kafka 2.4, takes away all replicas, because the stored reassignment has an empty target")
			} else if why != "" {
				warn(kafka.TopicPartition{Topic: t.Name, Partition: p.Partition}.String(), "resumes a reassignment whose fields contradict each other, and deletes the replicas in removing_replicas")
			}
		}
	}
	someHaveIDs := withID[kafka.TopicID{}] < len(c.Topics)
	for i := range c.Topics {
		switch t := &c.Topics[i]; {
		case t.Status != zkmeta.Present || t.Deleting:
		case t.Payload.ID.IsZero() && someHaveIDs && slices.ContainsFunc(t.Partitions, func(p zkmeta.Partition) bool { return p.State.Status == zkmeta.Present }):
			warn(zkpaths.TopicPath(t.Name), "gives this topic a new id, and brokers that know an earlier one refuse its partitions")
		case !t.Payload.ID.IsZero() && withID[t.Payload.ID] > 1:
			warn(zkpaths.TopicPath(t.Name), "fails on two topics that have the same id")
		}
	}
	for _, tp := range c.Elections.Payload {
		if p := c.Partition(tp); p != nil && p.State.Status == zkmeta.Missing {
			warn(zkpaths.PreferredElection, "fails at every election, because the request names a partition that has never had a leader")
		}
	}
	if c.ControllerEpoch.Status == zkmeta.Missing && highestEpoch > 0 {
		warn(zkpaths.ControllerEpoch, "starts again at epoch 1, and the brokers ignore it")
	}
	if c.Reassignments.Status == zkmeta.Present && len(c.Reassignments.Payload) == 0 {
		warn(zkpaths.ReassignPartitions, "misses the next request, because this one names no partition")
	}
	r.checkBrokerIDs()
}

// checkBrokerIDs warns of children of /brokers/ids that keep Kafka's controller from listing the brokers.
func (r *rehearsal) checkBrokerIDs() {
	for _, name := range r.cluster.Children[zkpaths.BrokerIDs] {
		if _, ok := zkpaths.ParseBrokerID(name); !ok {
			r.differs(zkpaths.BrokerIDs+"/"+name, "notices no broker that starts or stops while this znode exists")
		}
	}
}

// hasUnknownField reports whether the request znode has a field for which Kafka rejects all of it.
func (r *rehearsal) hasUnknownField() bool {
	z, _ := r.tree.Get(zkpaths.ReassignPartitions)
	_, err := zkpaths.DecodeReassignments(z.Data, true)
	bad, ok := errors.AsType[*zkpaths.PayloadError](err)
	return r.cluster.Reassignments.Status == zkmeta.Present && ok && bad.Kind() == "unknown-field"
}
