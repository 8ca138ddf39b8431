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
		hasOffset := f.State().LogStartOffset <= offset && offset <= f.State().LogEndOffset
		if !hasOffset || !slices.Contains(p.isr.ISR(), f.ID()) || !inRack(f.ID()) {
			continue
		}
		f.countProlongedFetch(p.shared.env) // a prolonged fetch counts as repeated
		if best == nil || f.isAheadOf(best) {
			best = f
		}
	}
	return best
}

func (r *remote) isAheadOf(other *remote) bool {
	return cmp.Or(
		cmp.Compare(r.State().LogEndOffset, other.State().LogEndOffset),
		cmp.Compare(r.State().LastCaughtUpTimeMs, other.State().LastCaughtUpTimeMs),
		cmp.Compare(r.ID(), other.ID()),
	) > 0
}

// redirects fills in a row that names a follower instead of carrying records, if there is such a follower.
func (s *reading) redirects(p *partition, row *FetchRow, res *FetchResult) bool {
	f := p.readReplica(s.r, row.Offset)
	if f == nil {
		return false
	}
	res.setOffsets(p.log)
	res.Redirected, res.ReadReplica = true, f.ID()
	s.atOnce = true
	return true
}
