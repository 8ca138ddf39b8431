package groups

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/consumergroup"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// txnOffset is an offset that waits for the end of its producer's transaction.
type txnOffset struct {
	producer int64
	offset
}

// handleTxnOffsetCommit stores offsets that take effect when the producer commits its transaction.
func (c *Coordinator) handleTxnOffsetCommit(now time.Time, r Request, req *kmsg.TxnOffsetCommitRequest) {
	cm := c.newCommit(now, asOffsetCommit(req))
	answer := func(code kafka.ErrorCode, accepted bool) { r.Reply(txnAnswer(req, cm.answer(code, accepted))) }
	if len(cm.order)+len(cm.tooLarge) == 0 { // no known partition, so the group is not checked
		answer(kafka.NoError, false)
		return
	}
	g, code := c.groupForTxnCommit(now, req, cm.order)
	if code != kafka.NoError || len(cm.order) == 0 {
		answer(code, code == kafka.NoError)
		return
	}
	spec := commitlog.BatchSpec{ProducerID: req.ProducerID, ProducerEpoch: req.ProducerEpoch, LeaderEpoch: -1, Transactional: true}
	var token Token
	token = c.appendBatch(g.partition, acksAll, encodeBatchAs(spec, c.offsetRecords(g, cm), now), func(_ time.Time, code kafka.ErrorCode) {
		for _, tp := range cm.order {
			g.settleTxnOffset(tp, req.ProducerID, token, reachedLog(code))
		}
		answer(g.commitError(code), true)
	})
	for _, tp := range cm.order {
		o := cm.offsets[tp]
		o.token = token
		g.addTxnOffset(tp, txnOffset{req.ProducerID, o})
	}
}

// reachedLog reports whether an append with this result left its batch in the log. A marker
// completes such offsets for whoever loads the log later, so it must do so here too.
func reachedLog(code kafka.ErrorCode) bool {
	return code == kafka.NoError || code == kafka.RequestTimedOut || code == kafka.NotEnoughReplicasAfterAppend
}

// groupForTxnCommit validates a transactional commit and returns its group, which it creates if
// need be. Unlike OffsetCommit, it is no heartbeat and is accepted while a rebalance completes.
func (c *Coordinator) groupForTxnCommit(now time.Time, req *kmsg.TxnOffsetCommitRequest, tps []kafka.TopicPartition) (*group, kafka.ErrorCode) {
	p, code := c.find(req.Group, false)
	switch {
	case code != kafka.NoError:
		return nil, code
	case req.ProducerID < 0:
		return nil, apierror.InvalidProducerIDMapping
	case req.ProducerEpoch < 0:
		return nil, kafka.InvalidProducerEpoch
	}
	g := p.groups[req.Group]
	if g == nil {
		g = c.newGroup(now, p, req.Group)
	}
	if g.consumer != nil && req.Version >= 3 {
		return g, g.consumer.CheckCommit(consumergroup.Commit{MemberID: req.MemberID, InstanceID: req.InstanceID, Epoch: req.Generation, Transactional: true, Partitions: tps})
	}
	anonymous := req.MemberID == "" && req.InstanceID == nil
	if req.Version < 3 || req.Generation < 0 && (anonymous || g.state == Empty) { // members came with KIP-447
		return g, kafka.NoError
	}
	if _, code := g.current(req.MemberID, req.InstanceID); code != kafka.NoError {
		return nil, code
	}
	if req.Generation != g.generation {
		return nil, apierror.IllegalGeneration
	}
	return g, kafka.NoError
}

// asOffsetCommit returns the offsets of req as a plain commit, whose rules for rows apply.
func asOffsetCommit(req *kmsg.TxnOffsetCommitRequest) *kmsg.OffsetCommitRequest {
	plain := &kmsg.OffsetCommitRequest{Version: 6} // the first with leader epochs
	if req.Version < 2 {
		plain.Version = 5
	}
	for _, t := range req.Topics {
		topic := kmsg.OffsetCommitRequestTopic{Topic: t.Topic}
		for _, row := range t.Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.OffsetCommitRequestTopicPartition{Partition: row.Partition, Offset: row.Offset,
				LeaderEpoch: row.LeaderEpoch, Metadata: row.Metadata})
		}
		plain.Topics = append(plain.Topics, topic)
	}
	return plain
}

// txnAnswer returns the rows of a plain response as the response to req.
func txnAnswer(req *kmsg.TxnOffsetCommitRequest, plain *kmsg.OffsetCommitResponse) kmsg.Response {
	resp := req.ResponseKind().(*kmsg.TxnOffsetCommitResponse)
	for _, t := range plain.Topics {
		topic := kmsg.TxnOffsetCommitResponseTopic{Topic: t.Topic}
		for _, row := range t.Partitions {
			row.ErrorCode = int16(apierror.ForVersion(kafka.ErrorCode(row.ErrorCode), kmsg.TxnOffsetCommit, req.Version))
			topic.Partitions = append(topic.Partitions, kmsg.TxnOffsetCommitResponseTopicPartition{Partition: row.Partition, ErrorCode: row.ErrorCode})
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}

// RefuseTxnOffsets returns the response to a request whose transaction could not be verified for
// the reason that code gives.
func RefuseTxnOffsets(req *kmsg.TxnOffsetCommitRequest, code kafka.ErrorCode) kmsg.Response {
	return txnAnswer(req, commit{req: asOffsetCommit(req)}.answer(commitError(code), false))
}

// Marked ends a producer's transaction in partition n, to whose log a marker was just appended.
// The marker need not be committed yet: it only records a decision that is. A partition that is
// still loading meets the marker in its log.
func (c *Coordinator) Marked(n int32, producer int64, committed bool) {
	p := c.partitions[n]
	if p == nil {
		return
	}
	for g := range p.open[producer] {
		g.endTxn(producer, committed)
	}
	delete(p.open, producer)
}

// addTxnOffset notes an offset of an open transaction. Calls for one partition and producer come
// in the order of the log.
func (g *group) addTxnOffset(tp kafka.TopicPartition, o txnOffset) {
	if g.txnOffsets == nil {
		g.txnOffsets = map[kafka.TopicPartition][]txnOffset{}
	}
	g.txnOffsets[tp] = append(g.txnOffsets[tp], o)
	open := g.partition.open
	if open[o.producer] == nil {
		open[o.producer] = map[*group]bool{}
	}
	open[o.producer][g] = true
}

// settleTxnOffset deals with the result of an append. An offset in the log replaces the earlier
// ones of its transaction, and a refused one leaves them in force.
func (g *group) settleTxnOffset(tp kafka.TopicPartition, producer int64, t Token, written bool) {
	g.dropTxnOffsets(tp, func(o txnOffset) bool {
		if written {
			return o.producer == producer && o.token < t
		}
		return o.token == t
	})
}

// endTxn drops a producer's pending offsets. On commit they take effect, except where an offset
// was committed later in the log.
func (g *group) endTxn(producer int64, committed bool) {
	for tp := range g.txnOffsets {
		g.dropTxnOffsets(tp, func(o txnOffset) bool {
			if have, ok := g.offsets[tp]; committed && o.producer == producer && (!ok || have.precedes(o.offset)) {
				g.offsets[tp] = o.offset
			}
			return o.producer == producer
		})
	}
}

func (g *group) dropTxnOffsets(tp kafka.TopicPartition, drop func(txnOffset) bool) {
	if left := slices.DeleteFunc(g.txnOffsets[tp], drop); len(left) > 0 {
		g.txnOffsets[tp] = left
	} else {
		delete(g.txnOffsets, tp)
	}
}
