package rehearsal

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Wipe starts brokers with empty disks. Those that are running fail first.
type Wipe struct{ Brokers []kafka.BrokerID }

// Unless it guards against lost disks, the controller elects an empty broker like any other,
// and the followers then truncate their logs to the leader's.
func (c Wipe) rehearse(r *rehearsal) {
	ids := r.checkBrokers(c.Brokers, r.known)
	if len(ids) == 0 {
		return
	}
	r.checkStartup(ids)
	up := slices.DeleteFunc(slices.Clone(ids), func(id kafka.BrokerID) bool { return !r.running(id) })
	r.blame(report.Warning, untilBack, func() { r.unregister(up...) }, up...)
	hadLeader := map[*partition]bool{}
	for _, replica := range r.state().ReplicasOn(ids) {
		if p := r.partition(replica.TopicPartition); !r.exempt(p) {
			hadLeader[p] = r.running(p.now.Leader)
		}
	}
	for _, id := range ids {
		delete(r.offline, id)
	}
	if r.disks != nil {
		r.disks.wiped = ids
	}
	r.register(ids...)
	if r.halted() {
		return
	}
	for p, had := range hadLeader {
		switch {
		case r.disks != nil && !had:
			r.judgeGuarded(p, ids, up)
		case r.disks != nil:
		case !had && r.running(p.now.Leader) || r.couldLeadAtOnce(p, ids):
			r.erased(p, ids, up)
		}
	}
}

// couldLeadAtOnce reports whether p was read without a live leader, and with one of
// ids down but in its ISR. The takeover may have removed that broker from the ISR,
// but in the cluster it can be back before any controller does so.
func (r *rehearsal) couldLeadAtOnce(p *partition, ids []kafka.BrokerID) bool {
	read := r.cluster.Partition(p.TopicPartition)
	return read != nil && read.State.Status == zkmeta.Present && r.cluster.Broker(read.Leader()) == nil &&
		slices.ContainsFunc(read.State.Payload.ISR, func(id kafka.BrokerID) bool { return slices.Contains(ids, id) && r.cluster.Broker(id) == nil })
}

// erased reports that an empty broker leads p. up are the wiped brokers that were running.
func (r *rehearsal) erased(p *partition, wiped, up []kafka.BrokerID) {
	const name = "would-erase-records"
	r.report.Destroys[p.String()] = Erased
	switch others := kafka.Without(p.before.Replicas, wiped); {
	case len(kafka.Without(p.before.ISR, up)) < len(p.before.ISR):
		r.fail(name, p.String(), "no other live broker is in sync, so an empty broker would lead and all records would be lost", replicateFirst)
	case len(others) > 0:
		r.fail(name, p.String(), "an empty broker would lead, and the replicas that still have the records would truncate their logs to nothing",
			"before the empty broker starts, make another replica the leader: start its broker if it is down, and use elect unclean if it is not in the ISR")
	default:
		r.fail(name, p.String(), "all replicas are on "+humanize.Brokers(p.before.Replicas)+", so the partition would start again without records",
			"if the old disks can still be read, start the broker with them instead; if they are lost, doctor --all has the steps")
	}
}
