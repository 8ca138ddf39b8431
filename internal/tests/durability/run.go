package durability

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
)

// Options configures a round. Zero values select the defaults.
type Options struct {
	Seed       uint64
	Topic      string        // must not exist yet; default lossless-SEED
	Partitions int32         // default 3
	Replicas   int16         // default 3
	MinISR     int           // default 1
	Unclean    bool          // unclean.leader.election.enable
	Producers  int           // default 3
	Every      time.Duration // interval between a producer's records; default 2 ms
	Faults     time.Duration // duration of the fault phase; default 6 s
	Patience   time.Duration // timeout for recovery; default 90 s
	// Script, if set, replaces the random faults. An error ends the round.
	Script func(ctx context.Context, s Scene) error
	// Forgiving lets producers continue after they detect data loss, instead of failing their records.
	Forgiving bool
	// Dial, if set, replaces TCP for the clients.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	Log  func(format string, args ...any)
}

func (o Options) withDefaults() Options {
	o.Topic = cmp.Or(o.Topic, "lossless-"+strconv.FormatUint(o.Seed, 10))
	o.Partitions = cmp.Or(o.Partitions, 3)
	o.Replicas = cmp.Or(o.Replicas, 3)
	o.MinISR = cmp.Or(o.MinISR, 1)
	o.Producers = cmp.Or(o.Producers, 3)
	o.Every = cmp.Or(o.Every, 2*time.Millisecond)
	o.Faults = cmp.Or(o.Faults, 6*time.Second)
	o.Patience = cmp.Or(o.Patience, 90*time.Second)
	if o.Log == nil {
		o.Log = func(string, ...any) {}
	}
	return o
}

// Scene is a script's access to its round.
type Scene struct {
	Topic string
	Admin *kadm.Client
	Acked func() int // records acknowledged so far
}

// Report is the result of a round.
type Report struct {
	Acts       []Act
	Sent       int
	Acked      int
	Refused    map[string]int // failed records, by error
	Seen       int            // by consumers, while there were faults
	Healed     time.Duration  // from the end of faults until all was in sync and acknowledged
	Unclean    bool           // a leader came from outside an ISR
	Complaints []string       // violations found by History.Check
}

// String returns a one-line summary.
func (r Report) String() string {
	s := fmt.Sprintf("%d sent, %d acknowledged, %d seen by consumers, recovered after %d ms; %s", r.Sent, r.Acked, r.Seen, r.Healed.Milliseconds(), summary(r.Acts))
	if r.Unclean {
		s += "; unclean election"
	}
	for e, n := range r.Refused {
		s += fmt.Sprintf("; %d refused: %s", n, e)
	}
	return s
}

// round is the state of one Run.
type round struct {
	o             Options
	cluster       Cluster
	admin         *kadm.Client
	replicaClient *kgo.Client
	clients       []*kgo.Client
	report        Report

	mu      sync.Mutex
	history History
	refused map[string]int
}

// Run creates a topic, produces and consumes while injecting faults, heals the cluster and checks
// the logs. Violations are in the report; an error means that the cluster did not recover or could
// not be checked.
func Run(ctx context.Context, c Cluster, o Options) (Report, error) {
	o = o.withDefaults()
	r := &round{o: o, cluster: c, refused: map[string]int{}, history: History{Sent: map[int32][]int{}}}
	for p := range o.Partitions {
		r.history.Sent[p] = make([]int, o.Producers)
	}
	defer r.closeClients()
	cl, err := r.client()
	if err != nil {
		return r.report, err
	}
	r.admin = kadm.NewClient(cl)
	if err := r.createTopic(ctx); err != nil {
		return r.report, err
	}
	err = r.play(ctx)
	r.report.Sent, r.report.Acked, r.report.Seen = r.counts()
	r.mu.Lock()
	r.report.Refused = maps.Clone(r.refused) // after a failure, producers may still add to it
	r.mu.Unlock()
	if err != nil {
		return r.report, err
	}
	if r.report.Unclean, err = c.Uncleanly(ctx); err != nil {
		return r.report, fmt.Errorf("look for unclean elections: %w", err)
	}
	if r.history.Logs, err = r.readAll(ctx); err != nil {
		return r.report, err
	}
	r.report.Complaints = r.history.Check()
	return r.report, nil
}

func (r *round) counts() (sent, acked, seen int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, n := range r.history.Sent {
		for _, k := range n {
			sent += k
		}
	}
	return sent, len(r.history.Acked), len(r.history.Seen)
}

// batchErrorLogger is a kgo.Logger that logs only permanently failed batches.
type batchErrorLogger struct{ log func(string, ...any) }

// Level implements kgo.Logger.
func (batchErrorLogger) Level() kgo.LogLevel { return kgo.LogLevelInfo }

// Log implements kgo.Logger.
func (l batchErrorLogger) Log(_ kgo.LogLevel, msg string, about ...any) {
	if strings.HasPrefix(msg, "batch errored") {
		l.log("%s: %v", msg, about)
	}
}

// clientOptions returns the options of a client that keeps retrying and detects dead brokers quickly.
func (r *round) clientOptions(more ...kgo.Opt) []kgo.Opt {
	dial := kgo.DialTimeout(time.Second)
	if r.o.Dial != nil {
		dial = kgo.Dialer(r.o.Dial)
	}
	return append([]kgo.Opt{
		kgo.WithLogger(batchErrorLogger{r.o.Log}), kgo.SeedBrokers(r.cluster.Seeds()...), kgo.MetadataMinAge(50 * time.Millisecond), kgo.MetadataMaxAge(2 * time.Second),
		kgo.RetryBackoffFn(func(int) time.Duration { return 50 * time.Millisecond }), kgo.RequestRetries(1 << 30),
		// Otherwise kgo takes an EOF before the first response for a SASL requirement.
		kgo.AlwaysRetryEOF(), kgo.RetryTimeout(r.o.Patience), dial, kgo.RequestTimeoutOverhead(2 * time.Second),
	}, more...)
}

// client returns a client that lasts until closeClients.
func (r *round) client(more ...kgo.Opt) (*kgo.Client, error) {
	cl, err := kgo.NewClient(r.clientOptions(more...)...)
	if err != nil {
		return nil, fmt.Errorf("create a client: %w", err)
	}
	r.clients = append(r.clients, cl)
	return cl, nil
}

func (r *round) closeClients() {
	for _, cl := range r.clients {
		cl.Close()
	}
}

func (r *round) createTopic(ctx context.Context) error {
	minISR, unclean := strconv.Itoa(r.o.MinISR), strconv.FormatBool(r.o.Unclean)
	configs := map[string]*string{"min.insync.replicas": &minISR, "unclean.leader.election.enable": &unclean}
	_, err := r.admin.CreateTopic(ctx, r.o.Partitions, r.o.Replicas, configs, r.o.Topic)
	if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) { // an answer may have been lost
		return fmt.Errorf("create the topic: %w", err)
	}
	return nil
}

// play runs the clients and the faults, and waits for recovery.
func (r *round) play(ctx context.Context) error {
	producing, enough := context.WithCancel(ctx)
	defer enough()
	consuming, stop := context.WithCancel(ctx)
	defer stop()
	var producers, consumers sync.WaitGroup
	var all []*kgo.Client
	for i := range r.o.Producers {
		var more []kgo.Opt
		if !r.o.Forgiving {
			more = append(more, kgo.StopProducerOnDataLossDetected())
		}
		// The buffer must not fill up, or Produce would block until the faults end.
		cl, err := r.client(append(more, kgo.RequiredAcks(kgo.AllISRAcks()), kgo.RecordPartitioner(kgo.ManualPartitioner()),
			kgo.UnknownTopicRetries(-1), kgo.RecordRetries(1<<30), kgo.ProducerLinger(time.Millisecond), kgo.ProduceRequestTimeout(3*time.Second), kgo.MaxBufferedRecords(1<<20))...)
		if err != nil {
			return err
		}
		// kgo holds a mutex while it waits for its id. If a fault delayed that, a second goroutine
		// would block on the mutex, which stops the clock of testing/synctest for good.
		if _, _, err := cl.ProducerID(ctx); err != nil {
			return fmt.Errorf("get a producer id: %w", err)
		}
		all = append(all, cl)
		producers.Go(func() { r.produce(producing, ctx, i, cl) })
	}
	for range 2 {
		cl, err := r.client(kgo.ConsumeTopics(r.o.Topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.FetchMaxWait(200*time.Millisecond))
		if err != nil {
			return err
		}
		consumers.Go(func() { r.consume(consuming, cl) })
	}
	var failed error
	if r.o.Script != nil {
		failed = r.o.Script(ctx, Scene{Topic: r.o.Topic, Admin: r.admin, Acked: func() int { _, acked, _ := r.counts(); return acked }})
	} else {
		r.injectFaults(ctx)
	}
	enough()
	producers.Wait()
	begin := time.Now()
	err := r.heal(ctx, all)
	r.report.Healed = time.Since(begin)
	stop()
	consumers.Wait()
	if failed != nil {
		return fmt.Errorf("script: %w", failed)
	}
	return err
}

// produce sends records to partitions drawn by the seed until producing ends.
func (r *round) produce(producing, ctx context.Context, producer int, cl *kgo.Client) {
	rng := rand.New(rand.NewPCG(r.o.Seed, uint64(producer)+1))
	padding := strings.Repeat("abcdefghijklmnop", 64)
	tick := time.NewTicker(r.o.Every)
	defer tick.Stop()
	for {
		select {
		case <-producing.Done():
			return
		case <-tick.C:
		}
		p := rng.Int32N(r.o.Partitions)
		r.mu.Lock()
		rec := Record{producer, r.history.Sent[p][producer]}
		r.history.Sent[p][producer]++
		r.mu.Unlock()
		// Use the round's context: canceling producing must not fail buffered records.
		cl.Produce(ctx, &kgo.Record{Topic: r.o.Topic, Partition: p, Value: rec.value(padding[:rng.IntN(len(padding))])}, func(done *kgo.Record, err error) {
			r.mu.Lock()
			defer r.mu.Unlock()
			if err != nil {
				r.refused[err.Error()]++
				return
			}
			r.history.Acked = append(r.history.Acked, At{Position{p, done.Offset}, rec})
		})
	}
}

// consume records what a consumer receives until ctx ends.
func (r *round) consume(ctx context.Context, cl *kgo.Client) {
	for {
		fetches := cl.PollFetches(ctx)
		if ctx.Err() != nil {
			return
		}
		r.mu.Lock()
		fetches.EachRecord(func(rec *kgo.Record) {
			r.history.Seen = append(r.history.Seen, at(rec.Partition, rec.Offset, rec.Value))
		})
		r.mu.Unlock()
	}
}

// injectFaults performs random actions for the duration of the fault phase.
func (r *round) injectFaults(ctx context.Context) {
	f := newFaultPicker(r.o.Seed, r.cluster)
	end := time.NewTimer(r.o.Faults)
	defer end.Stop()
	for {
		pause, a := f.next()
		select {
		case <-end.C:
			return
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
		within, cancel := context.WithTimeout(ctx, 2*time.Second)
		err := r.perform(within, a, f.rng)
		cancel()
		if err != nil { // a random action often does not apply
			f.undo(a)
			r.o.Log("%s: %v", a, err)
			continue
		}
		r.o.Log("%s", a)
		r.report.Acts = append(r.report.Acts, a)
	}
}

func (r *round) perform(ctx context.Context, a Act, rng *rand.Rand) error {
	switch a.Op {
	case Move:
		return r.move(ctx, rng)
	case Prefer:
		_, err := r.admin.ElectLeaders(ctx, kadm.ElectPreferredReplica, nil)
		return err
	}
	return r.cluster.Do(ctx, a)
}

// heal removes all faults and waits until every record is answered, every ISR is full and no
// reassignment is running.
func (r *round) heal(ctx context.Context, producers []*kgo.Client) error {
	if err := r.cluster.Heal(ctx); err != nil {
		return fmt.Errorf("heal: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, r.o.Patience)
	defer cancel()
	for i, cl := range producers {
		if err := cl.Flush(ctx); err != nil {
			return fmt.Errorf("producer %d has %d records without an answer after %s (%s): %w", i, cl.BufferedProduceRecords(), r.o.Patience, r.state(), err)
		}
	}
	for {
		why := r.whyUnhealthy(ctx)
		if why == "" {
			return nil
		}
		if ctxtime.Sleep(ctx, 50*time.Millisecond) != nil {
			return fmt.Errorf("not recovered after %s: %s (%s)", r.o.Patience, why, r.state())
		}
	}
}

// whyUnhealthy returns why the topic has not recovered, or "" if it has.
func (r *round) whyUnhealthy(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	var all kadm.TopicsSet // for an empty set, kadm sends no request
	for p := range r.o.Partitions {
		all.Add(r.o.Topic, p)
	}
	moves, err := r.admin.ListPartitionReassignments(ctx, all)
	if unlessTooOld(err) != nil { // before 2.4 there is no reassignment API, so no move was started
		return err.Error()
	}
	for _, topic := range moves {
		for _, m := range topic {
			return fmt.Sprintf("partition %d moves from %v to %v", m.Partition, m.RemovingReplicas, m.AddingReplicas)
		}
	}
	topics, err := r.admin.ListTopics(ctx, r.o.Topic)
	if err == nil {
		err = topics.Error()
	}
	if err != nil {
		return err.Error()
	}
	for _, p := range topics[r.o.Topic].Partitions.Sorted() {
		if p.Err != nil || p.Leader < 0 || len(p.ISR) < len(p.Replicas) {
			return fmt.Sprintf("partition %d: leader %d, ISR %v of %v, %v", p.Partition, p.Leader, p.ISR, p.Replicas, p.Err)
		}
	}
	return ""
}

// unlessTooOld returns err, or nil if it says that the broker lacks a request. kgo does not export that error.
func unlessTooOld(err error) error {
	if err != nil && strings.Contains(err.Error(), "broker is too old") {
		return nil
	}
	return err
}

// state describes the topic for error messages.
func (r *round) state() string {
	ctx, cancel := context.WithTimeout(context.Background(), 3*time.Second)
	defer cancel()
	topics, err := r.admin.ListTopics(ctx, r.o.Topic)
	if err != nil {
		return err.Error()
	}
	var parts []string
	for _, p := range topics[r.o.Topic].Partitions.Sorted() {
		parts = append(parts, fmt.Sprintf("%d: leader %d epoch %d ISR %v of %v", p.Partition, p.Leader, p.LeaderEpoch, p.ISR, p.Replicas))
	}
	return strings.Join(parts, "; ")
}
