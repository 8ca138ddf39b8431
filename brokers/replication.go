package brokers

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Replication knows how far followers are; the broker asks it whether one may
// join an ISR, or has fallen out of it. It is the seam behind which logs,
// fetches and high watermarks live: paced, below, has none of them and goes by
// time alone.
type Replication interface {
	// Lead says that we lead a partition from now on, in a new leader epoch.
	Lead(now time.Time, l Leading)
	// Unlead says that we no longer do.
	Unlead(tp kafka.TopicPartition)
	// Watch asks for fetches of a follower, from a time on: see Due.
	Watch(from time.Time, tp kafka.TopicPartition, follower kafka.BrokerID)
	// Due gives the fetches of watched followers up to now, each the occasion to
	// join; who is still wanted afterwards is watched anew.
	Due(now time.Time) []kafka.PartitionReplica
	// Next is when Due has something at the earliest; false is never, as things are.
	Next() (time.Time, bool)
	// MayJoin: the follower has reached high watermark and epoch start (spec/broker.md §4.1, 5 and 6).
	MayJoin(now time.Time, tp kafka.TopicPartition, follower kafka.BrokerID) bool
	// OutOfSync: the follower is behind and was last caught up more than the lag ago (spec/broker.md §3.2).
	OutOfSync(now time.Time, tp kafka.TopicPartition, follower kafka.BrokerID) bool
	// Changed says that FollowerView may differ for a follower, in the given
	// partitions or, with none, in all.
	Changed(now time.Time, follower kafka.BrokerID, tps []kafka.TopicPartition)
}

// Leading is what Replication.Lead is told.
type Leading struct {
	Partition   kafka.TopicPartition
	LeaderEpoch int32
	ISR         []kafka.BrokerID
	Followers   []kafka.BrokerID // the assignment without the leader
	NewLeader   bool             // false: re-elected, so what is known of followers stays
}

// View gives what the leader of a partition, in a leader epoch, sees of a follower.
type View func(tp kafka.TopicPartition, leaderEpoch int32, follower kafka.BrokerID) FollowerView

// FollowerView is what a leader sees of a follower: whether it fetches, since
// when that is so, and how far behind it stays on purpose.
type FollowerView struct {
	Fetching bool
	Since    time.Time // zero: as long as anybody knows
	Behind   time.Duration
}

// scripted reports whether Options.Replication decides about the ISR.
func (b *Broker) scripted() bool { return b.opts.Replication != nil && !b.keepsRecords() }

func (b *Broker) newReplication() Replication {
	if b.scripted() {
		return b.opts.Replication(b.view)
	}
	return logged{b}
}

// scriptLead passes a new leadership on to Options.Replication.
func (b *Broker) scriptLead(now time.Time, p *partition, newLeader bool) {
	if !b.scripted() {
		return
	}
	followers := kafka.Without(p.assignment.Replicas, []kafka.BrokerID{b.opts.ID})
	b.repl.Lead(now, Leading{Partition: p.tp, LeaderEpoch: p.leaderEpoch, ISR: p.isr.isr, NewLeader: newLeader, Followers: followers})
	for _, id := range kafka.Without(followers, p.isr.isr) {
		b.repl.Watch(now, p.tp, id)
	}
}

// refreshViews notifies Options.Replication that any follower may have changed. It
// runs after UpdateMetadata and before each shrink check.
func (b *Broker) refreshViews(now time.Time) {
	if !b.scripted() {
		return
	}
	for _, peer := range b.cache.Brokers() {
		b.aliveSince[peer.ID] = cmp.Or(b.aliveSince[peer.ID], now)
	}
	for _, id := range slices.Sorted(maps.Keys(b.aliveSince)) {
		if !b.cache.Alive(id) {
			delete(b.aliveSince, id)
		}
		b.repl.Changed(now, id, nil)
	}
}

// view implements View. A follower that has never fetched the partition counts as
// fetching while it is alive.
func (b *Broker) view(tp kafka.TopicPartition, _ int32, follower kafka.BrokerID) FollowerView {
	c := b.faults.followers[follower]
	if c.paused {
		return FollowerView{Since: c.since}
	}
	since, fetching := b.aliveSince[follower]
	if p := b.partitions[tp]; p != nil {
		if r := p.remote(follower); r != nil && r.fetchingSince != never {
			if last := time.UnixMilli(r.fetchTime); r.waits == nil && b.wall(b.now).Sub(last) > 2*b.opts.ReplicaFetchWait+c.behind {
				return FollowerView{Since: last}
			}
			since, fetching = time.UnixMilli(r.fetchingSince), true
		}
	}
	if c.since.After(since) {
		since = c.since
	}
	return FollowerView{Fetching: fetching, Since: since, Behind: c.behind}
}
