package controller

import (
	"context"
	"slices"

	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// readAhead makes the reads of the next steps in one round trip; see readahead.Store.Fetch.
func (c *Controller) readAhead(ctx context.Context, reads ...[]zkpaths.Read) {
	if !c.opts.KafkaOrder {
		c.ahead.Fetch(ctx, slices.Concat(reads...))
	}
}
