package controller

import (
	"context"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/outcome"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// processAllocateProducerIDs hands out the next block (spec/controller.md §7.17).
func (c *Controller) processAllocateProducerIDs(ctx context.Context, e events.AllocateProducerIDs) error {
	b, ok := c.state.Broker(e.Broker)
	switch {
	case !ok:
		e.Reply(kafka.BrokerIDNotRegistered, 0, 0)
		return nil
	case b.Epoch != e.BrokerEpoch:
		e.Reply(kafka.StaleBrokerEpoch, 0, 0)
		return nil
	}
	block, err := adminzk.TakeProducerIDs(ctx, c.zkClient.Recording(), e.Broker)
	if err != nil {
		e.Reply(outcome.ErrorCode(err), 0, 0)
		if c.damage.Report(err) {
			return nil
		}
		return err
	}
	e.Reply(kafka.NoError, block.Start, zkpaths.ProducerBlockSize)
	return nil
}
