package cluster

import (
	"context"
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/node/brokernode"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// CheckBrokers accepts the cluster's own brokers, and those of other processes that have joined it.
func (c *Cluster) CheckBrokers(ids ...kafka.BrokerID) error {
	all := c.BrokerIDs()
	for _, id := range ids {
		if !slices.Contains(all, id) && c.SessionOf(id) == 0 {
			return errkind.NotFound("broker %d does not exist; the cluster has %s", id, humanize.Brokers(all))
		}
	}
	return nil
}

// CheckFaultBrokers refuses a fault whose broker, follower or peer does not exist.
func (c *Cluster) CheckFaultBrokers(r brokers.FaultRequest) error {
	var others []kafka.BrokerID
	if r.Follower != nil {
		others = append(others, *r.Follower)
	}
	if r.Peer != nil && *r.Peer != c.ControllerPeer() {
		others = append(others, *r.Peer)
	}
	if _, err := c.own(r.Broker); err != nil {
		return err
	}
	return c.CheckBrokers(others...)
}

// own returns a broker of this process.
func (c *Cluster) own(id kafka.BrokerID) (*brokernode.Broker, error) {
	if e := c.Brokers.WithID(id); e != nil {
		return e, nil
	}
	if err := c.CheckBrokers(id); err != nil {
		return nil, err
	}
	return nil, errkind.NotNow("broker %d runs in another process; use that one's admin port", id)
}

// Partitions is Assignment with an error for a topic that does not exist.
func (c *Cluster) Partitions(topic string) ([]zkpaths.PartitionAssignment, error) {
	partitions, ok := c.Assignment(topic)
	if !ok {
		return nil, errkind.NotFound("topic %q does not exist; create it first", topic)
	}
	return partitions, nil
}

// Replicas returns the replicas of a partition, or an error if it does not exist.
func (c *Cluster) Replicas(tp kafka.TopicPartition) ([]kafka.BrokerID, error) {
	a, err := c.assignmentOf(tp)
	return a.Replicas, err
}

func (c *Cluster) assignmentOf(tp kafka.TopicPartition) (none kafka.ReplicaAssignment, _ error) {
	partitions, err := c.Partitions(tp.Topic)
	if err != nil {
		return none, err
	}
	for _, p := range partitions {
		if p.Partition == tp.Partition {
			return p.ReplicaAssignment, nil
		}
	}
	return none, errkind.NotFound("partition %s does not exist; the topic has %s, numbered from 0", tp, humanize.Counted(len(partitions), "partition"))
}

// ActiveController waits until there is a controller, and returns its id. While all brokers are
// down, that is ControllerPeer.
func (c *Cluster) ActiveController(ctx context.Context) (id kafka.BrokerID, err error) {
	err = c.Poll(ctx, func() (bool, error) {
		holder, err := zkpaths.DecodeController(c.data(zkpaths.Controller))
		id = holder.Broker
		return err == nil, c.Ended()
	})
	if err != nil {
		return kafka.NoController, fmt.Errorf("no controller is elected: %w", err)
	}
	return id, nil
}

// Members returns all brokers, dead or alive, in the order of BrokerIDs.
func (c *Cluster) Members() (all []brokernode.Member) {
	for _, e := range c.Brokers.All() {
		all = append(all, e.Member())
	}
	return all
}
