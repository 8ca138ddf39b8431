package brokermeta

import (
	"context"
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

// Uneven is a partition whose high watermark or in-sync replicas have not reached, in a second
// reading, what one of them had in the first. All of First was read before any of Second.
type Uneven struct {
	kafka.TopicPartition
	First, Second Offsets
}

// slot is a partition that is compared, and its place in a reading. Lists of slots and readings have no
// pointers, which spares the garbage collector most of the work for a large cluster.
type slot struct {
	topic, partition int32 // positions in the zkmeta.Cluster
	start            int32 // of its offsets
}

// reading has, from the start of each slot, the high watermark and the end of each replica. Each broker fills in only
// its own entries, so they need no lock.
type reading struct {
	zk      *zkmeta.Cluster
	slots   []slot
	hosted  map[kafka.BrokerID][]slot
	offsets []int64
}

// comparedSlots returns the partitions that the brokers should know as the znodes describe them.
func comparedSlots(zk *zkmeta.Cluster) (slots []slot) {
	for i := range zk.Topics {
		t := &zk.Topics[i]
		for j := 0; j < len(t.Partitions) && inUse(t); j++ {
			if hasState(t.Partitions[j]) {
				slots = append(slots, slot{topic: int32(i), partition: int32(j)})
			}
		}
	}
	return slots
}

func newReading(zk *zkmeta.Cluster, slots []slot) *reading {
	r, size := &reading{zk: zk, slots: slices.Clone(slots), hosted: map[kafka.BrokerID][]slot{}}, 0
	for i := range r.slots {
		r.slots[i].start = int32(size)
		replicas := r.partition(r.slots[i]).Replicas
		size += 1 + len(replicas)
		for k, id := range replicas {
			if slices.Index(replicas, id) == k { // a broker refuses a partition that a request names twice
				r.hosted[id] = append(r.hosted[id], r.slots[i])
			}
		}
	}
	r.offsets = slices.Repeat([]int64{-1}, size)
	return r
}

func (r *reading) partition(s slot) *zkmeta.Partition {
	return &r.zk.Topics[s.topic].Partitions[s.partition]
}

func (r *reading) id(s slot) kafka.TopicPartition {
	return kafka.TopicPartition{Topic: r.zk.Topics[s.topic].Name, Partition: r.partition(s).Partition}
}

// of reads the leader's entry, so it is for use after all brokers have answered.
func (r *reading) of(s slot) Offsets { return Offsets{r.offsets[s.start], r.ends(s)} }

func (r *reading) ends(s slot) []int64 { return r.offsets[s.start+1:][:len(r.partition(s).Replicas)] }

// span returns the lowest and the highest of a partition's high watermark and the known ends of its ISR.
func (r *reading) span(s slot) (low, high int64) {
	p, o := r.partition(s), r.of(s)
	low, high = o.HighWatermark, o.HighWatermark
	for i, end := range o.Ends {
		if end >= 0 && o.HighWatermark >= 0 && slices.Contains(p.State.Payload.ISR, p.Replicas[i]) {
			low, high = min(low, end), max(high, end)
		}
	}
	return low, high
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

// readReplicas fills in a broker's entries of r, and v.Errors and v.Leads. Its strays have no entries.
func (c connection) readReplicas(ctx context.Context, id kafka.BrokerID, r *reading, strays []slot, v *View) error {
	all := slices.Concat(r.hosted[id], strays)
	if len(strays) > 0 { // a request should name each topic once
		slices.SortStableFunc(all, func(a, b slot) int { return int(a.topic - b.topic) })
	}
	v.Errors, v.refused = map[kafka.TopicPartition]kafka.ErrorCode{}, map[kafka.TopicPartition]kafka.ErrorCode{}
	replicas := offsetQuery{asDebugger, len(all), func(i int) (kafka.TopicPartition, int32) {
		return r.id(all[i]), r.partition(all[i]).State.Payload.LeaderEpoch
	}}
	err := c.endOffsets(ctx, replicas, func(i int, code kafka.ErrorCode, offset int64) {
		switch k := slices.Index(r.partition(all[i]).Replicas, id); {
		case code == kafka.TopicAuthorizationFailed:
			v.Hidden = true
		case code != kafka.NoError:
			v.Errors[r.id(all[i])] = code
		case k >= 0:
			r.ends(all[i])[k] = offset
		}
	})
	if err != nil {
		return err
	}
	v.NoEpochs = len(all) > 0 && !c.offers(kmsg.ListOffsets, epochChecked)
	upToDate := func(s slot) bool {
		tp := r.id(s)
		return !v.NoEpochs && v.Errors[tp] == kafka.NoError && v.Partitions[tp] == nil && slices.Contains(r.partition(s).Replicas, id)
	}
	// If such a replica leads in place of the znode's leader, that one's answer shows it.
	all = slices.DeleteFunc(all, func(s slot) bool {
		leader := r.partition(s).Leader()
		return leader != id && leader != kafka.NoLeader && upToDate(s)
	})
	leaders := offsetQuery{asConsumer, len(all), func(i int) (kafka.TopicPartition, int32) { return r.id(all[i]), -1 }}
	return c.endOffsets(ctx, leaders, func(i int, code kafka.ErrorCode, offset int64) {
		// A new leader withholds its high watermark until that has caught up. The code for it came with version 5.
		leads := code == kafka.NoError || code == kafka.OffsetNotAvailable || code == kafka.LeaderNotAvailable
		p := r.partition(all[i])
		followsInstead, leadsInstead := p.Leader() == id && code == kafka.NotLeaderOrFollower, p.Leader() != id && leads
		if (followsInstead || leadsInstead) && upToDate(all[i]) {
			v.OtherRole = append(v.OtherRole, r.id(all[i]))
		}
		switch {
		case leadsInstead:
			v.Leads = append(v.Leads, r.id(all[i]))
		case p.Leader() == id && !leads:
			v.refused[r.id(all[i])] = code
		case code == kafka.NoError && slices.Contains(p.Replicas, id):
			r.offsets[all[i].start] = offset
		}
	})
}

// offsetQuery asks for the latest offsets of n partitions. row returns each, with the leader epoch to expect or -1.
type offsetQuery struct {
	replicaID int32
	n         int
	row       func(int) (kafka.TopicPartition, int32)
}

// endOffsets calls f with each answer and the index of its row.
func (c connection) endOffsets(ctx context.Context, q offsetQuery, f func(int, kafka.ErrorCode, int64)) error {
	if q.n == 0 {
		return nil
	}
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID = q.replicaID
	rows, start := make([]kmsg.ListOffsetsRequestTopicPartition, q.n), 0
	for i := range rows {
		tp, epoch := q.row(i)
		rows[i] = kmsg.ListOffsetsRequestTopicPartition{Partition: tp.Partition, CurrentLeaderEpoch: epoch, Timestamp: latest, MaxNumOffsets: 1}
		if i == 0 || req.Topics[len(req.Topics)-1].Topic != tp.Topic {
			req.Topics, start = append(req.Topics, kmsg.ListOffsetsRequestTopic{Topic: tp.Topic}), i
		}
		req.Topics[len(req.Topics)-1].Partitions = rows[start : i+1]
	}
	resp, err := c.Request(ctx, offsetsWalk{req, q})
	if err != nil {
		return err
	}
	for _, a := range resp.(*walkedOffsets).answers {
		f(int(a.row), a.code, a.offset)
	}
	return nil
}

// offsetsWalk is a ListOffsets request whose response is read without an allocation for each topic.
type offsetsWalk struct {
	*kmsg.ListOffsetsRequest
	query offsetQuery
}

type walkedOffsets struct {
	*kmsg.ListOffsetsResponse
	query   offsetQuery
	answers []offsetAnswer
}

type offsetAnswer struct {
	row    int32
	code   kafka.ErrorCode
	offset int64
}

func (w offsetsWalk) ResponseKind() kmsg.Response {
	return &walkedOffsets{ListOffsetsResponse: w.ListOffsetsRequest.ResponseKind().(*kmsg.ListOffsetsResponse), query: w.query}
}

// ReadFrom leaves out what was not asked for.
func (w *walkedOffsets) ReadFrom(src []byte) error {
	r, q := fields{src: src, version: w.Version, flexible: w.IsFlexible()}, w.query
	var index map[kafka.TopicPartition]int // only for a broker that answers in another order
	w.answers = make([]offsetAnswer, 0, q.n)
	r.skipSince(2, 4) // throttle time
	for topics := r.count(); topics > 0 && !r.short; topics-- {
		name := r.text()
		for n := r.count(); n > 0 && !r.short; n-- {
			number, a := r.int32(), offsetAnswer{code: kafka.ErrorCode(r.int16()), offset: -1}
			if r.version == 0 {
				r.take(8 * r.count()) // where segments begin
			} else {
				r.take(8) // timestamp
				a.offset = r.int64()
			}
			r.skipSince(4, 4) // leader epoch
			r.tags()
			i, ok := len(w.answers)%q.n, true
			if asked, _ := q.row(i); asked.Partition != number || asked.Topic != string(name) {
				if index == nil {
					index = q.index()
				}
				i, ok = index[kafka.TopicPartition{Topic: string(name), Partition: number}]
			}
			if a.row = int32(i); ok {
				w.answers = append(w.answers, a)
			}
		}
		r.tags()
	}
	return r.err()
}

func (q offsetQuery) index() map[kafka.TopicPartition]int {
	index := make(map[kafka.TopicPartition]int, q.n)
	for i := range q.n {
		tp, _ := q.row(i)
		index[tp] = i
	}
	return index
}
