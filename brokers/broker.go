package brokers

import (
	"errors"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/brokers/commitlog"
	"github.com/zkcontroller/zkcontroller/brokers/groups"
	"github.com/zkcontroller/zkcontroller/control"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/isrnotify"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// phase is a broker's lifecycle state.
type phase uint8

const (
	down     phase = iota // not started, killed or stopped
	starting              // not registered yet: requests wait
	running
	leaving // controlled shutdown goes on; requests are still served
)

var phaseNames = [...]string{"down", "starting", "running", "leaving"}

// String returns the word that snapshots and case files use.
func (p phase) String() string { return phaseNames[p] }

// Broker is one emulated broker as a step function: it changes only in Step and acts only
// through the effects that Step returns. It is not safe for concurrent use, except for
// Metadata.
type Broker struct {
	opts         Options
	logOpts      LogOptions // opts.Logs, or defaults if that is nil
	does         behaviour
	log          *logrus.Entry
	debugEnabled bool // debug logging is enabled
	repl         Replication
	board        *Board
	cache        *MetadataCache

	phase      phase
	run        run
	session    int // how many sessions have expired
	registrar  *registrar
	registered bool
	epoch      int64 // broker epoch: czxid of the last registration
	attempts   int   // failed registrations since the last success
	registerAt time.Time
	migration  MigrationChanged

	controllerEpoch int32 // the highest seen
	partitions      map[kafka.TopicPartition]*partition
	disk            map[kafka.TopicPartition]*stored // the logs: they outlive the process
	waiting         []Control                        // until registered, or while the broker hangs
	offline         int                              // partitions whose log directory failed

	announcer  *isrnotify.Propagator
	announcing bool
	checkAt    time.Time
	shrinkAt   time.Time
	alter      alterQueue
	writes     []ISRWrite // of this step
	deletions  deletions
	aliveSince map[kafka.BrokerID]time.Time
	faults     faults
	restart    *restart // the last restart by a fault, or nil
	standing   standing
	shutdown   shutdownState
	counters   Counters
	throttles  throttles
	out        []Effect

	now           time.Time // of this step
	configs       *topicConfigs
	topics        map[string]*topicState // hosted topics
	wantConfigs   []string               // to be read
	unconfigured  []Event                // wait for those reads
	early         []Event                // client requests that wait for the registration
	alarms        alarms
	suspects      []*partition // led partitions whose ISR may have to shrink
	woken         []*partition
	fetchers      map[fetcherID]*fetcher
	wokenFetchers []*fetcher
	isLocal       func(kafka.BrokerID) bool       // reports whether a broker runs in this process; may be nil
	openFetcher   map[kafka.BrokerID]*fetcher     // per local leader, the fetcher that takes the next partition
	shares        int                             // number of fetchers created for local leaders
	local         map[*FetchRequest]*delayedFetch // waiting fetches of followers in this process
	serving       map[*peerRequest]struct{}       // unanswered requests about transactions from this process
	groups        *groups.Coordinator             // nil: none
	transactions  *transactionManager             // nil: none
	dirty         []dirtyLog
	checkpointAt  time.Time // zero before the first LeaderAndIsr
	retainAt      time.Time
	cleanAt       time.Time
	memory        *commitlog.Memory // accounts for logs in memory; nil if they are on disk
	warnedDropped time.Time         // last warning that records were dropped
	warnedRefused time.Time         // last warning that records were refused
	warnedFinal   time.Time         // last error that a coordinator's records were refused for good
	perDir        []int             // logs
	repeats       humanize.Repeats  // of the messages logged for each partition in one step
	reported      bool              // repeats has something to flush
	checkpoints   *checkpointWriter
	staleStarts   bool // a checkpoint may have the start offset of a deleted log
	deadDirs      []bool
	unusable      []error // why directories could not be loaded
	fatal         error   // why the process ends with this step
	moves         *mover  // between log directories

	// A broker without records gives all its partitions the same log and topic.
	emptyLog   *commitlog.Log
	emptyTopic *topicState
}

// New returns a broker that is down, or an error if opts are invalid. board and logs may be nil.
func New(opts Options, board *Board, logs logrus.FieldLogger) (*Broker, error) {
	if err := opts.Validate(); err != nil {
		return nil, err
	}
	opts = opts.withDefaults()
	if logs == nil {
		quiet := logrus.New()
		quiet.SetLevel(logrus.PanicLevel)
		logs = quiet
	}
	b := &Broker{opts: opts, logOpts: opts.logOptions(), does: behaviourOf(opts), log: logs.WithField("broker_id", opts.ID), debugEnabled: debugEnabled(logs),
		board: board, cache: newMetadataCache(board), disk: map[kafka.TopicPartition]*stored{},
		checkpoints: &checkpointWriter{written: map[string]uint64{}}}
	b.configs = &topicConfigs{defaults: b.logOpts.Topic, noVerification: opts.Transactions.NoVerification}
	if len(b.logOpts.Dirs) == 0 {
		b.memory = commitlog.NewMemory(b.logOpts.MemoryBytes)
	}
	if !b.keepsRecords() {
		b.does.equalEndsStay, b.does.everyFetchRaises = false, false // all ends are equal, and no high watermark moves
		b.emptyLog, b.emptyTopic = commitlog.New(commitlog.Options{}), &topicState{config: b.configs.base()}
	}
	if err := b.newCoordinator(); err != nil {
		return nil, err
	}
	board.join(opts.ID)
	b.forget()
	return b, nil
}

// forget clears the state that a process loses when it ends (spec/broker.md §1.7). The logs stay.
func (b *Broker) forget() {
	for _, p := range b.partitions {
		p.gone = true
	}
	b.partitions = map[kafka.TopicPartition]*partition{}
	b.offline, b.fatal = 0, nil
	b.controllerEpoch, b.epoch, b.registered = 0, 0, false
	b.migration.Epoch = kafka.NoBrokerEpoch
	b.registrar = &registrar{opts: b.opts, does: b.does, board: b.board}
	b.attempts, b.registerAt = 0, time.Time{}
	b.waiting, b.writes = nil, nil
	b.deletions, b.staleStarts = deletions{}, false
	b.alter = alterQueue{}
	b.announcing = false
	b.aliveSince = map[kafka.BrokerID]time.Time{}
	b.shutdown = shutdownState{}
	b.faults.forget()
	b.throttles.forget()
	b.cache.clear()
	b.repl = b.newReplication()
	b.releaseLogs()
	b.topics = map[string]*topicState{}
	b.wantConfigs, b.unconfigured, b.early = nil, nil, nil
	b.alarms = alarms{}
	b.suspects, b.woken = nil, nil
	b.fetchers, b.wokenFetchers, b.openFetcher = map[fetcherID]*fetcher{}, nil, map[kafka.BrokerID]*fetcher{}
	b.local = map[*FetchRequest]*delayedFetch{}
	b.dirty, b.checkpointAt, b.retainAt, b.cleanAt = nil, time.Time{}, time.Time{}, time.Time{}
	_ = b.newCoordinator() // New has checked the options
	b.newTransactions()
	b.failPeerRequests()
}

// ID returns the broker's id.
func (b *Broker) ID() kafka.BrokerID { return b.opts.ID }

// Metadata returns the broker's metadata cache. Any goroutine may read it.
func (b *Broker) Metadata() *MetadataCache { return b.cache }

// Options returns the options with their defaults filled in.
func (b *Broker) Options() Options { return b.opts }

func (b *Broker) emit(e Effect) { b.out = append(b.out, e) }

// Step applies ev, which may be nil, runs the tasks that are due at now, and returns the
// effects to perform, in order.
func (b *Broker) Step(now time.Time, ev Event) []Effect {
	if ev == nil {
		return b.StepAll(now, nil)
	}
	return b.StepAll(now, []Event{ev})
}

// StepAll is Step for several events. Delayed requests are checked once, after the last event.
func (b *Broker) StepAll(now time.Time, evs []Event) []Effect {
	b.now = now
	for _, ev := range evs {
		ev.apply(b, now)
	}
	b.due(now)
	b.wakeAll(now)
	b.runTransactions(now)
	b.enforceMemoryLimit(now)
	b.wakeAll(now) // dropped records may have moved a last stable offset
	b.runFetchers(now)
	b.flushConfigs()
	b.exitIfFailed(now)
	b.flushReports()
	b.flushWrites()
	out := b.out
	b.out = nil
	return out
}

// due runs the timed tasks: fetches first, then the shrink check, then ISR notifications
// (spec/broker.md §0.4).
func (b *Broker) due(now time.Time) {
	if b.phase == down {
		return
	}
	if reached(b.registerAt, now) {
		b.registerAt = time.Time{}
		b.register()
	}
	if b.restart != nil {
		b.restart.due(now)
	}
	b.retryShutdown(now)
	if b.phase == down {
		return
	}
	for _, r := range b.repl.Due(now) {
		b.maybeExpand(now, r)
	}
	b.logsDue(now)
	if reached(b.shrinkAt, now) {
		b.shrinkAt = next(b.shrinkAt, b.does.shrinkPeriod(b.opts.ReplicaLagTimeMax), now)
		b.refreshViews(now)
		b.shrinkAll(now)
	}
	if b.does.profile != ProfileC && reached(b.checkAt, now) {
		b.checkAt = next(b.checkAt, b.announcer.CheckPeriod(), now)
		b.checkAnnouncements(now)
	}
	if reached(b.alter.lookupAt, now) {
		b.ask(now)
	}
	if reached(b.alter.retryAt, now) {
		b.alter.retryAt = time.Time{}
		b.propagate(now)
	}
}

func reached(at, now time.Time) bool { return !at.IsZero() && !at.After(now) }

// next returns the first run of a periodic task after now. Missed runs are skipped.
func next(at time.Time, period time.Duration, now time.Time) time.Time {
	at = at.Add(period)
	if !at.After(now) {
		at = at.Add(now.Sub(at)/period*period + period)
	}
	return at
}

// Deadline returns when Step must be called next if no event arrives, or false if there is
// no such time.
func (b *Broker) Deadline() (time.Time, bool) {
	if b.phase == down {
		return time.Time{}, false
	}
	var first time.Time
	sooner := func(at time.Time) {
		if !at.IsZero() && (first.IsZero() || at.Before(first)) {
			first = at
		}
	}
	sooner(b.shrinkAt)
	sooner(b.registerAt)
	sooner(b.alter.lookupAt)
	sooner(b.alter.retryAt)
	sooner(b.shutdown.retryAt)
	if b.restart != nil {
		sooner(b.restart.until)
	}
	if b.does.profile != ProfileC {
		sooner(b.checkAt)
	}
	if at, ok := b.repl.Next(); ok {
		sooner(at)
	}
	if at, ok := b.alarms.next(); ok {
		sooner(at)
	}
	if len(b.dirty)+len(b.logDirs()) > 0 {
		sooner(b.checkpointAt)
	}
	if b.groups != nil {
		if at, ok := b.groups.Deadline(); ok {
			sooner(at)
		}
	}
	sooner(b.transactions.deadline(b.now))
	sooner(b.retainAt)
	sooner(b.cleanAt)
	return first, !first.IsZero()
}

// wall returns the broker's wall clock, which dates fetches, records and notifications. As
// in Kafka, waits and periodic tasks use a monotonic clock, so the fault skew does not
// affect them.
func (b *Broker) wall(now time.Time) time.Time {
	return now.Add(b.faults.skew)
}

// logsDue expires delayed requests and runs checkpoints, retention and compaction.
func (b *Broker) logsDue(now time.Time) {
	for a := b.alarms.due(now); a != nil; a = b.alarms.due(now) {
		a.ring(b, now)
	}
	if b.groups != nil {
		if at, ok := b.groups.Deadline(); ok && !at.After(now) {
			b.groupAppends(now, b.groups.Tick(now))
		}
	}
	b.wakeAll(now) // appends and fetches come before the periodic tasks
	if len(b.dirty)+len(b.logDirs()) > 0 && reached(b.checkpointAt, now) {
		b.checkpoint(now)
	}
	if reached(b.retainAt, now) {
		b.retainAt = next(b.retainAt, b.logOpts.RetentionCheck, now)
		b.retain(now)
	}
	if reached(b.cleanAt, now) {
		rest := cleanerBackoff
		if b.clean(now) {
			rest = time.Second
		}
		b.cleanAt = now.Add(rest)
	}
}

// flushWrites sends the direct writes of one step together, except those of partitions deleted in it.
func (b *Broker) flushWrites() {
	b.writes = slices.DeleteFunc(b.writes, func(w ISRWrite) bool { return w.proposal.of.gone })
	if len(b.writes) > 0 {
		b.deletions.sent(b.writes)
		b.emit(WriteISRs{Rows: b.writes, run: b.run})
		b.writes = nil
	}
}

func (Start) apply(b *Broker, now time.Time) {
	if b.phase != down {
		return
	}
	b.run++
	b.phase = starting
	b.standing.set(Coming)
	b.announcer = isrnotify.NewPropagator(b.opts.Announcements, b.wall(now))
	b.checkAt, b.shrinkAt = now, now // both tasks run at once, then every period
	b.retainAt = now.Add(firstCleanup)
	if err := b.loadLogs(); err != nil {
		b.fail(err, now)
		return
	}
	if len(b.logDirs()) > 0 {
		b.checkpointAt = now.Add(b.logOpts.Checkpoint)
	}
	b.emit(SetListening{Open: !b.faults.refusing})
	b.register()
}

// register starts one registration attempt.
func (b *Broker) register() {
	b.emit(Register{First: b.phase == starting, run: b.run, session: b.session, with: b.registrar})
}

func (e registered) apply(b *Broker, now time.Time) {
	if e.run != b.run || b.phase == down || e.session != b.session {
		return // what an expired session registered is gone; the next one registers anew
	}
	if e.err == nil {
		b.epoch, b.registered, b.attempts = e.epoch, true, 0
		b.standing.set(Registered)
		b.log.WithField("broker_epoch", e.epoch).Info("registered")
		if b.phase == starting {
			b.phase = running
			b.serveWaiting(now)
			early := b.early
			b.early = nil
			for _, ev := range early {
				ev.apply(b, now)
			}
		}
		if b.restart != nil {
			b.restart.end(nil)
		}
		return
	}
	var taken *EndpointTakenError
	var conflict *ConflictError
	log := b.log.WithError(e.err)
	b.attempts++
	switch {
	case errors.Is(e.err, zkpaths.ErrSessionExpired):
		b.attempts-- // the next session tries again
	case errors.As(e.err, &taken):
		b.fail(e.err, now)
	case b.phase == starting && b.restart != nil && errors.As(e.err, &conflict):
		if b.restart.why == nil {
			log.Warn("registration failed; retrying until the old session has ended")
		}
		b.registerAt = now.Add(b.restart.again(now, e.err, b.opts.RegisterRetry))
	case b.attempts < b.opts.RegisterAttempts:
		log.Warn("registration failed; retrying")
		b.registerAt = now.Add(b.opts.RegisterRetry)
	case b.phase == starting:
		b.fail(e.err, now)
	case errors.As(e.err, &conflict):
		// spec/broker.md §1.4: the process goes on unregistered until its next session.
		log.Error("registration failed: staying unregistered until the next session")
	default:
		log.Error("registration failed; retrying")
		b.registerAt = now.Add(b.opts.RegisterRetry)
	}
}

// fail ends a broker that could not start, or is wired wrongly. One that a fault had restarted can be
// restarted again: only its process has ended.
func (b *Broker) fail(err error, now time.Time) {
	b.log.WithError(err).Error("cannot start")
	if b.restart != nil {
		b.restart.end(err)
		b.die(now)
		b.emit(CloseSession{})
		return
	}
	b.standing.why.Store(&err)
	b.die(now)
	b.emit(CloseSession{})
	b.emit(Exit{Err: err})
}

// die ends the process: its state is lost and its port closed.
func (b *Broker) die(now time.Time) {
	for _, f := range b.local {
		f.fail(ErrDown)
	}
	failRequests(slices.Concat(b.early, b.faults.held)...)
	for _, f := range b.fetchers {
		b.interrupt(f)
	}
	if b.restart != nil {
		b.restart.end(errKilledMeanwhile)
	}
	b.phase = down
	b.standing.set(Down)
	b.run++
	b.forget()
	b.emit(SetListening{})
}

func (SessionExpired) apply(b *Broker, _ time.Time) {
	// Nothing in memory changes (spec/broker.md §1.6).
	b.session++
	b.registered = false
	if b.phase != down {
		b.standing.set(Coming)
	}
	b.registerAt = time.Time{}
	b.log.Warn("ZooKeeper session expired")
}

func (SessionEstablished) apply(b *Broker, _ time.Time) {
	if b.phase == down {
		return
	}
	b.attempts, b.registerAt = 0, time.Time{}
	b.register()
}

func (e Control) apply(b *Broker, now time.Time) {
	switch {
	case b.phase == down:
		return
	case b.phase == starting || b.faults.hanging:
		b.waiting = append(b.waiting, e)
		return
	case b.cutFromController(controllerOf(e.Request)):
		b.faults.held = append(b.faults.held, e)
		return
	}
	response := b.handle(now, e.Request)
	b.dropStaleStarts(now)
	b.deletions.answer(e, response)
}

func (b *Broker) serveWaiting(now time.Time) {
	waiting := b.waiting
	b.waiting = nil
	for _, c := range waiting {
		c.apply(b, now)
	}
}

// handle answers one control request.
func (b *Broker) handle(now time.Time, r control.Request) control.Response {
	if resp, ok := b.faults.answer(r); ok {
		return resp
	}
	switch r := r.(type) {
	case *control.LeaderAndISRRequest:
		return b.leaderAndISR(now, r)
	case *control.UpdateMetadataRequest:
		return b.updateMetadata(now, r)
	case *control.StopReplicaRequest:
		return b.stopReplica(now, r)
	}
	return control.Response{Kind: r.Kind(), Error: kafka.InvalidRequest, Request: r}
}

// leaderAndISR validates all entries, then applies those for leaders, then those for
// followers (spec/broker.md §9.2).
func (b *Broker) leaderAndISR(now time.Time, r *control.LeaderAndISRRequest) control.Response {
	resp := control.Response{Kind: r.Kind(), Request: r}
	whole := func(code kafka.ErrorCode) control.Response {
		resp.Error, resp.Errors = code, rows(r, code)
		return resp
	}
	code, epoch := b.gate(r.Header)
	if code != kafka.NoError {
		return whole(code)
	}
	b.controllerEpoch = epoch
	if b.checkpointAt.IsZero() {
		b.checkpointAt = now
	}
	if code := wholeRequestError(r); code != kafka.NoError {
		return whole(code)
	}
	if r.KRaft && r.Full {
		if code := b.setStraysAside(r); code != kafka.NoError {
			return whole(code)
		}
	}
	resp.Errors = make(map[kafka.TopicPartition]kafka.ErrorCode, len(r.Partitions))
	var leaders, followers, identified []*control.PartitionState
	for _, s := range r.Partitions {
		p := b.host(s.TopicPartition)
		verdict, code := b.does.checkEntry(p, s, b.opts.ID, r.KRaft)
		resp.Errors[s.TopicPartition] = code
		switch verdict {
		case becomeLeader:
			p.noteSender(r.KRaft)
			leaders = append(leaders, s)
		case becomeFollower:
			p.noteSender(r.KRaft)
			followers = append(followers, s)
		case storeTopicID:
			if b.disk[s.TopicPartition] == nil {
				return whole(kafka.NotLeaderOrFollower) // spec/control-plane.md §1.7: leader epoch -1 on a new partition
			}
			identified = append(identified, s)
		}
	}
	for _, s := range identified {
		b.identify(b.partitions[s.TopicPartition], s.TopicID)
	}
	for _, s := range leaders {
		resp.Errors[s.TopicPartition] = b.becomeLeader(now, s)
	}
	for _, s := range followers {
		resp.Errors[s.TopicPartition] = b.becomeFollower(now, s)
	}
	return resp
}

// host returns the partition, creating it if it is not hosted yet.
func (b *Broker) host(tp kafka.TopicPartition) *partition {
	p := b.partitions[tp]
	if p == nil {
		p = newPartition(tp)
		if st := b.disk[tp]; st != nil {
			p.topicID = st.id
		}
		b.partitions[tp] = p
	}
	return p
}

func (b *Broker) identify(p *partition, id kafka.TopicID) {
	st := b.store(p.tp)
	if !id.IsZero() {
		p.topicID = id
	}
	if st.id != p.topicID && st.log != nil && len(b.logDirs()) > 0 {
		if err := b.saveTopicID(p, st, p.topicID); err != nil {
			b.storageFailed(b.now, p, err)
		}
	}
	st.id = p.topicID
	p.stored = st
}

// openLog opens or creates the partition's log. After a log directory has failed, only new
// partitions are created (spec/controller.md §6.8).
func (b *Broker) openLog(p *partition, s *control.PartitionState) kafka.ErrorCode {
	if b.disk[p.tp] == nil && !s.IsNew && (b.offline > 0 || slices.Contains(b.deadDirs, true)) {
		return kafka.KafkaStorageError
	}
	b.identify(p, s.TopicID)
	if err := b.openStored(p); err != nil {
		b.report(b.about(p.tp).WithError(err), logrus.ErrorLevel, "log cannot be opened")
		return kafka.KafkaStorageError
	}
	return kafka.NoError
}

func (b *Broker) becomeLeader(now time.Time, s *control.PartitionState) kafka.ErrorCode {
	p := b.partitions[s.TopicPartition]
	if code := b.openLog(p, s); code != kafka.NoError {
		return code
	}
	pending, sameEpoch := p.isr.pending, s.LeaderEpoch == p.leaderEpoch
	taken, newLeader := p.makeLeader(s, b.opts.ID, b.does.partitionEpochGuard)
	if !taken {
		return kafka.NoError
	}
	if b.does.forgetsUnsent {
		delete(b.alter.unsent, p.tp)
	}
	if sameEpoch && !newLeader {
		b.keepLeading(now, p, pending)
	} else {
		b.lead(now, p, newLeader)
	}
	if p.fromKRaft && !p.offline {
		b.confirmProposal(now, p, pending)
	}
	b.scriptLead(now, p, newLeader)
	b.logTransition(p)
	return kafka.NoError
}

// becomeFollower changes nothing but the log when the new leader is not alive
// in the metadata cache; the answer is NONE all the same (spec/broker.md §9.2, 6).
func (b *Broker) becomeFollower(now time.Time, s *control.PartitionState) kafka.ErrorCode {
	p := b.partitions[s.TopicPartition]
	if code := b.openLog(p, s); code != kafka.NoError {
		return code
	}
	if !b.cache.Alive(s.Leader) {
		b.report(b.about(p.tp).WithField("leader", s.Leader).
			WithField("leader_epoch", s.LeaderEpoch), logrus.ErrorLevel, "cannot follow a leader that is not alive in the metadata cache")
		return kafka.NoError
	}
	before := *p
	if !p.makeFollower(s, b.does.partitionEpochGuard) {
		return kafka.NoError
	}
	if b.does.forgetsUnsent {
		delete(b.alter.unsent, p.tp)
	}
	b.repl.Unlead(p.tp)
	p.fetching = b.phase == running // no new fetchers during controlled shutdown
	b.followLeader(now, p, &before)
	b.logTransition(p)
	return kafka.NoError
}

// debugEnabled reports whether l logs at debug level. It returns true for unknown logger types.
func debugEnabled(l logrus.FieldLogger) bool {
	switch l := l.(type) {
	case *logrus.Logger:
		return l.IsLevelEnabled(logrus.DebugLevel)
	case *logrus.Entry:
		return l.Logger.IsLevelEnabled(logrus.DebugLevel)
	}
	return true
}

func (b *Broker) logTransition(p *partition) {
	if !b.debugEnabled {
		return
	}
	b.about(p.tp).WithField("leader", p.leader).
		WithField("leader_epoch", p.leaderEpoch).WithField("isr", p.isr.isr).WithField("zk_version", p.partitionEpoch).
		WithField("controller_epoch", p.controllerEpoch).Debug("became " + p.role.String())
}

// updateMetadata implements spec/broker.md §9.3.
func (b *Broker) updateMetadata(now time.Time, r *control.UpdateMetadataRequest) control.Response {
	code, epoch := b.gate(r.Header)
	if code != kafka.NoError {
		return control.Response{Kind: r.Kind(), Error: code, Request: r}
	}
	b.controllerEpoch = epoch
	if r.KRaft && r.Metadata != nil && r.Full {
		b.dropUnlisted(now, r)
	}
	if b.groups != nil {
		b.forgetDeleted(now, r)
	}
	b.cache.update(r)
	b.endWaitsFor(now, r)
	if b.transactions != nil {
		b.transactions.LeadersChanged(now)
	}
	b.refreshViews(now)
	return control.Response{Kind: r.Kind(), Request: r}
}

// stopReplica implements spec/broker.md §9.4.
func (b *Broker) stopReplica(now time.Time, r *control.StopReplicaRequest) control.Response {
	resp := control.Response{Kind: r.Kind(), Request: r}
	code, epoch := b.gate(r.Header)
	if code != kafka.NoError {
		resp.Error = code
		return resp
	}
	b.controllerEpoch = epoch
	resp.Errors = make(map[kafka.TopicPartition]kafka.ErrorCode, len(r.Partitions))
	for _, s := range r.Partitions {
		p := b.partitions[s.TopicPartition]
		code := b.does.checkStop(p, s)
		resp.Errors[s.TopicPartition] = code
		if code == kafka.NoError {
			b.stop(p, s)
		}
	}
	return resp
}

// stop stops fetching. Only a deletion removes the partition: otherwise a leader stays
// leader (spec/broker.md §2.8).
func (b *Broker) stop(p *partition, s control.StopPartition) {
	if p != nil {
		p.fetching = false
		b.stopFollowing(p)
		b.wake(p, wakeFetches|wakeProduces|wakeDeletes)
	}
	if s.Delete {
		b.repl.Unlead(s.TopicPartition)
		b.deleteLog(s.TopicPartition, p)
		delete(b.alter.unsent, s.TopicPartition)
		delete(b.partitions, s.TopicPartition)
		delete(b.disk, s.TopicPartition)
	}
}
