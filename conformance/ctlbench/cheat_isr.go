package main

import (
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// cheat_isr.go: AlterPartition in the floor (W6, W7b).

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

// commitISRs writes all waiting changes together. Several batches in flight were no faster.
func (b *boss) commitISRs() {
	for first := range b.isrs {
		b.mu.Lock()
		moving := b.moving
		b.mu.Unlock()
		// In a reassignment all leaders are about to ask, so one round trip serves them all.
		batch := []*isrChange{first}
		for n := first.ops.n; n < moving || len(b.isrs) > 0; {
			c := <-b.isrs
			batch, n = append(batch, c), n+c.ops.n
		}
		exitOn(b.commit(batch))
	}
}

// commit writes the changes and has them answered. If partitions are moving, that completes their moves.
func (b *boss) commit(batch []*isrChange) error {
	b.mu.Lock()
	all, end := b.writes(), b.finish
	b.moving, b.finish = 0, nil
	b.mu.Unlock()
	for _, c := range batch {
		m := all.next()
		m.b.b, m.n = append(m.b.b, c.ops.b.b...), m.n+c.ops.n
	}
	r := all.round()
	if end != nil { // these reads see the writes before them
		r = append(r, b.checksOf(end)...)
	}
	if err := b.run(r); err != nil {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, c := range batch {
		close(c.written)
		b.changed = append(b.changed, c.entries...)
	}
	if end == nil {
		return nil
	}
	end.checks = nil // made above
	return b.do(end)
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
