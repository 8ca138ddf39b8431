package groups

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/brokerparts/consumergroup"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Topic is where groups and their offsets are kept.
const Topic = kafka.OffsetsTopic

// DefaultPartitions is the default of offsets.topic.num.partitions.
const DefaultPartitions = 50

// Options configures a Coordinator. Zero values are not defaults: start from DefaultOptions.
type Options struct {
	MinSessionTimeout     time.Duration // group.min.session.timeout.ms
	MaxSessionTimeout     time.Duration // group.max.session.timeout.ms
	MaxSize               int           // group.max.size
	InitialRebalanceDelay time.Duration // group.initial.rebalance.delay.ms
	OffsetsRetention      time.Duration // offsets.retention.minutes
	RetentionCheck        time.Duration // offsets.retention.check.interval.ms
	CommitTimeout         time.Duration // offsets.commit.timeout.ms: how long an append may take
	MaxOffsetMetadata     int           // offset.metadata.max.bytes: characters, as Kafka counts

	// Version is inter.broker.protocol.version: it chooses the versions of the
	// records. The zero value is the newest.
	Version kafka.ProtocolVersion
	// Partitions returns the partition count of the offsets topic. If it is nil or returns less than
	// 1, DefaultPartitions applies.
	Partitions func() int32
	// Known reports whether a partition exists. If it is nil, all partitions do.
	Known func(kafka.TopicPartition) bool
	// MemberID returns the random part of a new member's id: a UUID. It is required.
	MemberID func() string
	// Told, if not nil, is called on each state change. It must not block or call the Coordinator.
	Told func(Transition)

	// Consumer turns the consumer protocol (KIP-848) on. Handle then also serves ConsumerGroupHeartbeat and ConsumerGroupDescribe.
	Consumer *consumergroup.Config
	// Topics is required with Consumer. The broker sets it.
	Topics consumergroup.Topics
}

// DefaultOptions returns Kafka's defaults. The caller must set MemberID.
func DefaultOptions() Options {
	return Options{
		MinSessionTimeout:     6 * time.Second,
		MaxSessionTimeout:     30 * time.Minute,
		MaxSize:               math.MaxInt32,
		InitialRebalanceDelay: 3 * time.Second,
		OffsetsRetention:      7 * 24 * time.Hour,
		RetentionCheck:        10 * time.Minute,
		CommitTimeout:         5 * time.Second,
		MaxOffsetMetadata:     4096,
	}
}

func (o Options) check() error {
	switch {
	case o.MemberID == nil:
		return errors.New("groups: Options.MemberID is missing; set it to a source of UUIDs")
	case o.MinSessionTimeout > o.MaxSessionTimeout:
		return fmt.Errorf("groups: group.min.session.timeout.ms=%d is above group.max.session.timeout.ms=%d; raise the one or lower the other",
			o.MinSessionTimeout.Milliseconds(), o.MaxSessionTimeout.Milliseconds())
	case o.MaxSize < 1:
		return fmt.Errorf("groups: group.max.size=%d admits no members; set 1 or more", o.MaxSize)
	case o.RetentionCheck <= 0:
		return fmt.Errorf("groups: offsets.retention.check.interval.ms=%d must be 1 or more", o.RetentionCheck.Milliseconds())
	case o.OffsetsRetention <= 0:
		return fmt.Errorf("groups: offsets.retention.minutes=%g must be 1 or more", o.OffsetsRetention.Minutes())
	}
	if consumer := o.Consumer; consumer != nil {
		return consumer.Check()
	}
	return nil
}

// Transition is one change of a group's state, for logs and metrics.
type Transition struct {
	Group      string
	From, To   State
	Generation int32 // in the consumer protocol, the group's epoch
	Members    int
	Reason     string // includes the client's reason (KIP-800)
}

// Request is a client request. The Coordinator retains its memory, so the caller must not reuse it.
// Reply is called once, possibly after Handle returns; it must not block or call the Coordinator.
type Request struct {
	Request    kmsg.Request // decoded, with its version set
	ClientID   string
	ClientHost string // IP address, without port
	Reply      func(kmsg.Response)
}

// Token identifies an append. Later appends have higher tokens.
type Token uint64

// Append is a record batch for a partition of the offsets topic. The broker appends it if it still
// leads the partition in Epoch, and then calls Appended once: when the batch is committed (with
// acks=all), when it is rejected, or with REQUEST_TIMED_OUT after Timeout.
type Append struct {
	Token     Token
	Partition int32
	Epoch     int32 // leader epoch that Lead was called with
	Acks      int16 // -1 (all), or 0 for tombstones, which are written again if lost
	Timeout   time.Duration
	Batch     []byte // one v2 batch with base offset 0; the broker may modify it
}

// Versions is the supported version range of an API.
type Versions struct {
	Key      kmsg.Key
	Min, Max int16
}

// Served returns the APIs that Handle serves, sorted by key. FindCoordinator is left to the caller,
// because it needs cluster metadata.
func Served() []Versions {
	return []Versions{
		{kmsg.OffsetCommit, 0, 9}, {kmsg.OffsetFetch, 0, 9},
		{kmsg.JoinGroup, 0, 9}, {kmsg.Heartbeat, 0, 4}, {kmsg.LeaveGroup, 0, 5}, {kmsg.SyncGroup, 0, 5},
		{kmsg.DescribeGroups, 0, 5}, {kmsg.ListGroups, 0, 5}, {kmsg.TxnOffsetCommit, 0, 4},
		{kmsg.DeleteGroups, 0, 2}, {kmsg.OffsetDelete, 0, 0},
	}
}

// Coordinator coordinates the groups of the offsets partitions that one broker
// leads. It is not safe for concurrent use.
type Coordinator struct {
	o          Options
	consumer   *consumergroup.Config // nil while that protocol is off
	topics     consumergroup.Topics
	partitions map[int32]*partition
	inFlight   map[Token]*inFlight
	last       Token
	out        []Append
	due        dueGroups
	nextCheck  time.Time // next check for expired offsets; zero while no partition is led
}

// partition is one partition of the offsets topic that is led here.
type partition struct {
	n      int32
	epoch  int32
	loader *loader // while loading
	groups map[string]*group
	open   map[int64]map[*group]bool // by producer: the groups that its open transaction has written to
}

// inFlight is an append that has not completed.
type inFlight struct {
	partition *partition
	done      func(now time.Time, code kafka.ErrorCode) // may be nil
}

// New returns a coordinator that leads no partition yet. It fails if o is invalid.
func New(o Options) (*Coordinator, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	return &Coordinator{o: o, consumer: o.Consumer, topics: o.Topics, partitions: map[int32]*partition{}, inFlight: map[Token]*inFlight{}}, nil
}

// PartitionFor returns the partition of Topic that stores a group.
func (c *Coordinator) PartitionFor(group string) int32 {
	n := int32(0)
	if c.o.Partitions != nil {
		n = c.o.Partitions()
	}
	if n < 1 {
		n = DefaultPartitions
	}
	return kafka.GroupPartition(group, n)
}

// Lead records that this broker leads partition n, and reports whether the caller must load it.
// Until Loaded, its groups get COORDINATOR_LOAD_IN_PROGRESS. A partition that was already led keeps
// its groups; an older epoch is ignored.
func (c *Coordinator) Lead(now time.Time, n, epoch int32) (load bool) {
	if p := c.partitions[n]; p != nil {
		p.epoch = max(p.epoch, epoch)
		return false
	}
	if len(c.partitions) == 0 {
		c.nextCheck = now.Add(c.o.RetentionCheck)
	}
	l := newLoader()
	if c.consumer != nil {
		l.consumers = consumergroup.NewLoader(c.consumer, c.topics)
	}
	c.partitions[n] = &partition{n: n, epoch: epoch, loader: l, groups: map[string]*group{}, open: map[int64]map[*group]bool{}}
	return true
}

// Load replays complete batches of partition n, in log order. It skips unreadable records and
// reports them in the error. It does nothing if the partition is not loading.
func (c *Coordinator) Load(n int32, batches []byte) error {
	p := c.partitions[n]
	if p == nil || p.loader == nil {
		return nil
	}
	if err := p.loader.batches(batches); err != nil {
		return fmt.Errorf("load %s-%d: %w; what cannot be read is left out", Topic, n, err)
	}
	return nil
}

// Loaded ends the loading of a partition: its groups are served from now on.
func (c *Coordinator) Loaded(now time.Time, n int32) []Append {
	p := c.partitions[n]
	if p == nil || p.loader == nil {
		return nil
	}
	groups := p.loader.finish(p, now)
	p.loader = nil
	for _, g := range groups {
		p.groups[g.id] = g
		if g.consumer != nil {
			c.due.set(g, g.consumer.Deadline())
			continue
		}
		if len(g.members) > c.o.MaxSize {
			c.prepareRebalance(now, g, "the group is larger than group.max.size, as loaded")
		}
		for _, m := range g.order {
			c.expectHeartbeat(now, g, m, m.session)
		}
		c.runDeadlines(now, g)
	}
	return c.take()
}

// Resign records that this broker no longer leads partition n, and fails pending requests with
// NOT_COORDINATOR. A negative epoch means that the partition was deleted; an epoch older than that
// of Lead is ignored.
func (c *Coordinator) Resign(now time.Time, n, epoch int32) {
	p := c.partitions[n]
	if p == nil || epoch >= 0 && epoch < p.epoch {
		return
	}
	delete(c.partitions, n)
	if len(c.partitions) == 0 {
		c.nextCheck = time.Time{}
	}
	for _, id := range slices.Sorted(maps.Keys(p.groups)) {
		g := p.groups[id]
		c.move(now, g, Dead, "this broker does not lead "+Topic+" any more")
		for _, m := range g.order {
			g.answerJoin(m, joinError(m.id, kafka.NotCoordinator))
			g.answerSync(m, syncResult{code: kafka.NotCoordinator})
		}
		c.due.remove(g)
	}
	for _, t := range slices.Sorted(maps.Keys(c.inFlight)) {
		if f := c.inFlight[t]; f.partition == p {
			c.end(now, t, kafka.NotLeaderOrFollower)
		}
	}
	c.out = nil // appends caused by these responses can no longer be written
}

// Appended completes an append with the given result. An unknown token is ignored.
func (c *Coordinator) Appended(now time.Time, t Token, code kafka.ErrorCode) []Append {
	c.end(now, t, code)
	return c.take()
}

func (c *Coordinator) end(now time.Time, t Token, code kafka.ErrorCode) {
	f := c.inFlight[t]
	delete(c.inFlight, t)
	if f != nil && f.done != nil {
		f.done(now, code)
	}
}

// TopicsDeleted removes the committed offsets of deleted partitions.
func (c *Coordinator) TopicsDeleted(now time.Time, gone []kafka.TopicPartition) []Append {
	c.eachGroup(func(g *group) { c.writeTombstones(now, g, g.removeOffsets(gone)) })
	return c.take()
}

// Tick processes timeouts and expires offsets. Call it at Deadline; other times are harmless.
func (c *Coordinator) Tick(now time.Time) []Append {
	for g := c.due.first(); g != nil && !g.next.After(now); g = c.due.first() {
		c.runDeadlines(now, g)
	}
	if !c.nextCheck.IsZero() && !c.nextCheck.After(now) {
		c.nextCheck = now.Add(c.o.RetentionCheck)
		c.eachGroup(func(g *group) { c.expireOffsets(now, g) })
	}
	return c.take()
}

// Deadline returns when Tick is next due, or false if nothing is scheduled.
func (c *Coordinator) Deadline() (time.Time, bool) {
	at := c.nextCheck
	if g := c.due.first(); g != nil && (at.IsZero() || g.next.Before(at)) {
		at = g.next
	}
	return at, !at.IsZero()
}

// Led returns the partitions that this broker leads, sorted, including those still loading.
func (c *Coordinator) Led() []int32 { return slices.Sorted(maps.Keys(c.partitions)) }

func (c *Coordinator) eachGroup(f func(g *group)) {
	for _, n := range c.Led() {
		p := c.partitions[n]
		for _, id := range slices.Sorted(maps.Keys(p.groups)) {
			f(p.groups[id])
		}
	}
}

func (c *Coordinator) take() []Append {
	out := c.out
	c.out = nil
	return out
}

// append queues records for the broker to append. If done is not nil, it receives the result.
func (c *Coordinator) append(now time.Time, p *partition, acks int16, records []record, done func(now time.Time, code kafka.ErrorCode)) Token {
	return c.appendBatch(p, acks, encodeBatch(records, now), done)
}

func (c *Coordinator) appendBatch(p *partition, acks int16, batch []byte, done func(now time.Time, code kafka.ErrorCode)) Token {
	c.last++
	c.inFlight[c.last] = &inFlight{partition: p, done: done}
	c.out = append(c.out, Append{Token: c.last, Partition: p.n, Epoch: p.epoch, Acks: acks, Timeout: c.o.CommitTimeout, Batch: batch})
	return c.last
}

// Handle serves a request. It panics if the API is neither in Served nor one of the consumer protocol.
func (c *Coordinator) Handle(now time.Time, r Request) []Append {
	switch req := r.Request.(type) {
	case *kmsg.JoinGroupRequest:
		c.handleJoin(now, r, req)
	case *kmsg.SyncGroupRequest:
		c.handleSync(now, r, req)
	case *kmsg.HeartbeatRequest:
		c.handleHeartbeat(now, r, req)
	case *kmsg.LeaveGroupRequest:
		c.handleLeave(now, r, req)
	case *kmsg.OffsetCommitRequest:
		c.handleOffsetCommit(now, r, req)
	case *kmsg.TxnOffsetCommitRequest:
		c.handleTxnOffsetCommit(now, r, req)
	case *kmsg.OffsetFetchRequest:
		c.handleOffsetFetch(r, req)
	case *kmsg.OffsetDeleteRequest:
		c.handleOffsetDelete(now, r, req)
	case *kmsg.DescribeGroupsRequest:
		c.handleDescribe(r, req)
	case *kmsg.ListGroupsRequest:
		c.handleList(r, req)
	case *kmsg.DeleteGroupsRequest:
		c.handleDelete(now, r, req)
	case *kmsg.ConsumerGroupHeartbeatRequest:
		c.handleConsumerHeartbeat(now, r, consumergroup.Authorized{ConsumerGroupHeartbeatRequest: req})
	case consumergroup.Authorized:
		c.handleConsumerHeartbeat(now, r, req)
	case *consumergroup.Authorized:
		c.handleConsumerHeartbeat(now, r, *req)
	case *kmsg.ConsumerGroupDescribeRequest:
		c.handleConsumerDescribe(r, req)
	case *FaultRequest:
		c.handleFault(now, r, req)
	default:
		panic(fmt.Sprintf("groups: a request of kind %T is not in Served", r.Request))
	}
	return c.take()
}

// find returns a group's partition, or the error code if it is not served here. APIs that predate
// group membership set emptyName to allow an empty group id.
func (c *Coordinator) find(id string, emptyName bool) (*partition, kafka.ErrorCode) {
	if id == "" && !emptyName || len(id) > maxString {
		return nil, apierror.InvalidGroupID
	}
	p := c.partitions[c.PartitionFor(id)]
	switch {
	case p == nil:
		return nil, kafka.NotCoordinator
	case p.loader != nil:
		return nil, kafka.CoordinatorLoadInProgress
	}
	return p, kafka.NoError
}

// findGroup is like find, but returns the group, or the code missing if it does not exist.
func (c *Coordinator) findGroup(id string, emptyName bool, missing kafka.ErrorCode) (*group, kafka.ErrorCode) {
	p, code := c.find(id, emptyName)
	if code != kafka.NoError {
		return nil, code
	}
	if g := p.groups[id]; g != nil {
		return g, kafka.NoError
	}
	return nil, missing
}

func (c *Coordinator) newGroup(now time.Time, p *partition, id string) *group {
	g := newGroup(p, id, now)
	p.groups[id] = g
	return g
}

// move changes a group's state.
func (c *Coordinator) move(now time.Time, g *group, to State, reason string) {
	s := g.summary()
	g.state, g.since = to, now.UnixMilli()
	c.tell(Transition{Group: g.id, From: s.state, To: to, Generation: s.generation, Members: s.members, Reason: reason})
}

func (c *Coordinator) tell(t Transition) {
	if c.o.Told != nil {
		c.o.Told(t)
	}
}
