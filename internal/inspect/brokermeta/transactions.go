package brokermeta

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Transaction is a transaction that has been open in one partition for longer than brokers allow.
type Transaction struct {
	kafka.TopicPartition
	Producer    int64
	FirstOffset int64         // where read_committed consumers stop
	Limit       time.Duration // the leader's transaction.max.timeout.ms
	Evidence    Evidence

	ID          string         // the transactional id, if the evidence is Overdue
	Coordinator kafka.BrokerID // likewise
}

// Evidence says how a Transaction is known to be too old.
type Evidence uint8

const (
	// OldTimestamp means that the coordinators cannot tell. Producers choose their timestamps, so it may be young.
	OldTimestamp Evidence = iota
	// Orphaned means that no coordinator has the transaction, so nothing will end it.
	Orphaned
	// Overdue means that its coordinator began it too long ago, and has not managed to end it.
	Overdue
)

// openTransaction is a Transaction that is only suspected.
type openTransaction struct {
	Transaction
	undated bool // its timestamp is missing or in the future
}

// askTransactions sets the Transactions of each broker. It asks in steps, each about the few
// partitions that the one before leaves, and nothing in a cluster that never had a transaction.
func (q *inquiry) askTransactions(ctx context.Context, c *Cluster) {
	states := q.zk.Topic(kafka.TransactionTopic)
	if states == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, q.Timeout)
	defer cancel()
	led := byBroker(q.zk, func(p *zkmeta.Partition) []kafka.BrokerID { return []kafka.BrokerID{p.Leader()} })
	conns, suspects := make([]*connection, len(c.Brokers)), make([][]openTransaction, len(c.Brokers))
	each := func(do func(int, *Broker)) {
		var wg sync.WaitGroup
		for i := range c.Brokers {
			if b := &c.Brokers[i]; b.Err == nil && b.Leaders.Known {
				wg.Go(func() { do(i, b) })
			}
		}
		wg.Wait()
	}
	each(func(i int, b *Broker) {
		conn, greeted := q.greet(ctx, b.Address)
		if b.Transactions.Err = greeted.Err; greeted.Err == nil {
			conns[i] = &conn
			suspects[i], b.Transactions.Err = conn.suspects(ctx, b, led[b.ID])
		}
	})
	var producers []int64
	for i, conn := range conns {
		if conn != nil {
			defer conn.Close()
		}
		for _, s := range suspects[i] {
			producers = append(producers, s.Producer)
		}
	}
	coordinated := map[kafka.BrokerID]*Answer[[]kmsg.DescribeTransactionsResponseTransactionState]{}
	for _, b := range c.Brokers {
		coordinated[b.ID] = new(Answer[[]kmsg.DescribeTransactionsResponseTransactionState])
	}
	each(func(i int, b *Broker) {
		if conns[i] != nil && producers != nil {
			*coordinated[b.ID] = answer(conns[i].coordinated(ctx, slicesx.SortedSet(producers)))
		}
	})
	view := coordinators{byProducer: map[int64]coordinatedBy{}, complete: len(states.Partitions) > 0}
	for id, a := range coordinated {
		for _, state := range a.Value {
			view.byProducer[state.ProducerID] = coordinatedBy{state, id}
		}
	}
	for _, p := range states.Partitions {
		// An authorizer hides transactional ids without saying so.
		authorizer, described := c.Broker(p.Leader()).Static("authorizer.class.name")
		view.complete = view.complete && described && authorizer == "" && coordinated[p.Leader()].Known
	}
	each(func(i int, b *Broker) {
		if conns[i] != nil {
			old, err := conns[i].stillOpen(ctx, view.judge(suspects[i]))
			b.Transactions = Answer[[]Transaction]{Value: old, Err: cmp.Or(b.Transactions.Err, err)}
			b.Transactions.Known = b.Transactions.Err == nil
		}
	})
}

// suspects returns the open transactions in led whose timestamps do not show them to be young.
// It may return some together with an error.
func (c connection) suspects(ctx context.Context, b *Broker, led []kafka.TopicPartition) ([]openTransaction, error) {
	if len(led) == 0 {
		return nil, nil
	}
	if c.serves == nil || !c.serves.HasKey(kmsg.DescribeProducers.Int16()) {
		return nil, ErrTooOld
	}
	// The high watermarks come first: a last stable offset that is read later is lower only if it is held back.
	req := lastOffsets(led)
	high, err := listOffsets(ctx, c, req)
	if err != nil {
		return nil, err
	}
	req.IsolationLevel = 1
	stable, err := listOffsets(ctx, c, req)
	if err != nil {
		return nil, err
	}
	limit := 15 * time.Minute // Kafka's default
	if ms, err := strconv.Atoi(b.Settings.Value["transaction.max.timeout.ms"].Value); err == nil {
		limit = time.Duration(ms) * time.Millisecond
	}
	var found []openTransaction
	blocked := slicesx.Filter(led, func(tp kafka.TopicPartition) bool { offset, ok := stable[tp]; return ok && offset < high[tp] })
	err = c.eachOpen(ctx, blocked, func(t Transaction, timestamp int64) {
		t.Limit = limit
		if age := time.Since(time.UnixMilli(timestamp)); age > limit || age < -limit {
			found = append(found, openTransaction{t, timestamp < 0 || age < 0})
		}
	})
	return found, err
}

// eachOpen visits the open transactions of tps, each with the timestamp of its last record.
func (c connection) eachOpen(ctx context.Context, tps []kafka.TopicPartition, visit func(Transaction, int64)) error {
	if len(tps) == 0 {
		return nil
	}
	req := kmsg.NewPtrDescribeProducersRequest()
	for topic, partitions := range byTopic(tps) {
		req.Topics = append(req.Topics, kmsg.DescribeProducersRequestTopic{Topic: topic, Partitions: partitions})
	}
	resp, err := req.RequestWith(ctx, c)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if kafka.ErrorCode(p.ErrorCode) == kafka.TopicAuthorizationFailed {
				err = fmt.Errorf("%w: the client lacks Read on some topics", ErrNotAuthorized)
			}
			for _, producer := range p.ActiveProducers {
				if first := producer.CurrentTxnStartOffset; first >= 0 {
					visit(Transaction{TopicPartition: kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}, Producer: producer.ProducerID, FirstOffset: first}, producer.LastTimestamp)
				}
			}
		}
	}
	return err
}

// stillOpen leaves out the transactions that have ended, which explains why no coordinator had them.
func (c connection) stillOpen(ctx context.Context, old []Transaction) ([]Transaction, error) {
	tps := slices.Compact(slicesx.Map(old, func(t Transaction) kafka.TopicPartition { return t.TopicPartition }))
	open := map[Transaction]bool{}
	err := c.eachOpen(ctx, tps, func(t Transaction, _ int64) { open[t] = true })
	old = slicesx.Filter(old, func(t Transaction) bool {
		return open[Transaction{TopicPartition: t.TopicPartition, Producer: t.Producer, FirstOffset: t.FirstOffset}]
	})
	slices.SortFunc(old, func(a, b Transaction) int {
		return cmp.Or(a.Compare(b.TopicPartition), cmp.Compare(a.FirstOffset, b.FirstOffset))
	})
	return old, err
}

// coordinated describes the transactions of the given producers that the broker coordinates.
func (c connection) coordinated(ctx context.Context, producers []int64) ([]kmsg.DescribeTransactionsResponseTransactionState, error) {
	list := kmsg.NewPtrListTransactionsRequest()
	list.ProducerIDFilters = producers
	listed, err := list.RequestWith(ctx, c)
	if err == nil {
		err = refusal(listed.ErrorCode, "Describe")
	}
	if err != nil || len(listed.TransactionStates) == 0 {
		return nil, err
	}
	describe := kmsg.NewPtrDescribeTransactionsRequest()
	for _, state := range listed.TransactionStates {
		describe.TransactionalIDs = append(describe.TransactionalIDs, state.TransactionalID)
	}
	described, err := describe.RequestWith(ctx, c)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(described.TransactionStates, func(s kmsg.DescribeTransactionsResponseTransactionState) bool { return s.ErrorCode != 0 }) {
		return nil, errors.New("it does not describe a transaction that it has listed")
	}
	return described.TransactionStates, nil
}

// coordinators is what the transaction coordinators say about some producers.
type coordinators struct {
	byProducer map[int64]coordinatedBy
	complete   bool // no coordinator has the other producers
}

type coordinatedBy struct {
	kmsg.DescribeTransactionsResponseTransactionState
	broker kafka.BrokerID
}

// judge returns the suspects that the coordinators do not clear. A job that processes old records
// writes old timestamps, but the start that a coordinator reports is by a broker's clock.
func (v coordinators) judge(suspects []openTransaction) (old []Transaction) {
	for _, s := range suspects {
		state, known := v.byProducer[s.Producer]
		running := slices.ContainsFunc(state.Topics, func(t kmsg.DescribeTransactionsResponseTransactionStateTopic) bool {
			return t.Topic == s.Topic && slices.Contains(t.Partitions, s.Partition)
		})
		switch {
		case running && time.Since(time.UnixMilli(state.StartTimestamp)) <= s.Limit+abortDelay:
			continue
		case running:
			s.Evidence, s.ID, s.Coordinator = Overdue, state.TransactionalID, state.broker
		case known || v.complete:
			s.Evidence = Orphaned
		case s.undated:
			continue
		}
		old = append(old, s.Transaction)
	}
	return old
}

// abortDelay allows for clocks that differ, and for the interval at which coordinators look for expired transactions.
const abortDelay = time.Minute
