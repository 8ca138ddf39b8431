package brokers

import (
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Without Options.Logs, a broker has no offsets to compare. This file has the rules that take their place.

// keepsRecords reports whether the broker accepts records. If not, its logs stay
// empty, and only the times of its followers' fetches decide about the ISR.
func (e *env) keepsRecords() bool { return e.opts.Logs != nil }

// logOptions returns o.Logs, or the settings of a broker without records.
func (o Options) logOptions() LogOptions {
	if o.Logs != nil {
		return *o.Logs
	}
	// A longer backoff could exceed the lag time and cost the follower its place in the ISR.
	return LogOptions{FetchBackoff: o.ReplicaFetchWait}.withDefaults()
}

// withoutRecords implements isr.Override. It judges followers by Options.Replication, or by whether they fetch.
type withoutRecords struct{ p *partition }

func (w withoutRecords) InSync(id kafka.BrokerID) (in, decided bool) {
	p := w.p
	if p.shared.script.decides() {
		return p.shared.script.MayJoin(p.shared.now, p.tp, id), true
	}
	return false, p.catchingUp(p.remote(id)) // otherwise the rules decide
}

func (w withoutRecords) OutOfSync(id kafka.BrokerID) (out, decided bool) {
	p := w.p
	if p.shared.script.decides() {
		return p.shared.script.OutOfSync(p.shared.now, p.tp, id), true
	}
	r := p.remote(id)
	r.countProlongedFetch(p.shared.env)
	return false, r.waits != nil // a follower stays for as long as its fetch waits here
}

// catchingUp reports whether a follower has fetched for less than Options.CatchUp.
func (p *partition) catchingUp(r *remote) bool {
	return !p.shared.keepsRecords() && p.shared.opts.CatchUp > 0 && r.State().LastFetchTimeMs-r.fetchingSince < p.shared.opts.CatchUp.Milliseconds()
}

// adaptSlow adapts the fault slow to a broker without records, where no follower can fall behind.
// A delay above replica.lag.time.max.ms keeps the follower out of the ISR, and a shorter one leaves it in.
func (b *Broker) adaptSlow(c *condition) {
	if lag := b.opts.ReplicaLagTimeMax; !b.keepsRecords() {
		c.paused, c.behind = c.behind > lag, min(c.behind, lag-b.opts.ReplicaFetchWait)
	}
}

// delayFirstFetch makes a slow follower without records start, and so join the ISR, late.
func (m *fetcherManager) delayFirstFetch(p *partition, start time.Time) {
	if !m.keepsRecords() {
		p.follow.retryAt = start.Add(m.faults.condition(p.tp).behind)
	}
}

// cannotFollow reports whether the leader has records that this broker cannot keep.
// If so, it stops fetching the partition, and the leader removes it from the ISR.
func (m *fetcherManager) cannotFollow(p *partition, res *FetchResult) bool {
	leaderHasRecords := len(res.Records) > 0 || res.Error == kafka.OffsetOutOfRange
	if m.keepsRecords() || !leaderHasRecords {
		return false
	}
	m.report(m.about(p.tp), logrus.WarnLevel, "the leader has records and this broker keeps none: it stops following; start it with --records")
	p.follow.failed = true
	return true
}

// cannotLead reports whether this broker must turn away a follower that has
// records: given the end of an empty log, the follower would delete them.
func (m *replicaManager) cannotLead(replica kafka.BrokerID) bool {
	return !m.keepsRecords() && replica != Consumer // old requests do not name the follower
}
