package durability

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
)

// transactionTimeout is short, so that faults make some transactions time out.
const transactionTimeout = 2 * time.Second

// fate is how a copier means to end a transaction.
type fate int32

const (
	commit         fate = iota
	abort               // with its records in the log
	dieWithRecords      // before it sends offsets
	dieWithOffsets      // in place of sending EndTxn
	dieCommitting       // having sent EndTxn, without reading the answer
	oversleep           // until its successor has fenced it, and then try to commit
	dawdle              // between offsets and commit, while the other member takes over its partitions
)

// These end a life on purpose, in a transaction and after one.
var (
	errAbandoned = errors.New("abandoned")
	errRetired   = errors.New("retired")
)

// copier is a static member of the group. It lives one life, with a client of its own, after the other.
type copier struct {
	*copying
	name    string
	rng     *rand.Rand
	renamed int // how often its transactional id has changed
}

// life is one client of a copier.
type life struct {
	*kgo.GroupTransactSession
	id       string // transactional
	ambushed atomic.Bool
	ctx      context.Context
	die      context.CancelFunc
	fate     atomic.Int32 // of the current transaction
}

// run copies until ctx ends. After any error it starts anew, as a supervised process would.
func (c *copier) run(ctx context.Context) error {
	var closing sync.WaitGroup
	defer closing.Wait()
	bury := func(l *life) {
		l.die()
		closing.Go(l.Close)
	}
	var sleeper *life
	for ctx.Err() == nil {
		l, err := c.newLife(ctx)
		if err != nil {
			return err
		}
		_, _, err = l.Client().ProducerID(l.ctx) // fences the predecessor, if the id is the same
		if sleeper != nil {
			if err == nil {
				c.wake(sleeper)
			}
			bury(sleeper)
			sleeper = nil
		}
		for err == nil {
			err = c.transact(l)
		}
		if err == errAbandoned && fate(l.fate.Load()) == oversleep {
			sleeper = l
		} else {
			bury(l)
		}
		c.afterDeath(ctx, err, sleeper != nil)
	}
	if sleeper != nil {
		bury(sleeper)
	}
	return nil
}

// afterDeath counts why a life ended and prepares the next.
func (c *copier) afterDeath(ctx context.Context, err error, mustFence bool) {
	switch {
	case ctx.Err() != nil, err == errRetired:
	case err != errAbandoned:
		c.failed(c.name, err)
		ctxtime.Sleep(ctx, 150*time.Millisecond)
	case !mustFence && c.rng.IntN(3) == 0:
		c.renamed++ // nobody will end the open transaction
		c.count(func(r *CopyReport) { r.Orphans++ })
	default:
		c.count(func(r *CopyReport) { r.Fenced++ })
		if c.rng.IntN(3) == 0 {
			c.expel(ctx)
		}
	}
}

// expel removes the copier from the group, so that the other member takes over.
func (c *copier) expel(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	_, _ = c.admin.LeaveGroup(ctx, kadm.LeaveGroup(c.group).InstanceIDs(c.name)) // a fault may prevent it
}

func (c *copier) newLife(ctx context.Context) (*life, error) {
	l := &life{id: c.name + "-" + strconv.Itoa(c.renamed)}
	l.ctx, l.die = context.WithCancel(ctx)
	c.coordinators.use(transactionTopic, l.id)
	var err error
	l.GroupTransactSession, err = kgo.NewGroupTransactSession(c.in.clientOptions(kgo.WithContext(l.ctx), kgo.Dialer(c.dialer(l)),
		kgo.TransactionalID(l.id), kgo.TransactionTimeout(transactionTimeout), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.UnknownTopicRetries(-1), kgo.ProduceRequestTimeout(time.Second), kgo.ProducerLinger(0), kgo.ProducerBatchCompression(kgo.NoCompression()),
		kgo.ConsumerGroup(c.group), kgo.InstanceID(c.name), kgo.Balancers(kgo.RangeBalancer()), kgo.SessionTimeout(6*time.Second),
		kgo.RebalanceTimeout(3*time.Second), kgo.HeartbeatInterval(300*time.Millisecond),
		kgo.ConsumeTopics(c.in.o.Topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchMaxWait(500*time.Millisecond))...)
	if err != nil {
		l.die()
		return nil, fmt.Errorf("create a copier: %w", err)
	}
	return l, nil
}

// draw returns the fate and the largest size of the next transaction.
func (c *copier) draw() (fate, int) {
	if c.finishing.Load() {
		return commit, 1000
	}
	n, size := c.rng.IntN(40), 1+c.rng.IntN(12)
	switch {
	case n < 4:
		return abort, size
	case n < 8:
		return dieWithRecords + fate(n-4), size
	case n < 10:
		return dawdle, size
	}
	return commit, size
}

// transact copies some records in one transaction. An error ends the life.
func (c *copier) transact(l *life) error {
	plan, size := c.draw()
	input := l.PollRecords(l.ctx, size).Records() // the client recovers from errors of fetches
	if len(input) == 0 {
		return l.ctx.Err()
	}
	l.fate.Store(int32(plan))
	if err := l.Begin(); err != nil {
		return err
	}
	n := c.begin(len(input))
	defer c.open.Add(-1)
	var output []*kgo.Record
	for _, rec := range input {
		what := at(rec.Partition, rec.Offset, rec.Value).Record
		// Spread over the partitions, so that a transaction needs several markers.
		output = append(output, &kgo.Record{Topic: c.out.o.Topic, Partition: int32(max(what.N, 0)) % c.out.o.Partitions, Value: what.value(strconv.Itoa(n))})
	}
	if err := l.ProduceSync(l.ctx, output...).FirstErr(); err != nil {
		c.ended(n, Aborted)
		return err
	}
	ctxtime.Sleep(l.ctx, time.Duration(c.rng.IntN(100))*time.Millisecond) // time for a fault to hit
	if plan == dieWithRecords || plan == oversleep {
		c.ended(n, Aborted)
		return errAbandoned
	}
	committed, err := l.End(l.ctx, plan != abort)
	switch {
	case committed:
		c.ended(n, Committed)
	case err == nil || plan == abort || plan == dieWithOffsets:
		c.ended(n, Aborted)
	}
	if l.ctx.Err() != nil {
		return errAbandoned
	}
	if err == nil && l.ambushed.Load() {
		return errRetired // its successor depends on the offsets that the brokers have made of it
	}
	return err
}

// wake lets a fenced life go on with its transaction, which is on record as aborted.
func (c *copier) wake(l *life) {
	ctx, cancel := context.WithTimeout(l.ctx, time.Second)
	defer cancel()
	err := l.Client().EndTransaction(ctx, kgo.TryCommit)
	if err == nil {
		c.complain("zombie: %s committed after its successor had started", c.name)
	} else if errors.Is(err, kerr.ProducerFenced) || errors.Is(err, kerr.InvalidProducerEpoch) {
		c.count(func(r *CopyReport) { r.Zombies++ })
	}
}

func (c *copier) dialer(l *life) func(ctx context.Context, network, address string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return endWatcher{conn, l, c}, nil
	}
}

// endWatcher is a connection that acts when EndTxn passes, which is inside one call of the client.
type endWatcher struct {
	net.Conn
	life   *life
	copier *copier
}

// Write implements net.Conn. The client writes each request with one call.
func (w endWatcher) Write(request []byte) (int, error) {
	if len(request) < 6 || kmsg.Key(binary.BigEndian.Uint16(request[4:])) != kmsg.EndTxn {
		return w.Conn.Write(request)
	}
	switch fate(w.life.fate.Load()) {
	case dieWithOffsets:
		w.life.die()
		return 0, net.ErrClosed
	case dieCommitting:
		defer w.life.die()
	case dawdle:
		w.life.fate.Store(int32(commit))
		w.copier.expel(w.life.ctx)
		ctxtime.Sleep(w.life.ctx, 800*time.Millisecond)
	case commit:
		ready := make(chan struct{})
		select {
		case w.copier.ambushes <- ready:
			w.life.ambushed.Store(true)
			w.copier.coordinators.use(transactionTopic, w.life.id)
			<-ready
		default:
		}
	}
	n, err := w.Conn.Write(request)
	select {
	case w.copier.ending <- struct{}{}:
	default:
	}
	return n, err
}
