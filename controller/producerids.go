package controller

import (
	"context"

	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// onAllocateProducerIDs hands out the next block (spec/controller.md §7.17).
func (c *Controller) onAllocateProducerIDs(ctx context.Context, e events.AllocateProducerIDs) error {
	b, ok := c.state.Broker(e.Broker)
	switch {
	case !ok:
		e.Reply(kafka.BrokerIDNotRegistered, 0, 0)
		return nil
	case b.Epoch != e.BrokerEpoch:
		e.Reply(kafka.StaleBrokerEpoch, 0, 0)
		return nil
	}
	block, err := adminzk.TakeProducerIDs(ctx, recordingStore{c}, e.Broker)
	if err != nil {
		e.Reply(topLevel(err), 0, 0)
		if c.damage.Report(err) {
			return nil
		}
		return err
	}
	e.Reply(kafka.NoError, block.Start, zkpaths.ProducerBlockSize)
	return nil
}
