package durability

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
)

// readAll reads the topic as consumers do, and then each replica by itself.
func (r *round) readAll(ctx context.Context) (map[int32]map[int32][]At, error) {
	ctx, cancel := context.WithTimeout(ctx, r.o.Patience)
	defer cancel()
	ends, err := r.ends(ctx)
	if err != nil {
		return nil, err
	}
	// Versions below 13 name topics.
	if r.replicaClient, err = r.client(kgo.MaxVersions(kversion.V2_4_0())); err != nil {
		return nil, err
	}
	logs := map[int32]map[int32][]At{Reading: {}}
	for p, end := range ends {
		if logs[Reading][p], err = r.read(ctx, p, end); err != nil {
			return nil, err
		}
		replicas, err := r.readReplicas(ctx, p, end)
		if err != nil {
			return nil, err
		}
		for id, log := range replicas {
			if logs[id] == nil {
				logs[id] = map[int32][]At{}
			}
			logs[id][p] = log
		}
	}
	return logs, nil
}

// readReplicas reads every replica of a partition. It retries with fresh metadata, because a broker
// may not have learned of a reassignment yet.
func (r *round) readReplicas(ctx context.Context, p int32, end int64) (map[int32][]At, error) {
	for {
		logs := map[int32][]At{}
		topics, err := r.admin.ListTopics(ctx, r.o.Topic)
		if err != nil {
			return nil, fmt.Errorf("list the topic: %w", err)
		}
		for _, id := range topics[r.o.Topic].Partitions[p].Replicas {
			if logs[id], err = r.readReplica(ctx, id, p, end); err != nil {
				break
			}
		}
		if err == nil && len(logs) > 0 || err != nil && !kerr.IsRetriable(err) {
			return logs, err
		}
		if ctxtime.Sleep(ctx, 50*time.Millisecond) != nil {
			return nil, errors.Join(err, ctx.Err())
		}
	}
}

// ends returns the end offsets once they cover all acknowledged records. A new leader may need a
// moment to advance its high watermark.
func (r *round) ends(ctx context.Context) (map[int32]int64, error) {
	want := map[int32]int64{}
	for _, a := range r.history.Acked {
		want[a.Partition] = max(want[a.Partition], a.Offset+1)
	}
	for {
		ends := map[int32]int64{}
		offsets, err := r.admin.ListEndOffsets(ctx, r.o.Topic)
		if err == nil {
			err = offsets.Error()
		}
		short := ""
		offsets.Each(func(o kadm.ListedOffset) {
			ends[o.Partition] = o.Offset
			if o.Offset < want[o.Partition] {
				short += fmt.Sprintf(" partition %d ends at %d, acknowledged up to %d;", o.Partition, o.Offset, want[o.Partition])
			}
		})
		// An unclean election or a script may lose acknowledged records; Check reports that.
		if err == nil && len(ends) == int(r.o.Partitions) && (short == "" || r.report.Unclean || r.o.Forgiving) {
			return ends, nil
		}
		select {
		case <-ctx.Done():
			if err == nil && len(ends) == int(r.o.Partitions) {
				return ends, nil // and Check reports what was lost
			}
			return nil, fmt.Errorf("ask for the ends of the logs:%s %w", short, err)
		case <-time.After(50 * time.Millisecond):
		}
	}
}

// read returns a partition as a consumer gets it from its leader.
func (r *round) read(ctx context.Context, partition int32, end int64) ([]At, error) {
	cl, err := r.client(kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{r.o.Topic: {partition: kgo.NewOffset().At(0)}}))
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	var out []At
	for next := int64(0); next < end; {
		fetches := cl.PollFetches(ctx)
		if err := ctx.Err(); err != nil {
			return nil, fmt.Errorf("read partition %d at %d of %d: %w", partition, next, end, err)
		}
		fetches.EachRecord(func(rec *kgo.Record) {
			if rec.Offset >= end {
				return
			}
			out = append(out, at(partition, rec.Offset, rec.Value))
			next = rec.Offset + 1
		})
	}
	return out, nil
}

func at(partition int32, offset int64, value []byte) At {
	what, err := parse(value)
	if err != nil {
		what = Record{-1, -1}
	}
	return At{Position{partition, offset}, what}
}

// readReplica returns one broker's copy of a partition, using fetch-from-follower.
func (r *round) readReplica(ctx context.Context, broker, partition int32, end int64) ([]At, error) {
	var out []At
	for next := int64(0); next < end; {
		rows, _, err := r.fetchAt(ctx, broker, partition, next, kgo.ReadUncommitted(), 8<<20)
		if err != nil {
			return nil, fmt.Errorf("read partition %d of broker %d at %d of %d: %w", partition, broker, next, end, err)
		}
		for _, rec := range rows {
			if rec.Offset >= next && rec.Offset < end {
				out = append(out, at(partition, rec.Offset, rec.Value))
				next = rec.Offset + 1
			}
		}
		if len(rows) == 0 {
			// A follower learns of a high watermark with its next fetch.
			if ctxtime.Sleep(ctx, 20*time.Millisecond) != nil {
				return out, nil // too short: Check reports where it ends
			}
		}
	}
	return out, nil
}

// fetchAt asks one broker once, and returns also the offset to ask for next.
func (r *round) fetchAt(ctx context.Context, broker, partition int32, offset int64, level kgo.IsolationLevel, bytes int32) ([]*kgo.Record, int64, error) {
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID, req.MaxWaitMillis, req.MinBytes, req.MaxBytes = -1, 100, 1, 8<<20
	req.SessionEpoch = -1
	if level == kgo.ReadCommitted() {
		req.IsolationLevel = 1
	}
	t := kmsg.NewFetchRequestTopic()
	t.Topic = r.o.Topic
	p := kmsg.NewFetchRequestTopicPartition()
	p.Partition, p.FetchOffset, p.CurrentLeaderEpoch, p.PartitionMaxBytes = partition, offset, -1, bytes
	t.Partitions = append(t.Partitions, p)
	req.Topics = append(req.Topics, t)
	resp, err := r.replicaClient.Broker(int(broker)).Request(ctx, req)
	if err != nil {
		return nil, 0, err
	}
	got, ok := resp.(*kmsg.FetchResponse)
	if !ok {
		return nil, 0, fmt.Errorf("a fetch was answered by a %T", resp)
	}
	if err := kerr.ErrorForCode(got.ErrorCode); err != nil {
		return nil, 0, err
	}
	if len(got.Topics) != 1 || len(got.Topics[0].Partitions) != 1 {
		return nil, 0, fmt.Errorf("a Fetch of one partition was answered by %d topics", len(got.Topics))
	}
	if err := kerr.ErrorForCode(got.Topics[0].Partitions[0].ErrorCode); err != nil {
		return nil, 0, fmt.Errorf("fetch version %d: %w", got.Version, err)
	}
	fp, next := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{Offset: offset, Topic: r.o.Topic, Partition: partition, IsolationLevel: level}, &got.Topics[0].Partitions[0], kgo.DefaultDecompressor(), nil)
	return fp.Records, next, fp.Err
}
