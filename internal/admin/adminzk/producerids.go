package adminzk

import (
	"context"
	"fmt"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// blockTries is high because all brokers of a cluster may compete for one znode.
const blockTries = 100

// TakeProducerIDs reserves the next block of producer ids for a broker
// (spec/controller.md §7.17). The write is conditional but not fenced, because
// brokers below 3.0-IV0 take their blocks themselves.
func TakeProducerIDs(ctx context.Context, z ReadWriter, broker kafka.BrokerID) (none zkpaths.ProducerBlock, _ error) {
	for range blockTries {
		n, _, err := Get(ctx, z, zkpaths.ProducerIDBlock)
		if err != nil {
			return none, err
		}
		w, block, err := zkpaths.TakeProducerBlock(n, broker)
		if err != nil {
			return none, err
		}
		switch out, err := z.Write(ctx, zkpaths.Unfenced, []zkpaths.Write{w}); {
		case err != nil:
			return none, fmt.Errorf("write %s: %w", w.Path, err)
		case out[0].OK():
			return block, nil
		case out[0].Code != zkpaths.BadVersion && out[0].Code != zkpaths.NodeExists:
			return none, out[0].Error(w.Path)
		}
	}
	return none, errContended(zkpaths.ProducerIDBlock)
}
