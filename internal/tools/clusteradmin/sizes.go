package clusteradmin

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/tools/errkind"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Sizes is like logSizes, with a remedy in its error.
func (a ByRequest) Sizes(ctx context.Context) (planfile.Sizes, error) {
	sizes, err := a.logSizes(ctx)
	if err == nil {
		return sizes, nil
	}
	kind := errkind.Unreachable
	if e := a.Client.settings.Diagnose(ctx, a.Client.seeds[0], err); e != nil {
		if err = e; !e.Closed {
			kind = errkind.Refused
		}
	} else if NotAuthorized(err) {
		kind = errkind.Other
	}
	return nil, kind.Errorf("ask the brokers for sizes (DescribeLogDirs): %w; --sizes takes them from a file", err)
}

// logSizes returns the size of each partition's largest replica. It fails only if no broker answers.
func (a ByRequest) logSizes(ctx context.Context) (planfile.Sizes, error) {
	sizes, answered := planfile.Sizes{}, false
	var failure error
	var shards []kgo.ResponseShard
	for try := 0; len(shards) == 0 && try <= len(a.Client.SeedBrokers()); try++ { // see metadata
		shards = a.Client.RequestSharded(ctx, kmsg.NewPtrDescribeLogDirsRequest())
	}
	for _, shard := range shards {
		resp, ok := shard.Resp.(*kmsg.DescribeLogDirsResponse)
		if shard.Err != nil || !ok {
			failure = cmp.Or(failure, shard.Err)
			continue
		}
		if err := logDirsError(resp); err != nil {
			failure = err
			continue
		}
		answered = true
		for _, dir := range resp.Dirs {
			for _, t := range dir.Topics {
				for _, p := range t.Partitions {
					tp := kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}
					sizes[tp] = max(sizes[tp], p.Size)
				}
			}
		}
	}
	if !answered && failure != nil {
		return nil, failure
	}
	return sizes, nil
}
