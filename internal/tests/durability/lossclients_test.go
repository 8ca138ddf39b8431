package durability_test

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// The clients of a lossRound send single requests, so that they know exactly which answers they have got.

// sentRecord is what both a client and the cluster's report know of a record.
type sentRecord struct {
	lossSender
	offset int64
}

type lossSender struct {
	client    string
	acks      int16
	partition int32
}

type ackedRecord struct {
	sentRecord
	transaction *lossTransaction // nil outside of transactions
}

// lossTransaction is what a producer knows of a transaction.
type lossTransaction struct {
	commitSent bool
	committed  bool
	ended      bool // by EndTxn, or by the next InitProducerId
	partitions [lossPartitions]bool
}

func (t *lossTransaction) aborted() bool { return t.ended && !t.commitSent }

// ask sends a request on a connection of its own. sent is false if the broker cannot have got it.
func (r *lossRound) ask(client string, broker int32, req kmsg.Request) (resp kmsg.Response, sent bool) {
	ctx, cancel := context.WithTimeout(r.t.Context(), 5*time.Second)
	defer cancel()
	conn, err := wire.Dial(ctx, r.c.Bootstrap()[broker-1], wire.DialOptions{ClientID: client, Dialer: r.c.net.Dial})
	if err != nil {
		return nil, false
	}
	defer conn.Close()
	if resp, err = conn.Request(ctx, req); err != nil {
		return nil, true
	}
	return resp, true
}

// lossProducer stays with a broker until that refuses, as a client does, even if the broker has been deposed.
type lossProducer struct {
	*lossRound
	client  string
	acks    int16
	rng     *rand.Rand
	batches int
	leaders [lossPartitions]int32 // counted from 0, like coordinator

	coordinator int32
	id          int64
	epoch       int16
	sequences   [lossPartitions]int32
}

// startProducers returns a function that waits until they have stopped.
func (r *lossRound) startProducers(seed uint64) (stop func()) {
	ctx, cancel := context.WithCancel(r.t.Context())
	var running sync.WaitGroup
	start := func(name string, n int, acks int16, step func(*lossProducer, context.Context)) {
		p := &lossProducer{lossRound: r, client: fmt.Sprint(name, n), acks: acks, rng: rand.New(rand.NewPCG(seed, uint64(n+1))), id: -1}
		running.Go(func() {
			for ctx.Err() == nil {
				step(p, ctx)
			}
		})
	}
	for n, acks := range []int16{brokers.AcksLeader, brokers.AcksAll, brokers.AcksLeader, brokers.AcksAll} {
		start("producer-", n, acks, func(p *lossProducer, ctx context.Context) {
			p.turn(ctx, func() bool { return p.produce(p.rng.Int32N(lossPartitions), nil) })
		})
	}
	for n := 4; n < 6 && r.transactions; n++ {
		start("copier-", n, brokers.AcksAll, (*lossProducer).transact)
	}
	return func() {
		cancel()
		running.Wait()
	}
}

// turn waits a little, and for the end of a pause, and then makes one request.
func (p *lossProducer) turn(ctx context.Context, request func() bool) bool {
	time.Sleep(time.Duration(1+p.rng.IntN(8)) * lossTick)
	for ctx.Err() == nil {
		p.busy.Add(1)
		if !p.paused.Load() {
			defer p.busy.Add(-1)
			return request()
		}
		p.busy.Add(-1)
		time.Sleep(lossTick)
	}
	return false
}

// produce sends a batch, and reports whether it was acknowledged.
func (p *lossProducer) produce(partition int32, transaction *lossTransaction) bool {
	p.batches++
	from := lossSender{p.client, p.acks, partition}
	records := make([]commitlog.Record, 1+p.rng.IntN(3))
	for i := range records {
		value := fmt.Appendf(nil, "%s %d %d%s", p.client, p.batches, i, strings.Repeat(" ", p.padding))
		records[i] = commitlog.Record{Timestamp: time.Now().UnixMilli(), Value: value}
	}
	batch := commitlog.Encode(records...)
	req := &kmsg.ProduceRequest{Version: 7, Acks: p.acks, TimeoutMillis: 2000}
	if transaction != nil {
		batch, req.TransactionID = p.transactional(batch, p.sequences[partition]), &p.client
		p.sequences[partition] += int32(len(records))
	}
	req.Topics = []kmsg.ProduceRequestTopic{{Topic: lossTopic, Partitions: []kmsg.ProduceRequestTopicPartition{{Partition: partition, Records: batch}}}}
	resp, sent := p.ask(p.client, 1+p.leaders[partition], req)
	answer := kmsg.ProduceResponseTopicPartition{ErrorCode: -1}
	if resp != nil {
		answer = resp.(*kmsg.ProduceResponse).Topics[0].Partitions[0]
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if sent && resp == nil {
		p.unanswered[from] += len(records)
	}
	if answer.ErrorCode != 0 {
		p.leaders[partition] = (p.leaders[partition] + 1) % 3
		return false
	}
	for i, record := range records {
		p.acked[string(record.Value)] = ackedRecord{sentRecord{from, answer.BaseOffset + int64(i)}, transaction}
	}
	return true
}

// transactional returns a plain batch as one of the producer's transaction.
func (p *lossProducer) transactional(plain []byte, sequence int32) []byte {
	const transactionalBit, crcAt, crcFrom = 0x10, 17, 21
	var b kmsg.RecordBatch
	if err := b.ReadFrom(plain); err != nil {
		panic(err)
	}
	b.Attributes, b.ProducerID, b.ProducerEpoch, b.FirstSequence = b.Attributes|transactionalBit, p.id, p.epoch, sequence
	batch := b.AppendTo(nil)
	binary.BigEndian.PutUint32(batch[crcAt:], crc32.Checksum(batch[crcFrom:], crc32.MakeTable(crc32.Castagnoli)))
	return batch
}

// transact runs one transaction. After any error it starts over with InitProducerId, as a program that restarts does.
func (p *lossProducer) transact(ctx context.Context) {
	if p.id < 0 && !p.turn(ctx, p.initialize) {
		return
	}
	t := &lossTransaction{}
	p.note(func() { p.current[p.client] = t })
	ok := true
	for n := 1 + p.rng.IntN(2); ok && n > 0; n-- {
		partition := p.rng.Int32N(lossPartitions)
		p.note(func() { t.partitions[partition] = true })
		ok = p.turn(ctx, func() bool {
			if l, _ := p.cluster.Leadership(kafka.TopicPartition{Topic: lossTopic, Partition: partition}); l.Leader > 0 && p.rng.IntN(4) > 0 {
				p.leaders[partition] = int32(l.Leader) - 1 // or few transactions would get as far as a commit
			}
			return p.add(partition) && p.produce(partition, t)
		})
	}
	if !ok || !p.turn(ctx, func() bool { return p.end(t, p.rng.IntN(3) > 0) }) {
		p.id = -1
	}
	time.Sleep(time.Duration(p.rng.IntN(30)) * lossTick) // so that an open transaction does not always hide the others
}

func (p *lossProducer) note(change func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change()
}

// coordinate returns the coordinator's answer, or nil if it has an error.
func (p *lossProducer) coordinate(req kmsg.Request, code func(kmsg.Response) int16) kmsg.Response {
	const concurrentTransactions = 51
	resp, _ := p.ask(p.client, 1+p.coordinator, req)
	if resp != nil && code(resp) == 0 {
		return resp
	}
	if resp == nil || code(resp) != concurrentTransactions {
		p.coordinator = (p.coordinator + 1) % 3
	}
	return nil
}

func (p *lossProducer) initialize() bool {
	resp, ok := p.coordinate(&kmsg.InitProducerIDRequest{Version: 1, TransactionalID: &p.client, TransactionTimeoutMillis: 60_000},
		func(r kmsg.Response) int16 { return r.(*kmsg.InitProducerIDResponse).ErrorCode }).(*kmsg.InitProducerIDResponse)
	if ok {
		p.id, p.epoch, p.sequences = resp.ProducerID, resp.ProducerEpoch, [lossPartitions]int32{}
		p.note(func() {
			if t := p.current[p.client]; t != nil {
				t.ended = true
			}
		})
	}
	return ok
}

func (p *lossProducer) add(partition int32) bool {
	return p.coordinate(&kmsg.AddPartitionsToTxnRequest{Version: 1, TransactionalID: p.client, ProducerID: p.id, ProducerEpoch: p.epoch,
		Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: lossTopic, Partitions: []int32{partition}}}},
		func(r kmsg.Response) int16 {
			return r.(*kmsg.AddPartitionsToTxnResponse).Topics[0].Partitions[0].ErrorCode
		}) != nil
}

func (p *lossProducer) end(t *lossTransaction, commit bool) bool {
	p.note(func() { t.commitSent = commit })
	ok := p.coordinate(&kmsg.EndTxnRequest{Version: 1, TransactionalID: p.client, ProducerID: p.id, ProducerEpoch: p.epoch, Commit: commit},
		func(r kmsg.Response) int16 { return r.(*kmsg.EndTxnResponse).ErrorCode }) != nil
	p.note(func() { t.ended, t.committed = ok, ok && commit })
	return ok
}

// The isolation levels of Fetch.
const (
	readUncommitted = 0
	readCommitted   = 1
)

// consumed is what a consumer has read of a partition.
type consumed struct {
	leader int32
	values map[int64]string // by offset
	stable int64            // the last stable offset
}

// read consumes a partition from its start, if the leader in ZooKeeper serves in its present epoch.
func (r *lossRound) read(tp kafka.TopicPartition, isolation int8) (c consumed, ok bool) {
	l, _ := r.cluster.Leadership(tp)
	if l.Leader < 0 {
		return c, false
	}
	c.leader, c.values = int32(l.Leader), map[int64]string{}
	resp, _ := r.ask("reader", c.leader, &kmsg.ListOffsetsRequest{Version: 4, ReplicaID: -1, Topics: []kmsg.ListOffsetsRequestTopic{{Topic: tp.Topic,
		Partitions: []kmsg.ListOffsetsRequestTopicPartition{{Partition: tp.Partition, CurrentLeaderEpoch: l.LeaderEpoch, Timestamp: brokers.EarliestOffset}}}}})
	if resp == nil || resp.(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].ErrorCode != 0 {
		return c, false
	}
	for next := resp.(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].Offset; ; {
		resp, _ := r.ask("reader", c.leader, &kmsg.FetchRequest{Version: 10, ReplicaID: -1, MaxBytes: 1 << 20, SessionEpoch: -1, IsolationLevel: isolation,
			Topics: []kmsg.FetchRequestTopic{{Topic: tp.Topic, Partitions: []kmsg.FetchRequestTopicPartition{
				{Partition: tp.Partition, CurrentLeaderEpoch: l.LeaderEpoch, FetchOffset: next, PartitionMaxBytes: 1 << 20}}}}})
		if resp == nil {
			return c, false
		}
		answer := resp.(*kmsg.FetchResponse).Topics[0].Partitions[0]
		if c.stable = answer.LastStableOffset; len(answer.RecordBatches) == 0 {
			return c, answer.ErrorCode == 0
		}
		next = r.consume(answer, next, c.values)
	}
}

// consume adds the records of an answer from an offset on, and returns the next offset. It skips aborted
// transactions as Kafka's consumer does.
func (r *lossRound) consume(answer kmsg.FetchResponseTopicPartition, from int64, values map[int64]string) (next int64) {
	aborted, aborting := answer.AbortedTransactions, map[int64]bool{}
	for batch, err := range commitlog.Batches(answer.RecordBatches) {
		r.must(err)
		next = batch.LastOffset() + 1
		aborted = slices.DeleteFunc(aborted, func(t kmsg.FetchResponseTopicPartitionAbortedTransaction) bool {
			begun := t.FirstOffset < next
			aborting[t.ProducerID] = aborting[t.ProducerID] || begun
			return begun
		})
		if marker, ok := batch.Marker(); ok && !marker.Committed {
			delete(aborting, marker.ProducerID)
		}
		if batch.Control() || batch.Transactional() && aborting[batch.ProducerID()] {
			continue
		}
		records, err := batch.Records()
		r.must(err)
		for _, record := range records {
			if record.Offset >= from {
				values[record.Offset] = string(record.Value)
			}
		}
	}
	return next
}
