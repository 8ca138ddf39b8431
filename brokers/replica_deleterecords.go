package brokers

import (
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// DeleteRecords is the event for Node.DeleteRecords. Partitions not done within Timeout get
// REQUEST_TIMED_OUT.
type DeleteRecords struct {
	Offsets map[kafka.TopicPartition]int64
	Timeout time.Duration
	Reply   func(map[kafka.TopicPartition]LowWatermark)
}

// delayedDelete is a DeleteRecords request that waits for followers.
type delayedDelete struct {
	alarm
	results map[kafka.TopicPartition]LowWatermark
	wanted  map[kafka.TopicPartition]int64 // of those that wait
	reply   func(map[kafka.TopicPartition]LowWatermark)
}

func (m *replicaManager) deleteRecords(e DeleteRecords) {
	d := &delayedDelete{results: map[kafka.TopicPartition]LowWatermark{}, wanted: map[kafka.TopicPartition]int64{}, reply: e.Reply}
	for tp, offset := range e.Offsets {
		start, code := m.deleteTo(tp, offset)
		d.results[tp] = LowWatermark{Error: code, Offset: -1}
		if code == kafka.NoError {
			d.wanted[tp] = start
			d.results[tp] = LowWatermark{Error: kafka.RequestTimedOut, Offset: -1}
			p := m.partitions[tp]
			p.delayed.deletes = append(p.delayed.deletes, d)
			p.wake(wakeDeletes)
		}
	}
	if len(d.wanted) == 0 {
		e.Reply(d.results)
		return
	}
	m.alarms.set(d, m.now.Add(e.Timeout))
}

func (m *replicaManager) deleteTo(tp kafka.TopicPartition, offset int64) (start int64, code kafka.ErrorCode) {
	p, code := m.led(tp)
	if code != kafka.NoError {
		return 0, code
	}
	if !p.topic.config.Delete {
		return 0, kafka.PolicyViolation
	}
	if offset == -1 {
		offset = p.log.HighWatermark()
	}
	if offset < 0 || offset > p.log.HighWatermark() {
		return 0, kafka.OffsetOutOfRange
	}
	if err := p.log.RaiseStart(offset); err != nil {
		return 0, m.logs.errorCode(p.stored, err)
	}
	m.logs.markDirty(p.stored)
	p.enterDeletion()
	p.logStartMoved()
	return offset, kafka.NoError
}

// lowWatermark is the smallest start of the log among its live replicas.
func (p *partition) lowWatermark() int64 {
	low := p.log.LogStartOffset()
	for _, r := range p.remotes {
		if p.shared.cache.Alive(r.ID()) {
			low = min(low, r.State().LogStartOffset)
		}
	}
	return low
}

// completeDeletes answers the DeleteRecords requests waiting for p that are done or have failed.
func (m *replicaManager) completeDeletes(p *partition) {
	kept := p.delayed.deletes[:0]
	for _, d := range p.delayed.deletes {
		wanted, waits := d.wanted[p.tp]
		if !waits {
			continue // answered
		}
		q, code := m.led(p.tp)
		switch {
		case code != kafka.NoError || q != p:
			d.results[p.tp] = LowWatermark{Error: max(code, kafka.NotLeaderOrFollower), Offset: -1}
		case p.lowWatermark() < wanted:
			kept = append(kept, d)
			continue
		default:
			d.results[p.tp] = LowWatermark{Offset: p.lowWatermark()}
		}
		delete(d.wanted, p.tp)
		if len(d.wanted) == 0 {
			m.alarms.stop(d)
			d.reply(d.results)
		}
	}
	clear(p.delayed.deletes[len(kept):])
	p.delayed.deletes = kept
	if len(kept) == 0 {
		p.delayed.deletes = nil
	}
}

func (d *delayedDelete) ring(*Broker) {
	clear(d.wanted)
	d.reply(d.results)
}
