package brokers

import (
	"cmp"
	"slices"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// readReplica returns the follower that a consumer should read from, or nil for this leader. It
// is Kafka's RackAwareReplicaSelector (KIP-392): unless the leader is in the consumer's rack, the
// most advanced in-sync follower there that has the offset.
func (p *partition) readReplica(r *FetchRequest, offset int64) *remote {
	inRack := func(id kafka.BrokerID) bool {
		registered, alive := p.shared.cache.Broker(id)
		_, reachable := registered.Endpoint(r.Listener)
		return alive && reachable && registered.Rack == r.Rack
	}
	if p.role != leader || inRack(p.shared.opts.ID) {
		return nil
	}
	var best *remote
	for i := range p.remotes {
		f := &p.remotes[i]
		if !slices.Contains(p.isr.ISR(), f.ID()) || offset < f.State().LogStartOffset || offset > f.State().LogEndOffset || !inRack(f.ID()) {
			continue
		}
		f.countProlongedFetch(p.shared.env) // a prolonged fetch counts as repeated
		if best == nil || cmp.Or(cmp.Compare(f.State().LogEndOffset, best.State().LogEndOffset), cmp.Compare(f.State().LastCaughtUpTimeMs, best.State().LastCaughtUpTimeMs), cmp.Compare(f.ID(), best.ID())) > 0 {
			best = f
		}
	}
	return best
}

// redirects fills in a row that names a follower instead of carrying records, if there is such a follower.
func (s *reading) redirects(p *partition, row *FetchRow, res *FetchResult) bool {
	f := p.readReplica(s.r, row.Offset)
	if f == nil {
		return false
	}
	res.HighWatermark, res.LastStableOffset, res.LogStartOffset = p.log.HighWatermark(), p.log.LastStableOffset(), p.log.LogStartOffset()
	res.Redirected, res.ReadReplica, s.atOnce = true, f.ID(), true
	return true
}
