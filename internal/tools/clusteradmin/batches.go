package clusteradmin

import (
	"context"
	"iter"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
)

// Kafka works through a request item by item, with several calls to ZooKeeper for each. These sizes let a busy
// cluster answer within the default timeout.
const (
	changesPerRequest       = 100  // topics or partitions
	newPartitionsPerRequest = 1000 // KRaft refuses a request that creates 10,000
	descriptionsPerRequest  = 500  // settings of topics, with kilobytes for each
)

// TopicsPerBatch returns the largest batch for a change that adds up to so many partitions to each topic.
func TopicsPerBatch(newPartitions int) int {
	return max(1, min(changesPerRequest, newPartitionsPerRequest/max(1, newPartitions)))
}

// Batches yields items in batches of up to size. If there are several, each gets the whole of ctx's
// renewable timeout, and so does what follows the last.
func Batches[T any](ctx context.Context, items []T, size int) iter.Seq[[]T] {
	return func(yield func([]T) bool) {
		for batch := range slices.Chunk(items, size) {
			if !yield(batch) {
				return
			}
			if len(items) > size {
				ctxtime.Renew(ctx)
			}
		}
	}
}
