package clusteradmin

import (
	"cmp"
	"context"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Sizes is like logSizes, with a remedy in its error.
func (a ByRequest) Sizes(ctx context.Context) (planfile.Sizes, error) {
	sizes, err := a.logSizes(ctx)
	if err != nil {
		return nil, a.sizesError(ctx, err)
	}
	return sizes, nil
}

func (a ByRequest) sizesError(ctx context.Context, err error) error {
	kind := errkind.Unreachable
	err = a.Client.withoutGuess(err)
	if e := a.Client.settings.Diagnose(ctx, a.Client.seeds[0], err); e != nil {
		if err = e; !e.Closed {
			kind = errkind.Refused
		}
	} else if NotAuthorized(err) {
		kind = errkind.Other
	}
	return kind.Errorf("ask the brokers for sizes (DescribeLogDirs): %w; --sizes takes them from a file", err)
}

// logSizes returns the size of each partition's largest replica.
func (a ByRequest) logSizes(ctx context.Context) (planfile.Sizes, error) {
	answers, err := a.logDirs(ctx)
	if err != nil {
		return nil, err
	}
	return largestReplicas(answers), nil
}

func largestReplicas(answers *brokermeta.Cluster) planfile.Sizes {
	sizes := planfile.Sizes{}
	for _, b := range answers.Brokers {
		for _, r := range b.Replicas() {
			sizes[r.TopicPartition] = max(sizes[r.TopicPartition], r.Size)
		}
	}
	return sizes
}

// logDirs returns the brokers that describe their log directories. It fails only if none does.
func (a ByRequest) logDirs(ctx context.Context) (*brokermeta.Cluster, error) {
	answers := new(brokermeta.Cluster)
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
		dirs := brokermeta.Known(slicesx.Map(resp.Dirs, logDirOf))
		answers.Brokers = append(answers.Brokers, brokermeta.Broker{ID: kafka.BrokerID(shard.Meta.NodeID), LogDirs: dirs})
	}
	if len(answers.Brokers) == 0 {
		return answers, failure
	}
	return answers, nil
}

func logDirOf(described kmsg.DescribeLogDirsResponseDir) brokermeta.LogDir {
	dir := brokermeta.LogDir{Path: described.Dir, Error: kafka.ErrorCode(described.ErrorCode)}
	dir.Volume = brokermeta.VolumeOf(dir.Path, dir.Error, described.TotalBytes, described.UsableBytes)
	for _, t := range described.Topics {
		for _, p := range t.Partitions {
			tp := kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}
			dir.Replicas = append(dir.Replicas, brokermeta.Replica{TopicPartition: tp, Size: p.Size, Future: p.IsFuture})
		}
	}
	return dir
}
