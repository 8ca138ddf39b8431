package transactions

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/commitlog"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Request is a request of a client or another broker. The Coordinator retains its memory. It calls
// Reply or NeedID once, possibly after Handle returns; neither may block or call the Coordinator.
type Request struct {
	Request kmsg.Request // decoded, with its version set
	Reply   func(kmsg.Response)
	// An InitProducerId that takes a new producer id calls NeedID if NewID is nil. The caller then
	// repeats the request with an unused id, which may take it a while to get.
	NewID  *int64
	NeedID func()
}

// Token identifies an Append or a MarkerRequest. Later ones have higher tokens.
type Token uint64

// Append is a record batch for a partition of the state topic. The broker appends it with acks=all if
// it still leads the partition in Epoch, and then calls Appended once: when the batch is committed,
// when it is rejected, or with REQUEST_TIMED_OUT after Timeout.
type Append struct {
	Token     Token
	Partition int32
	Epoch     int32
	Timeout   time.Duration
	Batch     []byte
	// Ends means that the record brings a transaction to its end. It must not be refused for lack of
	// memory, because nothing behind an open transaction is compacted.
	Ends bool
}

// Coordinator coordinates the transactional ids of the state partitions that one broker leads. It is
// not safe for concurrent use.
type Coordinator struct {
	config     Config
	broker     Broker
	partitions map[int32]*partition
	last       Token
	appends    []Append
	appending  map[Token]appending
	markers    markerChannel
	holds      []*heldRequest // in the order of their deadlines
	rewrites   []rewrite      // likewise

	abortAt, expireAt time.Time // the next periodic checks; zero while no partition is led
}

// partition is one partition of the state topic that is led here.
type partition struct {
	n       int32
	epoch   int32 // the leader epoch, which is the coordinator epoch
	ids     map[string]*transaction
	loading bool
	loaded  time.Time
	gone    bool
	// gap means that part of the log is unreadable, so an id that has no later record is in doubt.
	gap bool
}

// appending is an Append that has not completed.
type appending struct {
	home *partition
	done func(now time.Time, code kafka.ErrorCode)
}

// New returns a coordinator that leads no partition yet.
func New(config Config, broker Broker) *Coordinator {
	return &Coordinator{config: config.withDefaults(), broker: broker, partitions: map[int32]*partition{},
		appending: map[Token]appending{}, markers: newMarkerChannel()}
}

// PartitionFor returns the partition of the state topic that stores an id, or false if the broker
// does not know the topic.
func (c *Coordinator) PartitionFor(id string) (int32, bool) {
	n := c.broker.Partitions(kafka.TransactionTopic)
	if n < 1 {
		return 0, false
	}
	return kafka.GroupPartition(id, n), true
}

// Lead records that this broker leads partition n, and reports whether the caller must load it.
// Until Loaded, its ids get COORDINATOR_LOAD_IN_PROGRESS. A partition that was already led keeps
// its ids.
func (c *Coordinator) Lead(now time.Time, n, epoch int32) (load bool) {
	if p := c.partitions[n]; p != nil {
		if epoch > p.epoch {
			p.epoch = epoch
			c.markers.resumeFenced(p)
		}
		return false
	}
	if len(c.partitions) == 0 {
		c.abortAt, c.expireAt = now.Add(c.config.AbortCheck), now.Add(c.config.ExpiryCheck)
	}
	c.partitions[n] = &partition{n: n, epoch: epoch, ids: map[string]*transaction{}, loading: true}
	return true
}

// Resign records that this broker no longer leads partition n. Pending requests get NOT_COORDINATOR,
// and no more markers are sent. A negative epoch means that the partition was deleted; an epoch older
// than that of Lead is ignored.
func (c *Coordinator) Resign(now time.Time, n, epoch int32) {
	p := c.partitions[n]
	if p == nil || epoch >= 0 && epoch < p.epoch {
		return
	}
	p.gone = true
	if delete(c.partitions, n); len(c.partitions) == 0 {
		c.abortAt, c.expireAt = time.Time{}, time.Time{}
	}
	c.appends = slices.DeleteFunc(c.appends, func(a Append) bool { return a.Partition == n })
	for _, token := range slices.Sorted(maps.Keys(c.appending)) {
		if c.appending[token].home == p {
			c.Appended(now, token, kafka.NotLeaderOrFollower)
		}
	}
	for _, h := range slices.Clone(c.holds) {
		if h.on != nil && h.on.home == p {
			c.release(now, h.on)
		}
	}
	c.markers.forget(p)
}

// Handle answers InitProducerId with a transactional id, AddPartitionsToTxn, AddOffsetsToTxn, EndTxn,
// DescribeTransactions and ListTransactions. Authorization is up to the caller.
func (c *Coordinator) Handle(now time.Time, r Request) {
	switch req := r.Request.(type) {
	case *kmsg.InitProducerIDRequest:
		c.initProducerID(now, req, r)
	case *kmsg.AddPartitionsToTxnRequest:
		c.addPartitionsToTxn(now, req, r.Reply)
	case *kmsg.AddOffsetsToTxnRequest:
		c.addOffsetsToTxn(now, req, r.Reply)
	case *kmsg.EndTxnRequest:
		c.endTxn(now, req, r.Reply)
	case *kmsg.DescribeTransactionsRequest:
		r.Reply(c.describeTransactions(req))
	case *kmsg.ListTransactionsRequest:
		r.Reply(c.listTransactions(now, req))
	default:
		panic(fmt.Sprintf("transactions: %T is not served", req))
	}
}

// find returns the partition of an id and its transaction, which is nil if the id is new.
func (c *Coordinator) find(id string) (*partition, *transaction, kafka.ErrorCode) {
	if id == "" || len(id) > maxID {
		return nil, nil, kafka.InvalidRequest
	}
	n, known := c.PartitionFor(id)
	p := c.partitions[n]
	switch {
	case !known || p == nil:
		return nil, nil, kafka.NotCoordinator
	case p.loading:
		return nil, nil, kafka.CoordinatorLoadInProgress
	}
	t := p.ids[id]
	switch {
	case t == nil && p.gap: // another replica may be whole, so clients should keep trying
		return nil, nil, kafka.CoordinatorNotAvailable
	case t != nil && t.unreadable:
		return nil, nil, kafka.UnknownServerError
	}
	return p, t, kafka.NoError
}

// producer is who a request claims to be.
type producer struct {
	transactionalID string
	id              int64
	epoch           int16
}

// owned returns the transaction of a producer that has not been fenced.
func (c *Coordinator) owned(who producer) (*transaction, kafka.ErrorCode) {
	_, t, code := c.find(who.transactionalID)
	switch {
	case code != kafka.NoError:
		return nil, code
	case t == nil || t.producerID != who.id:
		return nil, apierror.InvalidProducerIDMapping
	case t.epoch != who.epoch || t.epoch == none:
		return nil, apierror.ProducerFenced
	}
	return t, kafka.NoError
}

// write moves t to the state next once that is committed, calls done with the code for the client,
// and then serves the requests that waited.
func (c *Coordinator) write(now time.Time, t *transaction, next stored, done func(time.Time, kafka.ErrorCode)) {
	next.updated = c.millis(now)
	t.writing = true
	record := commitlog.Record{Timestamp: next.updated, Key: encodeKey(t.id), Value: encodeValue(next)}
	c.append(t.home, Append{Timeout: next.timeout(), Batch: commitlog.Encode(record), Ends: next.state >= prepareCommit}, func(now time.Time, code kafka.ErrorCode) {
		if t.writing = false; code == kafka.NoError {
			t.stored = next
		}
		done(now, appendError(code))
		c.release(now, t)
	})
}

func (c *Coordinator) append(p *partition, a Append, done func(time.Time, kafka.ErrorCode)) {
	c.last++
	c.appending[c.last] = appending{p, done}
	a.Token, a.Partition = c.last, p.n
	c.appends = append(c.appends, a)
}

// Appended completes an append with the given result. An unknown token is ignored.
func (c *Coordinator) Appended(now time.Time, token Token, code kafka.ErrorCode) {
	if a, ok := c.appending[token]; ok {
		delete(c.appending, token)
		a.done(now, code)
	}
}

// Take returns what the broker has to do. The less often it is called, the more markers share a request.
func (c *Coordinator) Take(now time.Time) ([]Append, []MarkerRequest) {
	requests := c.routeMarkers(now) // first, since it may complete transactions
	appends := c.appends
	c.appends = nil
	for i := range appends {
		appends[i].Epoch = c.partitions[appends[i].Partition].epoch
	}
	return appends, requests
}

// Pending reports whether Take may have something to return.
func (c *Coordinator) Pending() bool { return len(c.appends)+len(c.markers.ready) > 0 }

func (c *Coordinator) millis(now time.Time) int64 { return c.broker.Wall(now).UnixMilli() }

// matching returns the transactions that wanted selects, sorted by partition and id.
func (c *Coordinator) matching(wanted func(*transaction) bool) []*transaction {
	var all []*transaction
	for _, n := range slices.Sorted(maps.Keys(c.partitions)) {
		if p := c.partitions[n]; !p.loading {
			all = append(all, p.matching(wanted)...)
		}
	}
	return all
}

func (p *partition) matching(wanted func(*transaction) bool) []*transaction {
	var ids []string
	for id, t := range p.ids {
		if wanted(t) {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	all := make([]*transaction, len(ids))
	for i, id := range ids {
		all[i] = p.ids[id]
	}
	return all
}
