package groups

import (
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/consumergroup"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const (
	acksAll  int16 = -1
	acksNone int16 = 0
)

// maxTopic is longer than any valid topic name, yet short enough for a record.
const maxTopic = 1024

// exists reports whether offsets may be committed for tp.
func (c *Coordinator) exists(tp kafka.TopicPartition) bool {
	return len(tp.Topic) <= maxTopic && (c.o.Known == nil || c.o.Known(tp))
}

// commit is an OffsetCommit request with its partitions classified.
type commit struct {
	req      *kmsg.OffsetCommitRequest
	unknown  map[kafka.TopicPartition]bool // partitions that do not exist
	tooLarge map[kafka.TopicPartition]bool // with too much metadata
	offsets  map[kafka.TopicPartition]offset
	order    []kafka.TopicPartition // of offsets
}

func (c *Coordinator) newCommit(now time.Time, req *kmsg.OffsetCommitRequest) commit {
	cm := commit{req: req, unknown: map[kafka.TopicPartition]bool{}, tooLarge: map[kafka.TopicPartition]bool{}, offsets: map[kafka.TopicPartition]offset{}}
	for _, t := range req.Topics {
		for _, row := range t.Partitions {
			tp := kafka.TopicPartition{Topic: t.Topic, Partition: row.Partition}
			o := requestedOffset(now, req, row)
			_, twice := cm.offsets[tp]
			switch {
			case !c.exists(tp):
				cm.unknown[tp] = true
			case utf16Len(o.metadata) > c.o.MaxOffsetMetadata || len(o.metadata) > maxString:
				cm.tooLarge[tp] = true
			default:
				if cm.offsets[tp] = o; !twice {
					cm.order = append(cm.order, tp)
				}
			}
		}
	}
	return cm
}

// answer returns a response with code for each partition. Unknown partitions get their own error,
// as do those with oversized metadata if the group accepted the request.
func (cm commit) answer(code kafka.ErrorCode, accepted bool) *kmsg.OffsetCommitResponse {
	resp := cm.req.ResponseKind().(*kmsg.OffsetCommitResponse)
	for _, t := range cm.req.Topics {
		topic := kmsg.OffsetCommitResponseTopic{Topic: t.Topic}
		for _, row := range t.Partitions {
			tp, code := kafka.TopicPartition{Topic: t.Topic, Partition: row.Partition}, code
			switch {
			case cm.unknown[tp]:
				code = kafka.UnknownTopicOrPartition
			case accepted && cm.tooLarge[tp]:
				code = apierror.OffsetMetadataTooLarge
			}
			topic.Partitions = append(topic.Partitions, kmsg.OffsetCommitResponseTopicPartition{Partition: row.Partition, ErrorCode: int16(code)})
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}

// handleOffsetCommit stores offsets. Version 0 gets here only if the broker has no ZooKeeper.
func (c *Coordinator) handleOffsetCommit(now time.Time, r Request, req *kmsg.OffsetCommitRequest) {
	cm := c.newCommit(now, req)
	if len(cm.order)+len(cm.tooLarge) == 0 { // no known partition, so the group is not checked
		r.Reply(cm.answer(kafka.NoError, false))
		return
	}
	g, code := c.groupForCommit(now, cm)
	if code != kafka.NoError {
		r.Reply(cm.answer(code, false))
		return
	}
	if len(cm.order) == 0 {
		r.Reply(cm.answer(kafka.NoError, true))
		return
	}
	c.storeOffsets(now, g, cm, func(code kafka.ErrorCode) { r.Reply(cm.answer(code, true)) })
}

// requestedOffset returns the offset to store for one partition of a request.
func requestedOffset(now time.Time, req *kmsg.OffsetCommitRequest, row kmsg.OffsetCommitRequestTopicPartition) offset {
	o := offset{offset: row.Offset, leaderEpoch: -1, committed: now.UnixMilli(), expires: noExpiry}
	if row.Metadata != nil {
		o.metadata = *row.Metadata
	}
	if req.Version >= 6 {
		o.leaderEpoch = row.LeaderEpoch
	}
	if req.Version == 1 && row.Timestamp != -1 {
		o.committed = row.Timestamp
	}
	if req.Version >= 2 && req.Version <= 4 && req.RetentionTimeMillis != -1 {
		o.expires = now.UnixMilli() + req.RetentionTimeMillis
	}
	return o
}

// groupForCommit validates a commit and returns its group, creating it for a standalone consumer.
func (c *Coordinator) groupForCommit(now time.Time, cm commit) (*group, kafka.ErrorCode) {
	req := cm.req
	generation, memberID, instance := req.Generation, req.MemberID, req.InstanceID
	if req.Version == 0 {
		generation = -1
	}
	p, code := c.find(req.Group, true)
	if code != kafka.NoError {
		return nil, code
	}
	g := p.groups[req.Group]
	switch {
	case g != nil:
	case generation < 0:
		g = c.newGroup(now, p, req.Group)
	case c.consumer == nil || req.Version < 9: // from that version on, the sender may be of either protocol
		return nil, apierror.IllegalGeneration
	case c.consumer.AfterReset:
		return nil, apierror.UnknownMemberID
	default:
		return nil, apierror.GroupIDNotFound
	}
	switch {
	case g.consumer != nil:
		return g, g.consumer.CheckCommit(consumergroup.Commit{MemberID: memberID, InstanceID: instance, Epoch: generation, Version: req.Version, Partitions: cm.order})
	case generation < 0 && g.state == Empty:
		return g, kafka.NoError
	case generation < 0 && memberID == "" && instance == nil:
		return nil, apierror.UnknownMemberID // only members may commit to a non-empty group
	}
	m, code := g.current(memberID, instance)
	switch {
	case code != kafka.NoError:
		return nil, code
	case generation != g.generation:
		return nil, apierror.IllegalGeneration
	case g.state == CompletingRebalance:
		return nil, apierror.RebalanceInProgress
	}
	c.expectHeartbeat(now, g, m, m.session)
	return g, kafka.NoError
}

func (c *Coordinator) offsetRecords(g *group, cm commit) []record {
	records := make([]record, 0, len(cm.order))
	for _, tp := range cm.order {
		records = append(records, record{key: offsetKey(g.id, tp), value: offsetValue(cm.offsets[tp], c.o.Version)})
	}
	return records
}

func (c *Coordinator) storeOffsets(now time.Time, g *group, cm commit, reply func(kafka.ErrorCode)) {
	var token Token
	token = c.append(now, g.partition, acksAll, c.offsetRecords(g, cm), func(now time.Time, code kafka.ErrorCode) {
		if g.state != Dead {
			for _, tp := range cm.order {
				if code == kafka.NoError {
					o := cm.offsets[tp]
					o.token = token
					g.commit(tp, o)
				} else {
					g.failed(tp, token)
				}
			}
		}
		reply(g.commitError(code))
	})
	for _, tp := range cm.order {
		g.uncommitted[tp] = append(g.uncommitted[tp], token)
	}
}

// handleOffsetFetch reads offsets, whatever state the group is in.
func (c *Coordinator) handleOffsetFetch(r Request, req *kmsg.OffsetFetchRequest) {
	resp := req.ResponseKind().(*kmsg.OffsetFetchResponse)
	if req.Version >= 8 {
		for _, want := range req.Groups {
			if req.Version < 9 {
				want.MemberID, want.MemberEpoch = nil, -1
			}
			resp.Groups = append(resp.Groups, c.fetch(want, req.RequireStable))
		}
		r.Reply(resp)
		return
	}
	want := kmsg.OffsetFetchRequestGroup{Group: req.Group, MemberEpoch: -1}
	if req.Topics != nil {
		want.Topics = []kmsg.OffsetFetchRequestGroupTopic{}
	}
	for _, t := range req.Topics {
		want.Topics = append(want.Topics, kmsg.OffsetFetchRequestGroupTopic{Topic: t.Topic, Partitions: t.Partitions})
	}
	got := c.fetch(want, req.RequireStable)
	if req.Version < 2 && got.ErrorCode != 0 { // these versions have no top-level error code
		for _, t := range want.Topics {
			got.Topics = append(got.Topics, fetchedTopic(t.Topic, t.Partitions, func(int32) (offset, kafka.ErrorCode) {
				return noOffset(), kafka.ErrorCode(got.ErrorCode)
			}))
		}
	}
	resp.ErrorCode = got.ErrorCode
	for _, t := range got.Topics {
		topic := kmsg.OffsetFetchResponseTopic{Topic: t.Topic}
		for _, row := range t.Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.OffsetFetchResponseTopicPartition{Partition: row.Partition, Offset: row.Offset,
				LeaderEpoch: row.LeaderEpoch, Metadata: row.Metadata, ErrorCode: row.ErrorCode})
		}
		resp.Topics = append(resp.Topics, topic)
	}
	r.Reply(resp)
}

// noOffset returns the value for a partition without a committed offset.
func noOffset() offset { return offset{offset: -1, leaderEpoch: -1} }

// fetch returns a group's offsets, all of them if want.Topics is nil. If stable is set, partitions
// with a commit in flight or in an open transaction get UNSTABLE_OFFSET_COMMIT.
func (c *Coordinator) fetch(want kmsg.OffsetFetchRequestGroup, stable bool) kmsg.OffsetFetchResponseGroup {
	resp := kmsg.OffsetFetchResponseGroup{Group: want.Group}
	p, code := c.find(want.Group, true)
	if code != kafka.NoError {
		resp.ErrorCode = int16(code)
		return resp
	}
	g := p.groups[want.Group]
	if g != nil && g.consumer != nil {
		if resp.ErrorCode = int16(g.consumer.CheckFetch(want.MemberID, want.MemberEpoch)); resp.ErrorCode != 0 {
			return resp
		}
	}
	topics := want.Topics
	if topics == nil && g != nil {
		for _, tp := range g.partitions() {
			if n := len(topics); n == 0 || topics[n-1].Topic != tp.Topic {
				topics = append(topics, kmsg.OffsetFetchRequestGroupTopic{Topic: tp.Topic})
			}
			t := &topics[len(topics)-1]
			t.Partitions = append(t.Partitions, tp.Partition)
		}
	}
	for _, t := range topics {
		resp.Topics = append(resp.Topics, fetchedTopic(t.Topic, t.Partitions, func(n int32) (offset, kafka.ErrorCode) {
			if g == nil {
				return noOffset(), kafka.NoError
			}
			tp := kafka.TopicPartition{Topic: t.Topic, Partition: n}
			if stable && g.unstable(tp) {
				return noOffset(), apierror.UnstableOffsetCommit
			}
			if o, ok := g.offsets[tp]; ok {
				return o, kafka.NoError
			}
			return noOffset(), kafka.NoError
		}))
	}
	return resp
}

func fetchedTopic(topic string, partitions []int32, get func(int32) (offset, kafka.ErrorCode)) kmsg.OffsetFetchResponseGroupTopic {
	t := kmsg.OffsetFetchResponseGroupTopic{Topic: topic}
	for _, n := range partitions {
		o, code := get(n)
		t.Partitions = append(t.Partitions, kmsg.OffsetFetchResponseGroupTopicPartition{Partition: n, Offset: o.offset, LeaderEpoch: o.leaderEpoch,
			Metadata: &o.metadata, ErrorCode: int16(code)})
	}
	return t
}

// handleOffsetDelete deletes offsets of topics that no member is subscribed to.
func (c *Coordinator) handleOffsetDelete(now time.Time, r Request, req *kmsg.OffsetDeleteRequest) {
	resp := req.ResponseKind().(*kmsg.OffsetDeleteResponse)
	defer func() { r.Reply(resp) }()
	codes := map[kafka.TopicPartition]kafka.ErrorCode{}
	var known []kafka.TopicPartition
	for _, t := range req.Topics {
		for _, row := range t.Partitions {
			tp := kafka.TopicPartition{Topic: t.Topic, Partition: row.Partition}
			if _, twice := codes[tp]; twice {
				continue
			}
			if codes[tp] = kafka.UnknownTopicOrPartition; c.exists(tp) {
				codes[tp] = kafka.NoError
				known = append(known, tp)
			}
		}
	}
	if code := c.deleteOffsets(now, req.Group, known, codes); code != kafka.NoError {
		resp.ErrorCode = int16(code)
		return
	}
	for _, t := range req.Topics {
		topic := kmsg.OffsetDeleteResponseTopic{Topic: t.Topic}
		for _, row := range t.Partitions {
			code := codes[kafka.TopicPartition{Topic: t.Topic, Partition: row.Partition}]
			topic.Partitions = append(topic.Partitions, kmsg.OffsetDeleteResponseTopicPartition{Partition: row.Partition, ErrorCode: int16(code)})
		}
		resp.Topics = append(resp.Topics, topic)
	}
}

func (c *Coordinator) deleteOffsets(now time.Time, id string, tps []kafka.TopicPartition, codes map[kafka.TopicPartition]kafka.ErrorCode) kafka.ErrorCode {
	g, code := c.findGroup(id, false, apierror.GroupIDNotFound)
	switch {
	case code != kafka.NoError:
		return code
	case g.state != Empty && g.protocolType != consumerProtocol:
		return apierror.NonEmptyGroup
	}
	var free []kafka.TopicPartition
	for _, tp := range tps {
		if g.mayConsume(tp.Topic) {
			codes[tp] = apierror.GroupSubscribedToTopic
			continue
		}
		free = append(free, tp)
	}
	if len(free) > 0 {
		c.writeTombstones(now, g, g.removeOffsets(free))
	}
	return kafka.NoError
}

// expireOffsets is the periodic check of a group's offsets.
func (c *Coordinator) expireOffsets(now time.Time, g *group) {
	gone := g.removeExpired(now, c.o.OffsetsRetention)
	if g.consumer != nil && g.consumer.idle() && !g.hasOffsets() {
		c.move(now, g, Dead, "neither members nor offsets are left")
	}
	c.writeTombstones(now, g, gone)
}

// writeTombstones appends tombstones for removed offsets, and for a group that is Dead. A classic group dies here
// if it has neither members nor offsets.
func (c *Coordinator) writeTombstones(now time.Time, g *group, gone []kafka.TopicPartition) {
	if g.consumer == nil && g.state == Empty && !g.hasOffsets() {
		c.move(now, g, Dead, "neither members nor offsets are left")
	}
	records := make([]record, 0, len(gone)+1)
	for _, tp := range gone {
		records = append(records, record{key: offsetKey(g.id, tp)})
	}
	if g.state == Dead {
		delete(g.partition.groups, g.id)
		c.due.remove(g)
		if g.consumer != nil {
			records = append(records, ownRecords(g.consumer.Tombstones())...)
		}
		if g.generation > 0 { // otherwise no record of the group was ever written
			records = append(records, record{key: groupKey(g.id)})
		}
	}
	if len(records) > 0 {
		c.append(now, g.partition, acksNone, records, nil)
	}
}
