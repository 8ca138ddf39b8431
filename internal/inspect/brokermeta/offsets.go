package brokermeta

import (
	"context"
	"iter"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Offsets are those of one partition. Each is -1 if it is not known.
type Offsets struct {
	HighWatermark int64   // of the leader that the znodes name
	Ends          []int64 // in the order of the assignment; only of replicas at the znode's leader epoch
}

// Uneven is a partition whose in-sync replicas did not all end at its high watermark. All of
// First was read before any of Second.
type Uneven struct {
	kafka.TopicPartition
	First, Second Offsets
}

// offsetTable is one reading of some partitions. Each broker fills in only its own entries, so they need no lock.
type offsetTable struct {
	zk      *zkmeta.Cluster
	offsets map[*zkmeta.Partition]*Offsets
	hosted  map[kafka.BrokerID][]hosted
}

type hosted struct {
	topic *zkmeta.Topic
	*zkmeta.Partition
}

func (h hosted) id() kafka.TopicPartition {
	return kafka.TopicPartition{Topic: h.topic.Name, Partition: h.PartitionAssignment.Partition}
}

func newOffsetTable(zk *zkmeta.Cluster, chosen func(*zkmeta.Partition) bool) *offsetTable {
	table := &offsetTable{zk, map[*zkmeta.Partition]*Offsets{}, map[kafka.BrokerID][]hosted{}}
	for i := range zk.Topics {
		t := &zk.Topics[i]
		for j := 0; j < len(t.Partitions) && inUse(t); j++ {
			p := &t.Partitions[j]
			if !hasState(*p) || !chosen(p) {
				continue
			}
			table.offsets[p] = &Offsets{-1, slices.Repeat([]int64{-1}, len(p.Replicas))}
			for k, id := range p.Replicas {
				if slices.Index(p.Replicas, id) == k { // a broker refuses a partition that a request names twice
					table.hosted[id] = append(table.hosted[id], hosted{t, p})
				}
			}
		}
	}
	return table
}

func (t *offsetTable) of(p *zkmeta.Partition) *Offsets { return t.offsets[p] }

// all yields the table's partitions in order.
func (t *offsetTable) all() iter.Seq2[kafka.TopicPartition, *zkmeta.Partition] {
	return func(yield func(kafka.TopicPartition, *zkmeta.Partition) bool) {
		for i := range t.zk.Topics {
			topic := &t.zk.Topics[i]
			for j := range topic.Partitions {
				if p := &topic.Partitions[j]; t.of(p) != nil && !yield(hosted{topic, p}.id(), p) {
					return
				}
			}
		}
	}
}

func (t *offsetTable) uneven() map[*zkmeta.Partition]bool {
	found := map[*zkmeta.Partition]bool{}
	for p, o := range t.offsets {
		for i, end := range o.Ends {
			if end >= 0 && o.HighWatermark >= 0 && end != o.HighWatermark && slices.Contains(p.State.Payload.ISR, p.Replicas[i]) {
				found[p] = true
			}
		}
	}
	return found
}

// The replica ids of ListOffsets. Only a leader answers a consumer, with its high watermark. Any running
// replica answers a debugger, with its log end offset. Neither counts as a follower.
const (
	asConsumer = -1
	asDebugger = -2
)

const (
	latest = -1
	// epochChecked is the first version of ListOffsets that has the leader epoch.
	epochChecked = 4
)

// readReplicas fills in a broker's entries of table, and v.Errors and v.Leads. It also asks about strays.
func (c connection) readReplicas(ctx context.Context, id kafka.BrokerID, table *offsetTable, strays []kafka.TopicPartition, v *View) error {
	all := slices.Clip(table.hosted[id])
	for _, tp := range strays {
		all = append(all, hosted{table.zk.Topic(tp.Topic), table.zk.Partition(tp)})
	}
	var topic *zkmeta.Topic // rows of one topic are adjacent
	find := func(tp kafka.TopicPartition) *zkmeta.Partition {
		if topic == nil || topic.Name != tp.Topic {
			topic = table.zk.Topic(tp.Topic)
		}
		if topic == nil || position(topic, tp.Partition) < 0 {
			return nil
		}
		return &topic.Partitions[position(topic, tp.Partition)]
	}
	var replicas, leaders offsetQuery
	for _, h := range all {
		replicas.add(h.id(), h.State.Payload.LeaderEpoch)
	}
	v.Errors = map[kafka.TopicPartition]kafka.ErrorCode{}
	version, err := c.endOffsets(ctx, asDebugger, replicas, func(tp kafka.TopicPartition, code kafka.ErrorCode, offset int64) {
		switch p := find(tp); {
		case table.of(p) == nil:
		case code == kafka.TopicAuthorizationFailed:
			v.Hidden = true
		case code != kafka.NoError:
			v.Errors[tp] = code
		case slices.Contains(p.Replicas, id):
			table.of(p).Ends[slices.Index(p.Replicas, id)] = offset
		}
	})
	if err != nil {
		return err
	}
	v.NoEpochs = len(all) > 0 && version < epochChecked
	// An assigned replica at the znode's epoch has the znode's role, unless that was edited, which the metadata shows.
	for _, h := range all {
		if tp := h.id(); h.Leader() == id || v.NoEpochs || v.Errors[tp] != kafka.NoError || v.Partitions[tp] != nil || !slices.Contains(h.Replicas, id) {
			leaders.add(tp, -1)
		}
	}
	_, err = c.endOffsets(ctx, asConsumer, leaders, func(tp kafka.TopicPartition, code kafka.ErrorCode, offset int64) {
		switch p := find(tp); {
		case table.of(p) == nil:
		case p.Leader() == id && code == kafka.NoError:
			table.of(p).HighWatermark = offset
		case p.Leader() != id && (code == kafka.NoError || code == kafka.OffsetNotAvailable): // the latter comes from a new leader
			v.Leads = append(v.Leads, tp)
		}
	})
	return err
}

type offsetQuery []kmsg.ListOffsetsRequestTopic

func (q *offsetQuery) add(tp kafka.TopicPartition, leaderEpoch int32) {
	if n := len(*q); n == 0 || (*q)[n-1].Topic != tp.Topic {
		*q = append(*q, kmsg.ListOffsetsRequestTopic{Topic: tp.Topic})
	}
	last := &(*q)[len(*q)-1]
	last.Partitions = append(last.Partitions, kmsg.ListOffsetsRequestTopicPartition{Partition: tp.Partition, CurrentLeaderEpoch: leaderEpoch, Timestamp: latest, MaxNumOffsets: 1})
}

// endOffsets calls f with each answer, and returns the version of the request.
func (c connection) endOffsets(ctx context.Context, replicaID int32, q offsetQuery, f func(kafka.TopicPartition, kafka.ErrorCode, int64)) (int16, error) {
	if len(q) == 0 {
		return 0, nil
	}
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID, req.Topics = replicaID, q
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return 0, err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			f(kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}, kafka.ErrorCode(p.ErrorCode), p.Offset)
		}
	}
	return resp.Version, nil
}
