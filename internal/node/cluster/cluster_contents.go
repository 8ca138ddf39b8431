package cluster

import (
	"context"
	"errors"
	"slices"

	"github.com/zkcontroller/zkcontroller/brokers/commitlog"
	"github.com/zkcontroller/zkcontroller/brokers/groups"
	"github.com/zkcontroller/zkcontroller/internal/base/private"
	"github.com/zkcontroller/zkcontroller/internal/inspect/logview"
	"github.com/zkcontroller/zkcontroller/internal/rules/acked"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Contents reads the records and the consumer groups of a Cluster's own brokers. It asks no authorizer, and no fault
// on requests is in its way.
type Contents struct{ cluster *Cluster }

// ContentsOf may be called while c is being assembled. The methods wait until it runs.
func ContentsOf(c *Cluster) *Contents { return &Contents{c} }

// Log returns a window of one replica's log.
func (c *Contents) Log(ctx context.Context, id kafka.BrokerID, tp kafka.TopicPartition, w logview.Window) logview.Replica {
	in, err := Enter(ctx, c.cluster)
	if err != nil {
		return logview.Replica{Broker: id, Err: err}
	}
	e := in.brokers.withID(id)
	if e == nil {
		return logview.Replica{Broker: id, Err: errors.New("it is not a broker of this process")}
	}
	ctx, cancel := context.WithTimeout(ctx, brokerEffectTimeout)
	defer cancel()
	var r logview.Replica
	if err := private.Open(&e.node.Private).InspectLog(ctx, tp, func(log *commitlog.Log) { r = logview.Read(id, log, w) }); err != nil {
		return logview.Replica{Broker: id, Err: err}
	}
	return r
}

// Losses returns the lost records of a partition as far as they are known now, oldest first.
func (c *Contents) Losses(ctx context.Context, tp kafka.TopicPartition) []acked.Loss {
	in, err := Enter(ctx, c.cluster)
	if err != nil {
		return nil
	}
	all, _ := in.brokers.o.notes.ledger.Losses() // the timeline says if the list is incomplete
	return slices.DeleteFunc(all, func(l acked.Loss) bool { return l.Topic != tp.Topic || l.Partition != tp.Partition })
}

// Groups returns the names of the groups, sorted. unread counts the partitions of the offsets topic whose groups may
// be missing, because no broker of this process serves them now.
func (c *Contents) Groups(ctx context.Context) (names []string, unread int, err error) {
	in, err := Enter(ctx, c.cluster)
	if err != nil {
		return nil, 0, err
	}
	partitions, _ := in.Assignment(groups.Topic)
	if len(partitions) == 0 {
		return nil, 0, nil
	}
	names, complete := in.groupNames(ctx)
	for _, p := range partitions {
		if l, ok := in.Leadership(kafka.TopicPartition{Topic: groups.Topic, Partition: p.Partition}); !ok || !slices.Contains(complete, l.Leader) {
			unread++
		}
	}
	return names, unread, nil
}

// Group asks a group's coordinator. A group that does not exist is a NotFoundError. The latest rebalances, newest
// first, are also returned if no coordinator answers.
func (c *Contents) Group(ctx context.Context, name string) (Group, []Rebalance, error) {
	in, err := Enter(ctx, c.cluster)
	if err != nil {
		return Group{Name: name}, nil, err
	}
	g, err := in.group(ctx, name)
	return g, in.brokers.o.notes.rebalances.of(name), err
}
