package brokers

import (
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/rules/isrreport"
	"github.com/zkcontroller/zkcontroller/isrnotify"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// noteISRChange keeps a partition whose state znode was written for the next announcement.
func (b *Broker) noteISRChange(now time.Time, tp kafka.TopicPartition) {
	b.announcer.Record(tp, b.wall(now))
	if b.batchTracer != nil {
		b.batchTracer.Changed(now)
	}
}

// checkAnnouncements is one run of Kafka's isr-change-propagation task (spec/broker.md §6.3).
func (b *Broker) checkAnnouncements(now time.Time) {
	if b.announcing != "" {
		return // the previous write is in flight
	}
	if b.batchTracer != nil {
		b.batchTracer.Checked(now)
	}
	if batches, ok := b.announcer.Check(b.wall(now)); ok {
		b.announcing = b.announcer.ReleasedBy()
		b.emit(Announce{Batches: batches, clocks: b.batchClocks(), run: b.run})
	}
}

func (e announced) apply(b *Broker, now time.Time) {
	if e.run != b.run {
		return
	}
	by, changes := b.announcing, 0
	b.announcing = ""
	for _, batch := range e.sent {
		b.announcer.Sent(batch, b.wall(now))
		changes += len(batch)
	}
	if changes > 0 {
		b.reportAnnouncement(now, changes, by, e.batch())
	}
	if e.err != nil {
		b.announcer.Failed()
		b.log.WithError(e.err).Error("ISR changes could not be announced; retrying at the next check")
	}
}

// batch copies the first partitions, so that a report does not keep all of them in memory.
func (e announced) batch() isrreport.Batch {
	var first []kafka.TopicPartition
	for _, sent := range e.sent {
		first = append(first, sent[:min(len(sent), isrreport.ListedInBatch-len(first))]...)
	}
	return isrreport.Batch{Znodes: e.znodes, Partitions: first, Clocks: e.clocks}
}

// reportAnnouncement counts a partition as one change, however often its ISR was written, as the znode does.
func (b *Broker) reportAnnouncement(now time.Time, changes int, by isrnotify.Rule, batch isrreport.Batch) {
	b.log.WithFields(logrus.Fields{"changes": changes, "released_by": string(by)}).Info("announced ISR changes")
	if b.observer != nil {
		b.observer.ISRChangesAnnounced(changes, by, batch)
	}
	if b.batchTracer != nil {
		b.batchTracer.Announced(now, changes, by)
	}
}

// batchTracer follows the batching of a broker, whose loop calls it.
type batchTracer interface {
	Changed(at time.Time)
	Checked(at time.Time)
	Announced(at time.Time, changes int, by isrnotify.Rule)
}

// TraceBatching makes the broker batch by other times and report to tracer, until EndBatchingTrace or
// the end of its process. The dashboard's stories use it, so that their readers need not wait a minute.
func (p privateNode) TraceBatching(times isrnotify.Options, tracer batchTracer) {
	p.node.Post(retimeBatching{times, tracer})
}

// EndBatchingTrace restores the configured times.
func (p privateNode) EndBatchingTrace() {
	p.node.Post(retimeBatching{times: p.node.Options().Announcements})
}

// retimeBatching starts the linger and the maximum delay anew. The changes that wait are kept.
type retimeBatching struct {
	times  isrnotify.Options
	tracer batchTracer
}

func (e retimeBatching) apply(b *Broker, now time.Time) {
	if b.phase == down || e.tracer == nil && b.batchTracer == nil {
		return
	}
	waiting := b.announcer.Pending()
	b.announcer, b.batchTracer, b.checkAt = isrnotify.NewPropagator(e.times, b.wall(now)), e.tracer, now
	for _, tp := range waiting {
		b.noteISRChange(now, tp)
	}
}
