package cluster

import (
	"context"
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// NotFoundError reports that a request names a broker, rack, topic, partition or group that does not exist.
type NotFoundError struct{ error }

// StateError reports that the cluster's present state does not allow a request.
type StateError struct{ error }

func notFound(format string, args ...any) error { return NotFoundError{fmt.Errorf(format, args...)} }

func notNow(format string, args ...any) error { return StateError{fmt.Errorf(format, args...)} }

// CheckBrokers accepts the cluster's own brokers, and those of other processes that have joined it.
func (in Inside) CheckBrokers(ids ...kafka.BrokerID) error {
	all := in.BrokerIDs()
	for _, id := range ids {
		if !slices.Contains(all, id) && in.SessionOf(id) == 0 {
			return notFound("broker %d does not exist; the cluster has %s", id, humanize.Brokers(all))
		}
	}
	return nil
}

// CheckFaultBrokers refuses a fault whose broker, follower or peer does not exist.
func (in Inside) CheckFaultBrokers(r brokers.FaultRequest) error {
	var others []kafka.BrokerID
	if r.Follower != nil {
		others = append(others, *r.Follower)
	}
	if r.Peer != nil && *r.Peer != in.ControllerPeer() {
		others = append(others, *r.Peer)
	}
	if _, err := in.own(r.Broker); err != nil {
		return err
	}
	return in.CheckBrokers(others...)
}

// own returns a broker of this process.
func (in Inside) own(id kafka.BrokerID) (*brokerNode, error) {
	if e := in.brokers.withID(id); e != nil {
		return e, nil
	}
	if err := in.CheckBrokers(id); err != nil {
		return nil, err
	}
	return nil, notNow("broker %d runs in another process; use that one's admin port", id)
}

// Partitions is Assignment with an error for a topic that does not exist.
func (in Inside) Partitions(topic string) ([]zkpaths.PartitionAssignment, error) {
	partitions, ok := in.Assignment(topic)
	if !ok {
		return nil, notFound("topic %q does not exist; create it first", topic)
	}
	return partitions, nil
}

// Replicas returns the replicas of a partition, or an error if it does not exist.
func (in Inside) Replicas(tp kafka.TopicPartition) ([]kafka.BrokerID, error) {
	partitions, err := in.Partitions(tp.Topic)
	if err != nil {
		return nil, err
	}
	for _, p := range partitions {
		if p.Partition == tp.Partition {
			return p.Replicas, nil
		}
	}
	return nil, notFound("partition %s does not exist; the topic has %s, numbered from 0", tp, humanize.Counted(len(partitions), "partition"))
}

// apply is Fault with the broker's refusal as an error.
func (b *Brokers) apply(ctx context.Context, id kafka.BrokerID, op string) error {
	resp, err := b.Fault(ctx, brokers.FaultRequest{Broker: id, Op: op})
	if resp.Error != "" {
		return notNow("%s", resp.Error)
	}
	return err
}

// ActiveController waits until there is a controller, and returns its id. While all brokers are
// down, that is ControllerPeer.
func (in Inside) ActiveController(ctx context.Context) (id kafka.BrokerID, err error) {
	err = in.poll(ctx, func() (bool, error) {
		holder, err := zkpaths.DecodeController(in.data(zkpaths.Controller))
		id = holder.Broker
		return err == nil, in.ended()
	})
	if err != nil {
		return kafka.NoController, fmt.Errorf("no controller is elected: %w", err)
	}
	return id, nil
}

// Member is one of a Cluster's own brokers.
type Member struct {
	ID      kafka.BrokerID `json:"id"`
	Address string         `json:"address"`
	Rack    string         `json:"rack,omitempty"`
	Up      bool           `json:"up"`
	// CutFromZooKeeper marks a broker that is up, but no longer part of the cluster.
	CutFromZooKeeper bool `json:"cut_from_zookeeper,omitempty"`
}

// Members returns all brokers, dead or alive, in the order of BrokerIDs.
func (in Inside) Members() (all []Member) {
	for _, e := range in.brokers.nodes() {
		all = append(all, e.member())
	}
	return all
}

func (e *brokerNode) member() Member {
	return Member{ID: e.node.ID(), Address: address(e.endpoints()[0]), Rack: e.plan.Broker.Rack, Up: !e.isDown(),
		CutFromZooKeeper: e.isCutFromZooKeeper()}
}

func (e *brokerNode) isDown() bool {
	s, _ := e.node.Standing()
	return s == brokers.Down
}
