package brokers

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// never is the initial value of a follower's times (spec/broker.md §2.3). It is compared
// like any other time, so a test clock must not start near 0 (§0.4).
const never int64 = 0

// remote is what a leader knows of one follower (spec/broker.md §2.3). Times are
// milliseconds of the leader's clock.
type remote struct {
	id             kafka.BrokerID
	logStart       int64
	end            int64 // the offset that its last fetch asked for
	fetchLeaderEnd int64 // our log's end at that fetch
	fetchTime      int64
	caughtUp       int64
	fetchingSince  int64 // its first fetch after a gap longer than replica.lag.time.max.ms
	brokerEpoch    int64
	sentWatermark  int64         // high watermark of the last answer (2.4 and 2.5)
	waits          *delayedFetch // its fetch that waits here, if any
	row            int           // of waits
}

func newRemote(id kafka.BrokerID) remote {
	return remote{id: id, logStart: -1, end: -1, brokerEpoch: kafka.NoBrokerEpoch, sentWatermark: -1}
}

// caughtUpAt is the caught-up test of spec/broker.md §2.3.
func (r *remote) caughtUpAt(now, leaderEnd int64, lag time.Duration) bool {
	return r.end == leaderEnd || now-r.caughtUp <= lag.Milliseconds()
}

// fetched records a fetch from offset (spec/broker.md §2.4). leaderEnd is the leader's end
// offset before the read.
func (r *remote) fetched(d behaviour, offset, logStart, leaderEnd, now, brokerEpoch int64) {
	switch {
	case d.messageLag: // 0.8: the time of the last fetch
		r.caughtUp = max(r.caughtUp, now)
	case offset >= leaderEnd:
		r.caughtUp = max(r.caughtUp, now)
	case d.previousFetch && offset >= r.fetchLeaderEnd:
		r.caughtUp = max(r.caughtUp, r.fetchTime)
	}
	r.logStart, r.end, r.fetchTime, r.brokerEpoch = logStart, offset, now, brokerEpoch
	if d.keepsLeaderEnd {
		leaderEnd = max(leaderEnd, r.fetchLeaderEnd)
	}
	r.fetchLeaderEnd = leaderEnd
}

// failed resets the state after a refused fetch, as releases up to 2.3 do.
func (r *remote) failed() { r.end, r.fetchLeaderEnd, r.fetchTime = -1, -1, -1 }

// renew updates the state as if a prolonged fetch had been repeated every MaxWait, at the
// end of the log.
func (r *remote) renew(b *Broker) {
	f := r.waits
	if f == nil || !f.prolonged {
		return
	}
	if at := b.wall(f.lastTurn(b.now)).UnixMilli(); at > r.fetchTime {
		r.fetchTime = at
		if r.caughtUp != never { // otherwise a new leader epoch has reset it, and the fetch is from before
			r.caughtUp = max(r.caughtUp, at)
		}
		r.fetchLeaderEnd = max(r.fetchLeaderEnd, r.end)
	}
}

// remote returns the state of a follower, or nil.
func (p *partition) remote(id kafka.BrokerID) *remote {
	for i := range p.remotes {
		if p.remotes[i].id == id {
			return &p.remotes[i]
		}
	}
	return nil
}

// reassign matches the followers to the assignment, keeping the state of those that stay.
func (p *partition) reassign(self kafka.BrokerID, d behaviour, now time.Time) {
	remotes := make([]remote, 0, len(p.assignment.Replicas)-1)
	for _, id := range slicesx.Distinct(p.assignment.Replicas) {
		if id == self {
			continue
		}
		if r := p.remote(id); r != nil {
			remotes = append(remotes, *r)
			continue
		}
		r := newRemote(id)
		if !d.previousFetch { // spec/broker.md §2.4: the replica object's creation
			r.caughtUp = now.UnixMilli()
		}
		remotes = append(remotes, r)
	}
	p.remotes = remotes
}

// reset resets the followers' states for a new leader epoch (spec/broker.md §2.6).
func (p *partition) reset(d behaviour, now time.Time, newLeader bool) {
	ms := now.UnixMilli()
	for i := range p.remotes {
		r := &p.remotes[i]
		in := slices.Contains(p.isr.isr, r.id)
		switch {
		case !d.previousFetch: // up to 0.10.1
			if newLeader {
				r.end = -1
			}
			continue
		case newLeader:
			r.logStart, r.end, r.fetchLeaderEnd, r.fetchTime, r.brokerEpoch = -1, -1, -1, never, kafka.NoBrokerEpoch
		default:
			r.fetchLeaderEnd, r.fetchTime = p.epochStart, never
			if in || !d.keepsLeaderEnd {
				r.fetchTime = ms
			}
		}
		r.caughtUp = never
		if in {
			r.caughtUp = ms
		}
	}
}

// eligible reports whether the broker may join an ISR (spec/broker.md §4.1, 4).
func (b *Broker) eligible(id kafka.BrokerID) bool {
	return !b.does.joinersMustLive || b.cache.Alive(id)
}

// byFetches is the default Replication. It reads the followers' fetch state from the
// partition and so needs no notifications.
type byFetches struct{ b *Broker }

func (byFetches) Lead(time.Time, Leading)                                   {}
func (byFetches) Unlead(kafka.TopicPartition)                               {}
func (byFetches) Watch(time.Time, kafka.TopicPartition, kafka.BrokerID)     {}
func (byFetches) Due(time.Time) []kafka.PartitionReplica                    { return nil }
func (byFetches) Next() (time.Time, bool)                                   { return time.Time{}, false }
func (byFetches) Changed(time.Time, kafka.BrokerID, []kafka.TopicPartition) {}

// MayJoin implements spec/broker.md §4.1, 5 and 6.
func (l byFetches) MayJoin(_ time.Time, tp kafka.TopicPartition, id kafka.BrokerID) bool {
	p := l.b.partitions[tp]
	r := p.remote(id)
	return r != nil && !l.b.catchingUp(r) && r.end >= p.log.HighWatermark() && (!l.b.does.joinsAtEpochStart || r.end >= p.epochStart)
}

// OutOfSync implements spec/broker.md §3.2.
func (l byFetches) OutOfSync(now time.Time, tp kafka.TopicPartition, id kafka.BrokerID) bool {
	p := l.b.partitions[tp]
	r := p.remote(id)
	if r == nil {
		return true
	}
	r.renew(l.b)
	now = l.b.wall(now)
	end := p.log.LogEndOffset()
	if l.b.does.equalEndsStay && r.end == end || !l.b.keepsRecords() && r.waits != nil {
		return false
	}
	if l.b.does.messageLag && r.end >= 0 && end-r.end > maxLagMessages {
		return true
	}
	return now.UnixMilli()-r.caughtUp > l.b.lagTime(p).Milliseconds()
}

// maxLagMessages is replica.lag.max.messages of 0.8.
const maxLagMessages = 4000

// shrinkCause returns the cause of a shrink in words.
func (b *Broker) shrinkCause(now time.Time, p *partition, gone []kafka.BrokerID) string {
	if !b.keepsRecords() {
		return "behind for longer than replica.lag.time.max.ms"
	}
	var out []string
	for _, id := range gone {
		r := p.remote(id)
		switch {
		case r == nil:
			out = append(out, fmt.Sprintf("broker %d is no longer a replica", id))
		case r.caughtUp == never:
			out = append(out, fmt.Sprintf("broker %d never caught up, LEO %d of %d", id, r.end, p.log.LogEndOffset()))
		default:
			age := time.Duration(b.wall(now).UnixMilli()-r.caughtUp) * time.Millisecond
			out = append(out, fmt.Sprintf("broker %d last caught up %.1f s ago, LEO %d of %d", id, age.Seconds(), r.end, p.log.LogEndOffset()))
		}
	}
	return strings.Join(out, "; ")
}

// expandCause returns the cause of an expansion in words.
func (b *Broker) expandCause(p *partition, id kafka.BrokerID) string {
	if !b.keepsRecords() || p.log.LogEndOffset() == 0 {
		return fmt.Sprintf("broker %d caught up", id)
	}
	r := p.remote(id)
	return fmt.Sprintf("broker %d reached LEO %d of %d, high watermark %d", id, r.end, p.log.LogEndOffset(), p.log.HighWatermark())
}
