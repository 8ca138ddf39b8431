package clusteradmin

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tools/spread"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Drain finds the brokers that a plan seems to empty, but that keep other replicas.
type Drain struct {
	Plan []zkpaths.Reassignment
	// Back is the plan's rollback, if that is known. After a reassignment, the cluster no longer shows which brokers it left.
	Back []zkpaths.Reassignment
}

// Print says what those brokers still have. A failure to find that out does not stop the command.
func (d Drain) Print(ctx context.Context, admin Admin, w io.Writer) {
	remaining, err := d.remaining(ctx, admin)
	if err != nil {
		fmt.Fprint(w, report.Wrap("not checked: ", "  ", "whether the plan empties a broker: "+err.Error()))
	}
	remaining.Print(w)
}

func (d Drain) remaining(ctx context.Context, admin Admin) (spread.Remaining, error) {
	if len(d.Plan) == 0 {
		return nil, nil
	}
	c, err := ReadCluster(ctx, admin, TopicsOf(PartitionsOf(d.Plan)))
	if err != nil {
		return nil, err
	}
	left := spread.Drained(c, d.Plan, d.formerBrokers(c))
	if len(left) == 0 { // spares reading all topics
		return nil, nil
	}
	if c, err = ReadCluster(ctx, admin, nil); err != nil {
		return nil, err
	}
	return spread.RemainingAfter(c, d.Plan, left), nil
}

// formerBrokers returns the brokers that the plan's partitions may have left already.
func (d Drain) formerBrokers(c *zkmeta.Cluster) (ids []kafka.BrokerID) {
	done := func(m zkpaths.Reassignment) bool {
		p := c.Partition(m.Partition)
		return p != nil && slices.Equal(p.Replicas, m.Replicas)
	}
	// Without a rollback, any broker may have been one. A small plan leaves out most brokers by chance.
	if d.Back == nil && len(d.Plan) >= len(c.Brokers) && slices.ContainsFunc(d.Plan, done) {
		return slicesx.Map(c.Brokers, func(b zkmeta.Broker) kafka.BrokerID { return b.ID })
	}
	for _, m := range d.Back {
		ids = append(ids, m.Replicas...)
	}
	return ids
}
