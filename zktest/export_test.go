package zktest

import (
	"context"
	"errors"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Inject applies a fault and returns before the cluster has reacted, so that the next one overlaps it.
func Inject(ctx context.Context, c *Cluster, id kafka.BrokerID, op string) error {
	resp, err := c.afterDeaths().Inject(ctx, FaultRequest{Broker: id, Op: op})
	if err == nil && resp.Error != "" {
		err = errors.New(resp.Error)
	}
	return err
}
