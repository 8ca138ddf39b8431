package incidents

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// beat is how often a producer writes a record to each partition.
const beat = time.Second

// stream is the records of one producer for one partition.
type stream struct {
	kafka.TopicPartition
	acks acks
}

// traffic is two producers, with acks=all and with acks=1. Like real clients, they stay with a leader for as long as it
// takes their records, and then accept the leader with the highest epoch that a broker has named. If the script says
// so, they also refresh their metadata without a reason (refresh_test.go).
//
// Each producer has a goroutine for each broker, and another one asks that broker for metadata. So a broker that hangs
// delays only its own partitions.
type traffic struct {
	done  chan struct{}
	tasks sync.WaitGroup

	mu        sync.Mutex
	newest    map[kafka.TopicPartition]leadership
	streams   map[stream]*progress
	refresher *refresher // nil if the producers keep their metadata
}

type progress struct {
	leader   kafka.BrokerID
	doubtful bool      // the last write has failed
	last     time.Time // of an acknowledgement
	longest  time.Duration
}

// beginTraffic writes to the partitions that exist now, until the round ends. Topics whose names begin with "doomed"
// are left out.
func (p *play) beginTraffic([]string) {
	p.traffic.end()
	t := &traffic{done: make(chan struct{}), newest: map[kafka.TopicPartition]leadership{}, streams: map[stream]*progress{}}
	for _, tp := range slices.DeleteFunc(p.partitions(""), isDoomed) {
		for _, a := range allAcks {
			t.streams[stream{tp, a}] = &progress{leader: kafka.NoLeader, doubtful: true, last: time.Now()}
		}
	}
	if p.script.Refresh > 0 {
		t.beginRefreshing(p)
	}
	for _, id := range p.script.ids() {
		address := p.site.address(id)
		if t.refresher == nil {
			t.everyBeat(p.site.dial, 0, func(c *client) { t.refresh(c, address) })
		}
		for _, a := range allAcks {
			t.everyBeat(p.site.dial, beat/10, func(c *client) {
				if tps := t.ledBy(id, a); len(tps) > 0 {
					t.note(a, tps, p.ledger.send(c, address, a, tps, 1))
				}
			})
		}
	}
	p.traffic = t
	time.Sleep(beat + beat/2)
}

func (t *traffic) everyBeat(dial dialer, first time.Duration, work func(*client)) {
	t.tasks.Go(func() {
		c := newClient(dial)
		defer c.close()
		time.Sleep(first)
		ticker := time.NewTicker(beat)
		defer ticker.Stop()
		for {
			work(c)
			select {
			case <-t.done:
				return
			case <-ticker.C:
			}
		}
	})
}

// anyDoubt reports whether a stream needs a leader. It needs t.mu.
func (t *traffic) anyDoubt() bool {
	for _, s := range t.streams {
		if s.doubtful || s.leader == kafka.NoLeader {
			return true
		}
	}
	return false
}

func (t *traffic) refresh(c *client, address string) {
	t.mu.Lock()
	needed := t.anyDoubt()
	t.mu.Unlock()
	if !needed {
		return
	}
	v := c.metadata(address)
	t.mu.Lock()
	defer t.mu.Unlock()
	for tp, named := range v.leaders {
		if known, ok := t.newest[tp]; named.leader != kafka.NoLeader && (!ok || named.epoch >= known.epoch) {
			t.newest[tp] = named
		}
	}
	for key, s := range t.streams {
		if known, ok := t.newest[key.TopicPartition]; ok && s.doubtful {
			s.leader = known.leader
		}
	}
}

func (t *traffic) ledBy(id kafka.BrokerID, a acks) (tps []kafka.TopicPartition) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for key, s := range t.streams {
		if key.acks == a && s.leader == id {
			tps = append(tps, key.TopicPartition)
		}
	}
	return tps
}

func (t *traffic) note(a acks, sent, taken []kafka.TopicPartition) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, tp := range sent {
		s := t.streams[stream{tp, a}]
		s.doubtful = !slices.Contains(taken, tp)
		if !s.doubtful {
			s.longest, s.last = max(s.longest, time.Since(s.last)), time.Now()
		}
	}
}

// flowsSince reports whether every stream has had a record acknowledged after a moment. t may be nil.
func (t *traffic) flowsSince(moment time.Time) bool {
	if t == nil {
		return true
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	return !slices.ContainsFunc(slices.Collect(maps.Values(t.streams)), func(s *progress) bool { return s.last.Before(moment) })
}

// end stops the producers, and returns the longest pause of each stream. t may be nil, or have ended.
func (t *traffic) end() map[stream]time.Duration {
	if t == nil || t.done == nil {
		return nil
	}
	ended := time.Now()
	close(t.done)
	t.tasks.Wait()
	t.done = nil
	pauses := map[stream]time.Duration{}
	for key, s := range t.streams {
		pauses[key] = max(s.longest, ended.Sub(s.last))
	}
	return pauses
}
