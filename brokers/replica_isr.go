package brokers

import (
	"cmp"
	"slices"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Counters are the meters of spec/broker.md §11.3.
type Counters struct {
	ISRShrinks       int `json:"isr_shrinks"`
	ISRExpands       int `json:"isr_expands"`
	FailedISRUpdates int `json:"failed_isr_updates"`

	MessagesIn           int64 `json:"messages_in"`
	BytesIn              int64 `json:"bytes_in"`
	BytesOut             int64 `json:"bytes_out"` // to clients
	ReplicationBytesIn   int64 `json:"replication_bytes_in"`
	ProduceExpires       int   `json:"produce_expires"` // rows of acks=all that timed out
	FollowerFetchExpires int   `json:"follower_fetch_expires"`
	ConsumerFetchExpires int   `json:"consumer_fetch_expires"`
	FlappingHints        int   `json:"flapping_hints"`
	CommittedRecordsLost int64 `json:"committed_records_lost"` // cut off a follower's log below its high watermark
}

// shrinkAll is one run of Kafka's isr-expiration task (spec/broker.md §3).
func (b *Broker) shrinkAll(now time.Time) {
	var tps []kafka.TopicPartition
	b.eachSuspect(func(p *partition) {
		if len(b.outOfSync(now, p)) > 0 {
			tps = append(tps, p.tp)
		}
	})
	kafka.SortPartitions(tps)
	for _, tp := range tps {
		p := b.partitions[tp]
		gone := b.outOfSync(now, p)
		change := p.proposeShrink(gone)
		change.cause = b.shrinkCause(now, p, gone)
		b.submit(now, p, change)
	}
}

// suspect notes that a member of the ISR may be behind, so that the shrink check
// need not walk the partitions where all are in sync.
func (b *Broker) suspect(p *partition) {
	if !p.suspected && len(p.isr.isr) > 1 {
		p.suspected = true
		b.suspects = append(b.suspects, p)
	}
}

// eachSuspect visits the partitions whose ISR may have to shrink and drops the others from the list.
func (b *Broker) eachSuspect(visit func(*partition)) {
	kept := b.suspects[:0]
	for _, p := range b.suspects {
		if p.suspected = b.partitions[p.tp] == p && p.role == leader && !p.offline && b.mayShrink(p); p.suspected {
			kept = append(kept, p)
			visit(p)
		}
	}
	clear(b.suspects[len(kept):])
	b.suspects = kept
}

func (b *Broker) mayShrink(p *partition) bool {
	if !b.does.equalEndsStay {
		return len(p.isr.isr) > 1
	}
	for _, id := range p.isr.isr {
		if id == b.opts.ID {
			continue
		}
		if r := p.remote(id); r == nil || r.end != p.log.LogEndOffset() {
			return true
		}
	}
	return false
}

// outOfSync returns the followers to remove from the ISR, including those that are no longer
// replicas. It returns nil while a change is in flight.
func (b *Broker) outOfSync(now time.Time, p *partition) []kafka.BrokerID {
	if p.role != leader || p.offline || p.isr.pending != nil {
		return nil
	}
	var gone []kafka.BrokerID
	for _, id := range p.isr.isr {
		if id != b.opts.ID && (!slices.Contains(p.assignment.Replicas, id) || b.repl.OutOfSync(now, p.tp, id)) {
			gone = append(gone, id)
		}
	}
	return gone
}

// maybeExpand proposes to add a follower to the ISR after its fetch, if it qualifies
// (spec/broker.md §4.1).
func (b *Broker) maybeExpand(now time.Time, r kafka.PartitionReplica) {
	p := b.partitions[r.TopicPartition]
	if p == nil || p.role != leader || p.offline || !slices.Contains(p.assignment.Replicas, r.Broker) {
		return
	}
	if b.mayJoin(now, p, r.Broker) {
		change := p.proposeExpand(r.Broker)
		change.cause = b.expandCause(p, r.Broker)
		b.submit(now, p, change)
	}
	if !slices.Contains(p.isr.isr, r.Broker) {
		b.repl.Watch(now.Add(b.opts.ReplicaFetchWait), p.tp, r.Broker)
	}
}

func (b *Broker) mayJoin(now time.Time, p *partition, id kafka.BrokerID) bool {
	return p.isr.pending == nil && !slices.Contains(p.isr.isr, id) &&
		b.eligible(id) && b.repl.MayJoin(now, p.tp, id)
}

func (b *Broker) resultOf(change *proposal) kafka.LeaderAndISR {
	return kafka.LeaderAndISR{Leader: b.opts.ID, LeaderEpoch: change.leaderEpoch, ISR: change.isr, ZKVersion: change.partitionEpoch + 1}
}

// submit puts a change in flight (spec/broker.md §5).
func (b *Broker) submit(now time.Time, p *partition, change *proposal) {
	p.isr.pending, change.began = change, b.wall(now)
	b.about(p.tp).
		WithField("isr", change.isr).WithField("zk_version", change.partitionEpoch).Debug("ISR change proposed: " + change.kind.String())
	if b.observer != nil {
		b.observer.ISRProposed(p.tp, b.resultOf(change), ISRChange{At: b.wall(now).UnixMilli(), From: change.committed, To: change.isr, Cause: change.cause})
		b.awaitAnswer(now, change)
	}
	if b.writesISRs() {
		b.writes = append(b.writes, ISRWrite{Partition: p.tp, Leadership: p.leading(change.isr), proposal: change})
		return
	}
	if !b.alter.put(&alterItem{tp: p.tp, topicID: p.topicID, proposal: change}) {
		// An older proposal of this partition still waits for its answer (spec/broker.md §5.6).
		p.isr = isrState{isr: change.committed}
		b.counters.FailedISRUpdates++
		b.reportUnconfirmed(now, change, "it was not sent, because an older proposal still waits for its answer", false)
		return
	}
	b.propagate(now)
}

// commit applies a successful answer (spec/broker.md §5.5, 2 and 3). The
// caller has checked that the change is still the one in flight.
func (b *Broker) commit(now time.Time, p *partition, change *proposal, got kafka.LeaderAndISR) {
	log := b.about(p.tp)
	if got.LeaderEpoch != p.leaderEpoch || got.ZKVersion < p.partitionEpoch {
		b.counters.FailedISRUpdates++
		b.report(log.WithField("leader_epoch", got.LeaderEpoch).WithField("zk_version", got.ZKVersion), logrus.WarnLevel, "ISR change answered for other epochs: ignored")
		b.reportUnconfirmed(now, change, "the answer was for other epochs", b.writesISRs())
		return
	}
	b.mark(change.kind)
	b.report(log.WithField("from", change.committed).WithField("isr", got.ISR).WithField("leader_epoch", got.LeaderEpoch).
		WithField("zk_version", got.ZKVersion).WithField("cause", change.cause), logrus.InfoLevel, "ISR changed")
	p.isr = isrState{isr: slicesx.Distinct(got.ISR)}
	p.partitionEpoch = got.ZKVersion
	if b.observer != nil {
		b.observer.ISRConfirmed(p.tp, b.resultOf(change))
	}
	b.reportConfirmed(now, change, got.ISR)
	if b.opts.ISRChanged != nil {
		b.opts.ISRChanged(p.tp, ISRChange{At: b.wall(now).UnixMilli(), From: change.committed, To: got.ISR, Cause: change.cause})
	}
	b.committed(now, p, change)
	for _, id := range change.committed {
		if !slices.Contains(got.ISR, id) {
			b.repl.Watch(now, p.tp, id)
		}
	}
}

func (b *Broker) mark(kind proposalKind) {
	if kind == shrink {
		b.counters.ISRShrinks++
	} else {
		b.counters.ISRExpands++
	}
}

// apply settles direct writes (spec/broker.md §5.1 and §5.2).
func (e isrsWritten) apply(b *Broker, now time.Time) {
	if e.run != b.run {
		return
	}
	b.deletions.settled(e.rows)
	broken := false
	for _, row := range e.rows {
		failed := row.err != nil && row.proposal.kind == shrink
		if broken && failed && !b.does.errorIsRefusal {
			b.skip(now, row)
			continue
		}
		broken = broken || failed
		b.settle(now, row)
	}
}

// skip abandons a shrink that Kafka would not have attempted after an earlier error in the
// same round. The next check retries it (spec/broker.md §3.1, §5.2).
func (b *Broker) skip(now time.Time, row isrWritten) {
	b.reportUnconfirmed(now, row.proposal, row.refusal(), false)
	if p := b.partitions[row.Partition]; p != nil && p.isr.pending.equal(row.proposal) {
		p.isr = isrState{isr: row.proposal.committed}
	}
}

// refusal says why the znode was not written, or is "" if it was.
func (row isrWritten) refusal() string {
	switch {
	case row.ok:
		return ""
	case row.err != nil:
		return "the write to ZooKeeper failed: " + row.err.Error()
	}
	return "ZooKeeper refused the write, because the state znode has changed or is gone"
}

func (b *Broker) settle(now time.Time, row isrWritten) {
	if row.ok && b.does.announces {
		// Announced even if a LeaderAndIsr came meanwhile: the znode did change.
		b.noteISRChange(now, row.Partition)
	}
	p := b.partitions[row.Partition]
	if p == nil || !p.isr.pending.equal(row.proposal) {
		b.reportUnconfirmed(now, row.proposal, cmp.Or(row.refusal(), row.proposal.overtakenBy, overtakenByLeaderAndISR), row.ok)
		return
	}
	log := b.about(p.tp).
		WithField("zk_version", p.partitionEpoch)
	if row.ok {
		b.commit(now, p, p.isr.pending, kafka.LeaderAndISR{Leader: p.leader, LeaderEpoch: row.Leadership.LeaderEpoch,
			ISR: row.proposal.isr, ZKVersion: row.version})
		return
	}
	b.reportUnconfirmed(now, p.isr.pending, row.refusal(), false)
	if row.err == nil {
		b.report(log, logrus.InfoLevel, "ISR change refused: ZooKeeper has another version")
	} else {
		b.report(log.WithError(row.err), logrus.ErrorLevel, "ISR change could not be written")
	}
	if row.err == nil || b.does.errorIsRefusal { // otherwise Kafka does not count the attempt
		if b.does.failedMeter {
			b.counters.FailedISRUpdates++
		}
		if b.does.metersAttempts {
			b.mark(row.proposal.kind)
		}
	}
	if b.does.profile == ProfileA { // profile A has no pending state and retries
		p.isr = isrState{isr: row.proposal.committed}
		b.advanceWatermark(now, p) // the proposed follower no longer holds the high watermark back
	}
}
