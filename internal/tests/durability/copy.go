package durability

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// CopySettings returns the keys that the brokers of a Copy must have.
func CopySettings() map[string]string {
	return map[string]string{
		"offsets.topic.num.partitions": strconv.Itoa(statePartitions), "transaction.state.log.num.partitions": strconv.Itoa(statePartitions),
		"transaction.abort.timed.out.transaction.cleanup.interval.ms": "200",
	}
}

// CopyOptions configures a round of Copy.
type CopyOptions struct {
	Seed     uint64
	MinISR   int  // of input and output; default 1
	Bursts   int  // the least number of bursts of faults; default 3
	Relocate bool // brokers have several log directories, and replicas move between them
	Log      func(format string, args ...any)

	isolation *kgo.IsolationLevel // of all readers, to test the judge; default read_committed
}

// CopyReport is the result of one or more rounds of Copy.
type CopyReport struct {
	Acts     []Act
	Hits     int // faults that came while a transaction was open
	Ambushes int // coordinators killed just after a commit whose markers could not be replicated
	Records  int // of the input
	Hidden   int // records in the output that read_committed skips

	Commits, Aborts, Unsure int // transactions by Outcome
	Fenced                  int // transactions abandoned to a successor with the same transactional id
	Orphans                 int // transactions abandoned to the coordinator
	Zombies                 int // commits that were refused to fenced copiers
	Failures                int // errors after which a copier started anew

	TransactionCoordinators, GroupCoordinators int // changes

	Complaints []string
}

// Add adds the counts of another round.
func (r *CopyReport) Add(o CopyReport) {
	r.Acts = append(r.Acts, o.Acts...)
	r.Hits, r.Records, r.Hidden = r.Hits+o.Hits, r.Records+o.Records, r.Hidden+o.Hidden
	r.Commits, r.Aborts, r.Unsure = r.Commits+o.Commits, r.Aborts+o.Aborts, r.Unsure+o.Unsure
	r.Fenced, r.Orphans, r.Zombies, r.Failures = r.Fenced+o.Fenced, r.Orphans+o.Orphans, r.Zombies+o.Zombies, r.Failures+o.Failures
	r.TransactionCoordinators += o.TransactionCoordinators
	r.Ambushes += o.Ambushes
	r.GroupCoordinators += o.GroupCoordinators
}

// String returns a one-line summary.
func (r CopyReport) String() string {
	return fmt.Sprintf("%d records copied, %d hidden; %d commits, %d aborts, %d unconfirmed; abandoned: %d to a successor, %d to the time-out; "+
		"%d zombies refused, %d restarts after errors; coordinator changes: %d of transactions, %d of the group; %d faults in open transactions, %d ambushes; %s",
		r.Records, r.Hidden, r.Commits, r.Aborts, r.Unsure, r.Fenced, r.Orphans, r.Zombies, r.Failures, r.TransactionCoordinators, r.GroupCoordinators, r.Hits, r.Ambushes, summary(r.Acts))
}

// copying is the state of one Copy.
type copying struct {
	o            CopyOptions
	admin        *kadm.Client
	in, out      *round
	topics       []*round // these and the coordinators'
	group        string
	feeder       *kgo.Client
	coordinators *coordinators

	open      atomic.Int32       // transactions that copiers are working on
	ending    chan struct{}      // tells a waiting fault that EndTxn was sent
	ambushes  chan chan struct{} // takes a signal for which a copier holds back its commit
	finishing atomic.Bool        // copiers only commit from now on

	mu      sync.Mutex
	history CopyHistory
	report  CopyReport
}

// Copy lets two transactional copiers copy a topic while faults strike, heals the cluster and checks
// the output. Violations are in the report; an error means that the copying did not end, that a
// transaction hangs, or that the faults missed.
func Copy(ctx context.Context, cluster Cluster, o CopyOptions) (CopyReport, error) {
	c := &copying{o: o, group: "copiers", ending: make(chan struct{}), ambushes: make(chan chan struct{})}
	for i, topic := range []string{"input", "output", transactionTopic, kafka.OffsetsTopic} {
		about := Options{Topic: topic, Partitions: []int32{3, 3, statePartitions, statePartitions}[i], MinISR: o.MinISR, Log: o.Log,
			Patience: 4 * time.Minute}
		c.topics = append(c.topics, &round{o: about.withDefaults(), cluster: cluster})
	}
	c.in, c.out = c.topics[0], c.topics[1]
	c.o.Log = c.in.o.Log
	if o.isolation == nil {
		c.o.isolation = new(kgo.ReadCommitted())
	}
	c.history = CopyHistory{Input: make([]int, c.in.o.Partitions), Seen: map[int32][]Copied{}}
	defer c.in.closeClients()
	err := c.prepare(ctx)
	if err == nil {
		err = c.play(ctx)
	}
	c.report.Unsure = len(c.history.Transactions) - c.report.Commits - c.report.Aborts
	if err == nil {
		c.report.Complaints = append(c.report.Complaints, c.history.Check()...)
	}
	return c.report, err
}

func (c *copying) prepare(ctx context.Context) error {
	cl, err := c.in.client()
	if err != nil {
		return err
	}
	c.admin = kadm.NewClient(cl)
	for _, t := range c.topics {
		t.admin = c.admin
	}
	c.coordinators = &coordinators{admin: c.admin, used: map[string][]int32{}, latest: map[kafka.TopicPartition]kadm.PartitionDetail{}, changes: map[string]int{}}
	c.coordinators.use(kafka.OffsetsTopic, c.group)
	if c.feeder, err = c.in.client(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.UnknownTopicRetries(-1), kgo.StopProducerOnDataLossDetected(),
		kgo.ProduceRequestTimeout(time.Second), kgo.ProducerBatchCompression(kgo.NoCompression())); err != nil {
		return err
	}
	return c.await(ctx, "create the topics", func(ctx context.Context) error {
		return errors.Join(c.in.createTopic(ctx), c.out.createTopic(ctx))
	})
}

// play runs the clients and the faults until all is copied, and reads the result.
func (c *copying) play(ctx context.Context) error {
	reader, err := c.in.client(kgo.ConsumeTopics(c.out.o.Topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.FetchIsolationLevel(*c.o.isolation), kgo.FetchMaxWait(500*time.Millisecond))
	if err != nil {
		return err
	}
	var observers sync.WaitGroup
	defer observers.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	observers.Go(func() { c.follow(ctx, reader) })
	observers.Go(func() { c.coordinators.watch(ctx) })

	working, enough := context.WithCancel(ctx)
	defer enough()
	var copiers errgroup.Group
	for i := range uint64(2) {
		one := &copier{copying: c, name: fmt.Sprint("copier", i), rng: rand.New(rand.NewPCG(c.o.Seed, i))}
		copiers.Go(func() error { return one.run(working) })
	}
	err = c.strike(ctx)
	if c.finishing.Store(true); err == nil {
		err = c.await(ctx, "copy the rest", c.allCopied)
	}
	enough()
	if err = errors.Join(err, copiers.Wait()); err != nil {
		return err
	}
	return c.readResult(ctx)
}

// backlog returns how many records at least are left to copy.
func (c *copying) backlog() int {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := c.report.Records
	for _, t := range c.history.Transactions {
		if t.Outcome != Aborted {
			n -= t.Records
		}
	}
	return n
}

// feed adds to the input if the copiers could soon run out of work.
func (c *copying) feed(ctx context.Context) error {
	const each = 150
	if c.backlog() > 2*each {
		return nil
	}
	var records []*kgo.Record
	for p, n := range c.history.Input {
		for i := range each {
			records = append(records, &kgo.Record{Topic: c.in.o.Topic, Partition: int32(p), Value: Record{p, n + i}.value("")})
		}
		c.history.Input[p] += each
	}
	c.count(func(r *CopyReport) { r.Records += len(records) })
	ctx, cancel := context.WithTimeout(ctx, c.in.o.Patience)
	defer cancel()
	if err := c.feeder.ProduceSync(ctx, records...).FirstErr(); err != nil {
		return fmt.Errorf("write the input: %w (%s)", err, c.in.state())
	}
	return nil
}

// follow records what a reader of the output receives until ctx ends.
func (c *copying) follow(ctx context.Context, reader *kgo.Client) {
	for ctx.Err() == nil {
		fetches := reader.PollFetches(ctx)
		c.mu.Lock()
		fetches.EachRecord(func(rec *kgo.Record) {
			c.history.Seen[rec.Partition] = append(c.history.Seen[rec.Partition], copied(rec.Partition, rec.Offset, rec.Value))
		})
		c.mu.Unlock()
	}
}

// await tries until it succeeds. If patience ends first, it returns the last error and the state of all topics.
func (c *copying) await(ctx context.Context, what string, try func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, c.in.o.Patience)
	defer cancel()
	var last error
	for {
		within, cancel := context.WithTimeout(ctx, 5*time.Second)
		err := try(within)
		cancel()
		if err == nil {
			return nil
		}
		if last == nil || ctx.Err() == nil {
			last = err
		}
		if ctxtime.Sleep(ctx, 100*time.Millisecond) != nil {
			break
		}
	}
	for _, t := range c.topics {
		last = fmt.Errorf("%w\n%s: %s", last, t.o.Topic, t.state())
	}
	return fmt.Errorf("%s: not within %s: %w", what, c.in.o.Patience, last)
}

// count changes the report and returns it.
func (c *copying) count(change func(*CopyReport)) CopyReport {
	c.mu.Lock()
	defer c.mu.Unlock()
	change(&c.report)
	return c.report
}

func (c *copying) complain(format string, args ...any) {
	c.count(func(r *CopyReport) { r.Complaints = append(r.Complaints, fmt.Sprintf(format, args...)) })
}

// failed notes an error that ended a copier's life. Faults explain none of the codes named here.
func (c *copying) failed(name string, err error) {
	c.o.Log("%s starts anew: %v", name, err)
	c.count(func(r *CopyReport) { r.Failures++ })
	for _, wrong := range []error{kerr.UnknownServerError, kerr.OutOfOrderSequenceNumber, kerr.UnknownProducerID, kerr.InvalidProducerIDMapping,
		kerr.CorruptMessage, kerr.InvalidRecord, kerr.InvalidRequest, kerr.TransactionCoordinatorFenced} {
		if errors.Is(err, wrong) {
			c.complain("refused: %s was told %v", name, err)
		}
	}
}

// begin notes a new transaction and returns its number.
func (c *copying) begin(records int) int {
	c.open.Add(1)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.history.Transactions = append(c.history.Transactions, Transaction{Records: records})
	return len(c.history.Transactions) - 1
}

func (c *copying) ended(n int, o Outcome) {
	c.count(func(r *CopyReport) {
		if c.history.Transactions[n].Outcome = o; o == Committed {
			r.Commits++
		} else {
			r.Aborts++
		}
	})
}
