package brokermeta

import (
	"context"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Overrun is a partition whose leader's log ends before an offset that a group has committed.
type Overrun struct {
	kafka.TopicPartition
	Group          string // that with the highest offset
	Committed, End int64
}

// maxGroups bounds the requests to one coordinator.
const maxGroups = 200

// askCommits sets Cluster.Overruns. It reads the commits first, since a log can only grow meanwhile. Groups and
// topics that cannot be read are left out.
func (q *inquiry) askCommits(ctx context.Context, c *Cluster) {
	if q.zk.Topic(kafka.OffsetsTopic) == nil {
		return
	}
	var mu sync.Mutex
	highest := map[kafka.TopicPartition]Overrun{}
	q.inTurns(ctx, c, func(b *Broker) bool { return b.View.Known }, func(ctx context.Context, _ *Broker, conn connection, err error) {
		if err != nil {
			return
		}
		skipped := conn.eachCommit(ctx, func(o Overrun) {
			mu.Lock()
			defer mu.Unlock()
			if o.Committed > highest[o.TopicPartition].Committed {
				highest[o.TopicPartition] = o
			}
		})
		mu.Lock()
		defer mu.Unlock()
		c.GroupsNotRead += skipped
	})
	led := map[kafka.BrokerID][]Overrun{}
	for tp, o := range highest {
		if p := q.zk.Partition(tp); p != nil && inUse(q.zk.Topic(tp.Topic)) {
			led[p.Leader()] = append(led[p.Leader()], o)
		}
	}
	byPartition := func(a, b Overrun) int { return a.Compare(b.TopicPartition) }
	q.inTurns(ctx, c, func(b *Broker) bool { return b.View.Known && led[b.ID] != nil }, func(ctx context.Context, b *Broker, conn connection, err error) {
		if err != nil {
			return
		}
		own := led[b.ID]
		slices.SortFunc(own, byPartition)
		ends := offsetQuery{asDebugger, len(own), func(i int) (kafka.TopicPartition, int32) {
			return own[i].TopicPartition, q.zk.Partition(own[i].TopicPartition).State.Payload.LeaderEpoch
		}}
		_ = conn.endOffsets(ctx, ends, func(i int, code kafka.ErrorCode, end int64) { // its view has shown that it answers
			if o := own[i]; code == kafka.NoError && end >= 0 && end < o.Committed {
				o.End = end
				mu.Lock()
				defer mu.Unlock()
				c.Overruns = append(c.Overruns, o)
			}
		})
	})
	slices.SortFunc(c.Overruns, byPartition)
}

// eachCommit calls f with the offsets of the groups that the broker coordinates, and counts those beyond maxGroups.
func (c connection) eachCommit(ctx context.Context, f func(Overrun)) (skipped int) {
	const allTopics = 2 // the first version of OffsetFetch that needs no list of them
	if !c.offers(kmsg.OffsetFetch, allTopics) {
		return 0
	}
	list, err := kmsg.NewPtrListGroupsRequest().RequestWith(ctx, c)
	if err != nil {
		return 0
	}
	var names []string
	for _, g := range list.Groups {
		names = append(names, g.Group)
	}
	slices.Sort(names) // so that each check reads the same ones
	for _, name := range names[:min(len(names), maxGroups)] {
		answer, err := c.Request(ctx, offsetsOfOneGroup{&kmsg.OffsetFetchRequest{Group: name}})
		if err != nil {
			break
		}
		for _, t := range answer.(*kmsg.OffsetFetchResponse).Topics {
			for _, p := range t.Partitions {
				if p.ErrorCode == 0 {
					f(Overrun{TopicPartition: kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}, Group: name, Committed: p.Offset})
				}
			}
		}
	}
	return max(0, len(names)-maxGroups)
}

// offsetsOfOneGroup keeps an OffsetFetch below the versions that take a list of groups.
type offsetsOfOneGroup struct{ *kmsg.OffsetFetchRequest }

func (offsetsOfOneGroup) MaxVersion() int16 { return 7 }
