package brokers

import (
	"cmp"
	"slices"
)

// readReplica returns the follower that a consumer should read from, or nil for this leader. It
// is Kafka's RackAwareReplicaSelector (KIP-392): unless the leader is in the consumer's rack, the
// most advanced in-sync follower there that has the offset.
func (b *Broker) readReplica(p *partition, r *FetchRequest, offset int64) *remote {
	inRack := func(f *remote) bool {
		registered, alive := b.cache.Broker(f.id)
		_, reachable := registered.Endpoint(r.Listener)
		return alive && reachable && registered.Rack == r.Rack
	}
	if p.role != leader || inRack(&remote{id: b.opts.ID}) {
		return nil
	}
	var best *remote
	for i := range p.remotes {
		f := &p.remotes[i]
		if !slices.Contains(p.isr.isr, f.id) || offset < f.logStart || offset > f.end || !inRack(f) {
			continue
		}
		f.renew(b) // a prolonged fetch counts as repeated
		if best == nil || cmp.Or(cmp.Compare(f.end, best.end), cmp.Compare(f.caughtUp, best.caughtUp), cmp.Compare(f.id, best.id)) > 0 {
			best = f
		}
	}
	return best
}

// redirects fills in a row that names a follower instead of carrying records, if there is such a follower.
func (s *reading) redirects(p *partition, row *FetchRow, res *FetchResult) bool {
	f := s.b.readReplica(p, s.r, row.Offset)
	if f == nil {
		return false
	}
	res.HighWatermark, res.LastStableOffset, res.LogStartOffset = p.log.HighWatermark(), p.log.LastStableOffset(), p.log.LogStartOffset()
	res.Redirected, res.ReadReplica, s.atOnce = true, f.id, true
	return true
}
