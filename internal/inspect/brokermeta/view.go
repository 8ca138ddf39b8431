package brokermeta

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"sort"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/phase"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// View has what a broker holds that is not as in the znodes. It leaves out topics that are being
// deleted or whose znode is unusable. The zero value agrees with the znodes.
type View struct {
	// From its metadata.
	Extra      []string                                // topics without znodes
	Missing    []string                                // topics that it does not know
	TopicIDs   map[string]kafka.TopicID                // that are not those of the znodes
	Partitions map[kafka.TopicPartition]*PartitionView // nil for one that its topic lacks

	// From its replicas, including those on its disks that are not assigned to it.
	Errors map[kafka.TopicPartition]kafka.ErrorCode // when asked at the znode's leader epoch; see Ahead and Behind
	Leads  []kafka.TopicPartition                   // although the znodes name another leader
	// OtherRole has those that run at the znode's leader epoch and have the znode's leader in the metadata, but lead
	// where they should follow, or follow where they should lead.
	OtherRole []kafka.TopicPartition
	OtherID   []string // topics whose logs have another id than its metadata

	// What it could not show.
	Hidden     bool // ACLs hide some topics
	Unreadable bool // they forbid to read some, so OtherID may lack those
	NoEpochs   bool // it is older than Kafka 2.1
	NoLogIDs   bool // topics have ids, but it is older than Kafka 3.1, so OtherID is not known

	refused map[kafka.TopicPartition]kafka.ErrorCode // for Broker.Leaders
}

// The values of View.Errors for a replica that runs at a later or an earlier leader epoch.
const (
	Ahead  = kafka.FencedLeaderEpoch
	Behind = kafka.UnknownLeaderEpoch
)

// PartitionView is a partition in a broker's metadata.
type PartitionView struct {
	Leader        kafka.BrokerID // also -1 if the broker does not list it as live
	LeaderEpoch   int32          // -1 before Kafka 2.1
	Replicas, ISR []kafka.BrokerID
}

// HasViews reports whether the brokers should agree with the znodes. Under KRaft those are a copy, which lags
// or is no longer written, and during a migration an unusable /controller may be a KRaft controller's.
func HasViews(zk *zkmeta.Cluster) bool {
	return !phase.Of(zk).KRaft() && (zk.Controller.Status != zkmeta.Unusable || zk.Migration.Status == zkmeta.Missing)
}

const (
	// viewsAtOnce bounds the memory, since a Metadata response has megabytes.
	viewsAtOnce = 3
	// maxReadTwice bounds the work in a large cluster whose partitions all take writes.
	maxReadTwice = 40_000
)

// askViews sets Broker.View and Cluster.Uneven.
func (q *inquiry) askViews(ctx context.Context, c *Cluster) {
	first := newReading(q.zk, comparedSlots(q.zk))
	usable := func(b *Broker) bool { return b.Err == nil && !b.NoMetadata }
	q.inTurns(ctx, c, usable, func(ctx context.Context, b *Broker, conn connection, err error) {
		if b.View.Err = err; err == nil {
			b.View = answer(conn.view(ctx, b, first))
		}
		if q.parts&Leaders != 0 {
			b.Leaders = answer(b.View.Value.refused, b.View.Err)
		}
	})
	// While records arrive, offsets that are read at different times differ. A second reading of those
	// gives an order: whatever a log had in the first, it has in the second.
	uneven := slicesx.Filter(first.slots, func(s slot) bool { low, high := first.span(s); return low < high })
	if len(uneven) == 0 {
		return
	}
	c.NotReadTwice = max(0, len(uneven)-maxReadTwice)
	uneven = uneven[:len(uneven)-c.NotReadTwice]
	second := newReading(q.zk, uneven)
	q.inTurns(ctx, c, func(b *Broker) bool { return b.View.Known }, func(ctx context.Context, b *Broker, conn connection, err error) {
		if err == nil {
			err = conn.readReplicas(ctx, b.ID, second, nil, &View{})
		}
		if err != nil {
			b.View = Answer[View]{Err: err}
		}
	})
	for i, s := range second.slots {
		_, high := first.span(uneven[i])
		if low, _ := second.span(s); low >= 0 && low < high {
			c.Uneven = append(c.Uneven, Uneven{second.id(s), first.of(uneven[i]), second.of(s)})
		}
	}
}

// inTurns calls f with a new connection to each of the chosen brokers, for a few at a time. A broker's
// time limit begins with its turn, or the last of many would have none left.
func (q *inquiry) inTurns(ctx context.Context, c *Cluster, chosen func(*Broker) bool, f func(context.Context, *Broker, connection, error)) {
	var group errgroup.Group
	group.SetLimit(viewsAtOnce)
	for i := range c.Brokers {
		if b := &c.Brokers[i]; chosen(b) {
			group.Go(func() error {
				ctx, cancel := context.WithTimeout(ctx, q.Timeout)
				defer cancel()
				conn, err := q.connect(b.Address)
				if err == nil {
					defer conn.Close()
				}
				conn.serves = b.serves
				f(ctx, b, conn, err)
				return nil
			})
		}
	}
	_ = group.Wait() // f has seen the errors
}

func (c connection) view(ctx context.Context, b *Broker, offsets *reading) (View, error) {
	resp, err := c.Request(ctx, metadataWalk{kmsg.NewPtrMetadataRequest(), offsets.zk})
	if err != nil {
		return View{}, err
	}
	v := resp.(*walkedMetadata).view
	if err := c.dropHidden(ctx, &v); err != nil {
		return v, err
	}
	if err := c.readReplicas(ctx, b.ID, offsets, unassigned(offsets.zk, b, v), &v); err != nil {
		return v, err
	}
	return v, c.readLogIDs(ctx, b.ID, offsets.zk, &v)
}

// dropHidden takes the topics that the client may not describe out of v.Missing.
func (c connection) dropHidden(ctx context.Context, v *View) error {
	ask := offsetQuery{asConsumer, len(v.Missing), func(i int) (kafka.TopicPartition, int32) { return kafka.TopicPartition{Topic: v.Missing[i]}, -1 }}
	hidden := map[string]bool{}
	err := c.endOffsets(ctx, ask, func(i int, code kafka.ErrorCode, _ int64) {
		if code == kafka.TopicAuthorizationFailed {
			hidden[v.Missing[i]] = true
		}
	})
	v.Missing, v.Hidden = slices.DeleteFunc(v.Missing, func(name string) bool { return hidden[name] }), len(hidden) > 0
	return err
}

// unassigned returns the partitions that are assigned to other brokers, but of which b has a replica by its
// disks or its metadata.
func unassigned(zk *zkmeta.Cluster, b *Broker, v View) []slot {
	found := map[slot]bool{}
	add := func(tp kafka.TopicPartition) {
		i, ok := sort.Find(len(zk.Topics), func(i int) int { return strings.Compare(tp.Topic, zk.Topics[i].Name) })
		if !ok {
			return
		}
		t := &zk.Topics[i]
		if j := position(t, tp.Partition); j >= 0 && inUse(t) && hasState(t.Partitions[j]) && !slices.Contains(t.Partitions[j].Replicas, b.ID) {
			found[slot{topic: int32(i), partition: int32(j)}] = true
		}
	}
	for tp, p := range v.Partitions {
		if p != nil && slices.Contains(p.Replicas, b.ID) {
			add(tp)
		}
	}
	if !b.AsAssigned {
		for _, r := range b.Replicas() {
			add(r.TopicPartition)
		}
	}
	return slices.Collect(maps.Keys(found))
}

// fetchByID is the first version of Fetch that names topics by their ids.
const fetchByID = 13

// readLogIDs asks for replicas by their topic's id. A broker compares that with the log's id before it
// looks at the leader epoch, so an epoch that it must refuse keeps it from reading any record.
//
// A new id in a znode concerns all logs of the topic, so the replicas of one partition can speak for them.
// A single log with another id cannot be started, so its broker is also asked if it has an error in the topic.
func (c connection) readLogIDs(ctx context.Context, id kafka.BrokerID, zk *zkmeta.Cluster, v *View) error {
	req := kmsg.NewPtrFetchRequest()
	req.ReplicaID, req.SessionEpoch = asConsumer, -1
	names := map[kafka.TopicID]string{}
	failing := map[string]int32{}
	for tp := range v.Errors {
		failing[tp.Topic] = max(failing[tp.Topic], tp.Partition)
	}
	for i := range zk.Topics {
		t := &zk.Topics[i]
		number, ask := failing[t.Name]
		if !ask && len(t.Partitions) > 0 {
			number, ask = t.Partitions[0].Partition, slices.Contains(t.Partitions[0].Replicas, id)
		}
		known := cmp.Or(v.TopicIDs[t.Name], t.Payload.ID) // it answers only for the id in its metadata
		if !ask || !inUse(t) || t.Payload.ID.IsZero() || names[known] != "" {
			continue
		}
		row := kmsg.NewFetchRequestTopicPartition()
		row.Partition, row.CurrentLeaderEpoch = number, math.MaxInt32
		names[known] = t.Name
		req.Topics = append(req.Topics, kmsg.FetchRequestTopic{TopicID: known, Partitions: []kmsg.FetchRequestTopicPartition{row}})
	}
	if len(names) == 0 {
		return nil
	}
	if v.NoLogIDs = !c.offers(kmsg.Fetch, fetchByID); v.NoLogIDs {
		return nil
	}
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return err
	}
	// A broker whose inter.broker.protocol.version is too old for ids refuses the whole request.
	v.NoLogIDs = resp.ErrorCode != 0
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			switch kafka.ErrorCode(p.ErrorCode) {
			case kafka.InconsistentTopicID:
				v.OtherID = append(v.OtherID, names[t.TopicID])
			case kafka.TopicAuthorizationFailed:
				v.Unreadable = true
			}
		}
	}
	return nil
}

func (c connection) offers(key kmsg.Key, version int16) bool {
	if c.serves == nil {
		return false
	}
	highest, _ := c.serves.LookupMaxKeyVersion(key.Int16())
	return highest >= version
}
