package durability

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// allCopied returns an error until the group's stable offsets have reached the end of the input.
func (c *copying) allCopied(ctx context.Context) error {
	offsets, err := c.admin.FetchOffsets(kadm.RequireStable(ctx), c.group)
	if err = errors.Join(err, offsets.Error()); err != nil {
		return err
	}
	c.history.Offsets = map[int32]int64{}
	for p, n := range c.history.Input {
		at := offsets[c.in.o.Topic][int32(p)].At
		if c.history.Offsets[int32(p)] = at; at < int64(n) {
			return fmt.Errorf("the group is at %d of %d in partition %d", at, n, p)
		}
	}
	return nil
}

// settled returns an error while a topic has not recovered or a transaction has not ended.
func (c *copying) settled(ctx context.Context) error {
	for _, t := range c.topics {
		if why := t.whyUnhealthy(ctx); why != "" {
			return fmt.Errorf("%s: %s", t.o.Topic, why)
		}
	}
	if err := hanging(ctx, c.admin, c.out.o.Topic, kafka.OffsetsTopic); err != nil {
		return err
	}
	open, err := c.admin.ListTransactions(ctx, nil, []string{"Ongoing", "PrepareCommit", "PrepareAbort", "PrepareEpochFence"})
	if len(open) > 0 {
		return fmt.Errorf("transactions have not ended: %v", open.Sorted())
	}
	return unlessTooOld(err) // the request came with 3.0
}

// hanging returns an error unless the last stable offsets of the topics are their high watermarks.
func hanging(ctx context.Context, admin *kadm.Client, topics ...string) error {
	stable, err1 := admin.ListCommittedOffsets(ctx, topics...)
	ends, err2 := admin.ListEndOffsets(ctx, topics...)
	err := errors.Join(err1, err2, stable.Error(), ends.Error())
	if err != nil {
		return err
	}
	if len(ends) != len(topics) {
		return fmt.Errorf("the ends of %d topics were listed, not of %v", len(ends), topics)
	}
	ends.Each(func(end kadm.ListedOffset) {
		if at := stable[end.Topic][end.Partition].Offset; at != end.Offset {
			err = fmt.Errorf("a transaction hangs: %s-%d is stable up to %d of %d", end.Topic, end.Partition, at, end.Offset)
		}
	})
	return err
}

// readResult waits until the cluster is at rest, and completes the history.
func (c *copying) readResult(ctx context.Context) (err error) {
	// Versions below 13 name topics.
	if c.out.replicaClient, err = c.in.client(kgo.MaxVersions(kversion.V2_4_0())); err != nil {
		return err
	}
	if err := c.await(ctx, "come to rest", func(ctx context.Context) error {
		if err := c.settled(ctx); err != nil {
			return err
		}
		return errors.Join(c.allCopied(ctx), c.readOutput(ctx))
	}); err != nil {
		return err
	}
	// If the reader does not catch up, Check says where it stopped.
	_ = c.await(ctx, "read on", func(context.Context) error {
		c.mu.Lock()
		defer c.mu.Unlock()
		for p, log := range c.history.Logs[Reading] {
			if seen := c.history.Seen[p]; len(log) > 0 && (len(seen) == 0 || seen[len(seen)-1].Offset < log[len(log)-1].Offset) {
				return errors.New("the reader is behind")
			}
		}
		return nil
	})
	if unclean, err := c.in.cluster.Uncleanly(ctx); err != nil {
		return fmt.Errorf("look for unclean elections: %w", err)
	} else if unclean {
		c.complain("unclean: a leader came from outside an ISR")
	}
	return nil
}

// readOutput reads every replica of the output. Each has its own list of aborted transactions.
func (c *copying) readOutput(ctx context.Context) error {
	topic := c.out.o.Topic
	topics, err1 := c.admin.ListTopics(ctx, topic)
	ends, err2 := c.admin.ListEndOffsets(ctx, topic)
	if err := errors.Join(err1, err2, topics.Error(), ends.Error()); err != nil {
		return err
	}
	logs, hidden := map[int32]map[int32][]Copied{Reading: {}}, 0
	for n := range c.out.o.Partitions {
		p, end := topics[topic].Partitions[n], ends[topic][n].Offset
		for _, id := range p.Replicas {
			if logs[id] == nil {
				logs[id] = map[int32][]Copied{}
			}
			if logs[id][n], err1 = c.readCopies(ctx, id, n, end, *c.o.isolation); err1 != nil {
				return err1
			}
		}
		all, err := c.readCopies(ctx, p.Leader, n, end, kgo.ReadUncommitted())
		if err != nil {
			return err
		}
		logs[Reading][n] = logs[p.Leader][n]
		hidden += len(all) - len(logs[Reading][n])
	}
	c.history.Logs = logs
	c.count(func(r *CopyReport) { r.Hidden = hidden })
	return nil
}

// readCopies returns one broker's records of an output partition.
func (c *copying) readCopies(ctx context.Context, broker, partition int32, end int64, level kgo.IsolationLevel) ([]Copied, error) {
	var out []Copied
	for next := int64(0); next < end; {
		// Small fetches begin in the middle of transactions.
		records, after, err := c.out.fetchAt(ctx, broker, partition, next, level, 1<<10)
		if err == nil && after == next && ctxtime.Sleep(ctx, 20*time.Millisecond) != nil { // a follower learns of a high watermark with its next fetch
			err = ctx.Err()
		}
		if err != nil {
			return nil, fmt.Errorf("read partition %d of broker %d at %d of %d: %w", partition, broker, next, end, err)
		}
		for _, rec := range records {
			out = append(out, copied(partition, rec.Offset, rec.Value))
		}
		next = after
	}
	return out, nil
}
