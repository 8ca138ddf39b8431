package brokermeta

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/diskcheck"
	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Logs says how much one broker has of some partitions.
type Logs struct {
	Ends  map[kafka.TopicPartition]int64 // log end offsets, as far as it has told them
	Disks *diskcheck.Disks               // nil if it has not told
}

// Lacks reports whether the broker is known to have no log of tp, as after the loss of its disks.
func (l Logs) Lacks(tp kafka.TopicPartition) bool {
	_, hasEnd := l.Ends[tp]
	return !hasEnd && l.Disks.HasLost(tp)
}

// Size returns the bytes in the folder of tp, or 0 if they are not known.
func (l Logs) Size(tp kafka.TopicPartition) int64 {
	size, _ := l.Disks.Size(tp)
	return size
}

// AskLogs asks a broker how much it has of each of tps, whether or not it leads them.
func AskLogs(ctx context.Context, broker kmsg.Requestor, tps []kafka.TopicPartition) Logs {
	req := lastOffsets(tps)
	req.ReplicaID = -2 // Kafka's id for debugging: followers answer it too, and with the log's end
	var logs Logs
	logs.Ends, _ = listOffsets(ctx, broker, req) // the sizes stand in
	dirs := kmsg.NewPtrDescribeLogDirsRequest()
	for topic, partitions := range byTopic(tps) {
		dirs.Topics = append(dirs.Topics, kmsg.DescribeLogDirsRequestTopic{Topic: topic, Partitions: partitions})
	}
	if resp, err := dirs.RequestWith(ctx, broker); err == nil {
		logs.Disks, _ = diskcheck.DisksOf(resp.Dirs) // the end offsets may be enough
	}
	return logs
}

// byBroker lists each partition under the brokers that pick returns for it. It leaves out topics that are being deleted.
func byBroker(zk *zkmeta.Cluster, pick func(*zkmeta.Partition) []kafka.BrokerID) map[kafka.BrokerID][]kafka.TopicPartition {
	tps := map[kafka.BrokerID][]kafka.TopicPartition{}
	for i := range zk.Topics {
		t := &zk.Topics[i]
		for j := 0; j < len(t.Partitions) && !t.Deleting; j++ {
			p := &t.Partitions[j]
			for _, id := range pick(p) {
				tps[id] = append(tps[id], kafka.TopicPartition{Topic: t.Name, Partition: p.Partition})
			}
		}
	}
	return tps
}

// leaderlessReplicas returns each broker's replicas of the partitions that have no registered leader.
func leaderlessReplicas(zk *zkmeta.Cluster) map[kafka.BrokerID][]kafka.TopicPartition {
	registered := slicesx.Map(zk.Brokers, func(b zkmeta.Broker) kafka.BrokerID { return b.ID })
	return byBroker(zk, func(p *zkmeta.Partition) []kafka.BrokerID {
		if slices.Contains(registered, p.Leader()) {
			return nil
		}
		return p.Replicas
	})
}

func byTopic(tps []kafka.TopicPartition) map[string][]int32 {
	topics := map[string][]int32{}
	for _, tp := range tps {
		topics[tp.Topic] = append(topics[tp.Topic], tp.Partition)
	}
	return topics
}

// lastOffsets returns a consumer's request for the high watermarks of tps.
func lastOffsets(tps []kafka.TopicPartition) *kmsg.ListOffsetsRequest {
	req := kmsg.NewPtrListOffsetsRequest()
	for topic, partitions := range byTopic(tps) {
		req.Topics = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: topic, Partitions: slicesx.Map(partitions, func(n int32) kmsg.ListOffsetsRequestTopicPartition {
			return kmsg.ListOffsetsRequestTopicPartition{Partition: n, CurrentLeaderEpoch: -1, Timestamp: -1, MaxNumOffsets: 1}
		})})
	}
	return req
}

// listOffsets returns the offsets of the partitions that have no error.
func listOffsets(ctx context.Context, broker kmsg.Requestor, req *kmsg.ListOffsetsRequest) (map[kafka.TopicPartition]int64, error) {
	resp, err := req.RequestWith(ctx, broker)
	if err != nil {
		return nil, err
	}
	asked := 0
	for _, t := range req.Topics {
		asked += len(t.Partitions)
	}
	offsets := make(map[kafka.TopicPartition]int64, asked)
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if len(p.OldStyleOffsets) > 0 { // version 0
				p.Offset = p.OldStyleOffsets[0]
			}
			if p.ErrorCode == 0 && p.Offset >= 0 {
				offsets[kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}] = p.Offset
			}
		}
	}
	return offsets, nil
}

// Lengths compares the replicas of a partition that an unclean election can choose from.
type Lengths struct {
	Brokers []kafka.BrokerID // the election takes the first
	// Exact is set if all told their end offsets. Sizes are only a hint, since each broker
	// compacts and deletes its segments at its own pace.
	Exact  bool
	values []int64 // end offsets or sizes; -1 if the broker did not tell
}

// CompareLogs returns the lengths of the replicas of tp on the given brokers.
func CompareLogs(tp kafka.TopicPartition, brokers []kafka.BrokerID, logs func(kafka.BrokerID) Logs) Lengths {
	values := func(of func(Logs) (int64, bool)) []int64 {
		return slicesx.Map(brokers, func(id kafka.BrokerID) int64 {
			if n, ok := of(logs(id)); ok {
				return n
			}
			return -1
		})
	}
	ends := values(func(l Logs) (int64, bool) {
		end, ok := l.Ends[tp]
		return end, ok
	})
	if len(ends) > 0 && !slices.Contains(ends, -1) {
		return Lengths{brokers, true, ends}
	}
	return Lengths{brokers, false, values(func(l Logs) (int64, bool) { return l.Disks.Size(tp) })}
}

// Lengths is CompareLogs with the answers to LeaderlessLogs. c may be nil.
func (c *Cluster) Lengths(tp kafka.TopicPartition, brokers []kafka.BrokerID) Lengths {
	return CompareLogs(tp, brokers, func(id kafka.BrokerID) Logs {
		if b := c.Broker(id); b != nil {
			return b.Leaderless
		}
		return Logs{}
	})
}

// Known reports whether any broker told anything.
func (l Lengths) Known() bool {
	return slices.ContainsFunc(l.values, func(n int64) bool { return n >= 0 })
}

// Complete reports whether every broker told the same measure.
func (l Lengths) Complete() bool { return l.Known() && !slices.Contains(l.values, -1) }

// Loss says how to avoid that the election cuts a longer log, or returns "" if no log is known
// to be longer or larger than the winner's.
func (l Lengths) Loss() string {
	if !l.Known() || l.values[0] < 0 {
		return ""
	}
	longest, preferred := l.Longest()
	if len(preferred) == 0 {
		return ""
	}
	says := fmt.Sprintf("broker %d would lead, and broker %d would lose its longer log (%v)", l.Brokers[0], longest, l)
	if !l.Exact {
		says = fmt.Sprintf("broker %d would lead, and broker %d may have more records and lose them (%v; %s)", l.Brokers[0], longest, l, SizesMislead)
	}
	return fmt.Sprintf(`%s; without --first, "elect unclean" compares the logs first`, says)
}

// Longest returns the first broker with the longest known log, and those that an election
// would prefer to it. The lengths must be Known.
func (l Lengths) Longest() (longest kafka.BrokerID, preferred []kafka.BrokerID) {
	i := slices.Index(l.values, slices.Max(l.values))
	return l.Brokers[i], l.Brokers[:i]
}

// Written returns the brokers whose logs are known to have had a record.
func (l Lengths) Written() (brokers []kafka.BrokerID) {
	for i, id := range l.Brokers {
		if l.values[i] > 0 {
			brokers = append(brokers, id)
		}
	}
	return brokers
}

// CheckPutFirst returns an error if a running reassignment keeps "elect unclean" from putting the leader before the other
// candidates. live has the registered ones among the replicas.
func CheckPutFirst(leader kafka.BrokerID, candidates []kafka.BrokerID, a kafka.ReplicaAssignment, isr, live []kafka.BrokerID) error {
	ahead := candidates[:slices.Index(candidates, leader)]
	if len(ahead) == 0 || reassignment.MayReorder(a, live) {
		return nil
	}
	why := "during a reassignment that still has replicas of an earlier one to delete"
	var remedies []string
	if down := kafka.Without(a.Adding, live); len(down) > 0 {
		why = "during a reassignment that adds a broker which is down"
		remedies = append(remedies, "start "+humanize.Brokers(down))
	}
	if reassignment.MayCancel(a, isr, candidates) {
		remedies = append(remedies, "cancel that reassignment")
	}
	remedies = append(remedies, "stop "+humanize.Brokers(ahead))
	return fmt.Errorf("broker %d should lead, but cannot be put first %s; %s, and try again", leader, why, strings.Join(remedies, ", or else "))
}

// String returns "end offset 200 on broker 2 and 300 on broker 3", or the same with sizes.
func (l Lengths) String() string {
	parts, measure := make([]string, len(l.values)), "size "
	for i, n := range l.values {
		value := "unknown"
		if l.Exact {
			value, measure = fmt.Sprint(n), "end offset "
		} else if n >= 0 {
			value = humanize.Bytes(n)
		}
		parts[i] = value + " on " + humanize.Broker(l.Brokers[i])
	}
	return measure + humanize.Series(parts)
}

// SizesMislead goes with lengths that are not exact.
const SizesMislead = "compaction and retention can make the longer log the smaller one"
