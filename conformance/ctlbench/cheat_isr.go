package main

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// cheat_isr.go: AlterPartition in the floor (W6, W7b).

// isrWindow is how many rounds of ISR changes may be unanswered. Requests that wait for it share their multis.
const isrWindow = 2

// isrChange is one AlterPartition request.
type isrChange struct {
	ops     Multi
	entries []ent
	written chan struct{}
}

// alter fills in the response and queues the writes. The channel is closed when they are done.
func (b *boss) alter(q *kmsg.AlterPartitionRequest, resp *kmsg.AlterPartitionResponse) chan struct{} {
	b.mu.Lock()
	epoch := b.epoch
	b.mu.Unlock()
	c := &isrChange{written: make(chan struct{})}
	for _, t := range q.Topics {
		wt := b.byID[t.TopicID]
		x := kmsg.NewAlterPartitionResponseTopic()
		x.TopidID = t.TopicID
		for _, p := range t.Partitions {
			isr := make([]int32, len(p.NewEpochISR))
			for i, r := range p.NewEpochISR {
				isr[i] = r.BrokerID
			}
			dense := wt.First + int(p.Partition)
			c.ops.Set(b.w.path(dense), stateJSON(epoch, q.BrokerID, p.LeaderEpoch, isr), p.PartitionEpoch)
			y := kmsg.NewAlterPartitionResponseTopicPartition()
			y.Partition, y.LeaderID, y.LeaderEpoch, y.ISR, y.PartitionEpoch = p.Partition, q.BrokerID, p.LeaderEpoch, isr, p.PartitionEpoch+1
			x.Partitions = append(x.Partitions, y)
			e := b.full(dense, q.BrokerID, p.LeaderEpoch, isr)
			e.ver, e.ctlEpoch = p.PartitionEpoch+1, epoch
			c.entries = append(c.entries, e)
		}
		resp.Topics = append(resp.Topics, x)
	}
	b.isrs <- c
	return c.written
}

// commitISRs writes all waiting changes together.
func (b *boss) commitISRs() {
	window := make(chan struct{}, isrWindow)
	for first := range b.isrs {
		window <- struct{}{}
		batch := []*isrChange{first}
		for len(b.isrs) > 0 {
			batch = append(batch, <-b.isrs)
		}
		b.mu.Lock()
		all, end := b.writes(), (*plan)(nil)
		for _, c := range batch {
			m := all.next()
			m.b.b, m.n = append(m.b.b, c.ops.b.b...), m.n+c.ops.n
			b.moving -= c.ops.n
		}
		r := all.round()
		if b.finish != nil && b.moving == 0 { // these reads see the writes before them
			end, r = b.finish, append(r, b.checksOf(b.finish)...)
		}
		b.mu.Unlock()
		wait := b.send(r)
		go func() {
			exitOn(wait())
			<-window
			b.committed(batch, end)
		}()
	}
}

// committed has the changes answered. end is nil unless they complete the last reassignment.
func (b *boss) committed(batch []*isrChange, end *plan) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, c := range batch {
		close(c.written)
		if b.finish == nil {
			b.changed = append(b.changed, c.entries...)
		}
	}
	if end != nil {
		exitOn(b.run(end.writes))
		b.tell(end)
	}
}

// tellChanged sends gathered ISR changes to all sinks, at most every 5 ms.
func (b *boss) tellChanged() {
	for range time.Tick(5 * time.Millisecond) {
		b.mu.Lock()
		es, epoch := b.changed, b.epoch
		b.changed = nil
		b.mu.Unlock()
		if len(es) > 0 {
			slices.SortFunc(es, func(x, y ent) int { return x.t.First + int(x.idx) - y.t.First - int(y.idx) })
			p := b.newPlan()
			b.um(p, epoch, es, 0)
			b.tell(p)
		}
	}
}
