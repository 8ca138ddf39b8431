package endpoint

import (
	"context"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/internal/rules/quota"
	"github.com/zkcontroller/zkcontroller/internal/rules/quota/throttling"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// controller_mutation_rate (KIP-599) counts the partitions of valid rows only. So for a client with
// that quota the loop validates a request first, and gets only the admitted rows to carry out.

// The first versions whose clients understand THROTTLING_QUOTA_EXCEEDED. Older ones are only delayed.
const (
	strictCreateTopics     = 6
	strictCreatePartitions = 3
	strictDeleteTopics     = 5
)

var overQuota = apierror.Row(apierror.ThrottlingQuotaExceeded, "the client has used up its controller_mutation_rate; try again after the throttle time")

// billOf returns the Bill of the request in ctx, or nil.
func billOf(ctx context.Context) *throttling.Bill {
	if r, _ := ctx.Value(originKey{}).(*wire.Request); r != nil {
		return r.Bill
	}
	return nil
}

// admitTopics adds the rows that the client's quota does not admit to refused.
func (e *Endpoint) admitTopics(ctx context.Context, req *kmsg.CreateTopicsRequest, refused map[int]events.RowError) error {
	bill := billOf(ctx)
	if req.ValidateOnly || !bill.Limits(quota.Mutation) {
		return nil
	}
	rows, err := e.askCreateTopics(ctx, req, refused, true)
	for i, row := range rows {
		if row.Error != kafka.NoError {
			refused[i] = row.RowError
		} else if !bill.Mutate(int(row.Partitions), req.Version >= strictCreateTopics) {
			refused[i] = overQuota
		}
	}
	return err
}

// admitPartitions is like admitTopics for topics, the rows of req without duplicates.
func (e *Endpoint) admitPartitions(ctx context.Context, req *kmsg.CreatePartitionsRequest, topics []kmsg.CreatePartitionsRequestTopic, refused map[int]events.RowError) error {
	bill := billOf(ctx)
	if req.ValidateOnly || !bill.Limits(quota.Mutation) {
		return nil
	}
	rows, err := e.askCreatePartitions(ctx, req, topics, refused, true)
	if err != nil {
		return err
	}
	refs := make([]events.TopicRef, len(topics))
	for i, t := range topics {
		refs[i].Name = t.Topic
	}
	counts, err := e.partitionCounts(ctx, refs)
	for i, have := range counts {
		if rows[i].Error != kafka.NoError {
			refused[i] = rows[i].RowError
		} else if !bill.Mutate(max(0, int(topics[i].Count)-have), req.Version >= strictCreatePartitions) {
			refused[i] = overQuota
		}
	}
	return err
}

// admitDeletions is like admitTopics for refs, the rows of req. It returns the partitions that it counted.
func (e *Endpoint) admitDeletions(ctx context.Context, req *kmsg.DeleteTopicsRequest, refs []events.TopicRef, refused map[int]events.RowError) (counted int, err error) {
	bill := billOf(ctx)
	if !bill.Limits(quota.Mutation) {
		return 0, nil
	}
	counts, err := e.partitionCounts(ctx, refs)
	admitted := map[events.TopicRef]bool{}
	for i, n := range counts {
		if _, bad := refused[i]; bad || n == 0 || admitted[refs[i]] {
			continue
		}
		if admitted[refs[i]] = bill.Mutate(n, req.Version >= strictDeleteTopics); admitted[refs[i]] {
			counted += n
		} else {
			refused[i] = overQuota
		}
	}
	return counted, err
}

// partitionCounts returns the size of each topic. It is 0 for an unknown one, and for all on a standby.
func (e *Endpoint) partitionCounts(ctx context.Context, refs []events.TopicRef) ([]int, error) {
	c, err := e.describe(ctx, refs)
	if err != nil {
		return nil, err
	}
	counts := make([]int, len(refs))
	for i, t := range c.Topics[:min(len(c.Topics), len(refs))] {
		counts[i] = len(t.Partitions)
	}
	return counts, nil
}
