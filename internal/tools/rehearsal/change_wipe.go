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

const wouldErase = "would-erase-records"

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
		case p.before.hasState && p.before.Emptied():
			r.judgeEmptied(p, ids)
		case r.disks != nil && !had:
			r.judgeGuarded(p, ids, up)
		case r.disks != nil:
		case !had && r.running(p.now.Leader) || r.couldLeadAtOnce(p, ids):
			r.erased(p, ids, up)
		}
	}
	r.checkEmptyLeaders(ids)
}

// couldLeadAtOnce reports whether p was read without a live leader, and with one of
// ids down but in its ISR. The takeover may have removed that broker from the ISR,
// but in the cluster it can be back before any controller does so.
func (r *rehearsal) couldLeadAtOnce(p *partition, ids []kafka.BrokerID) bool {
	read := r.cluster.Partition(p.TopicPartition)
	return read != nil && read.State.Status == zkmeta.Present && r.cluster.Broker(read.Leader()) == nil &&
		slices.ContainsFunc(read.State.Payload.ISR, func(id kafka.BrokerID) bool { return slices.Contains(ids, id) && r.cluster.Broker(id) == nil })
}

// judgeEmptied fails if a wiped broker may have records of p. With an empty ISR, any replica may have the latest records.
func (r *rehearsal) judgeEmptied(p *partition, wiped []kafka.BrokerID) {
	const remedy = "before the wipe, start the brokers that have records, run elect unclean, and let the other replicas catch up"
	holders := r.folders.holders(p.before.Replicas, p.TopicPartition)
	kept := kafka.Without(holders, wiped)
	switch lost := kafka.Without(holders, kept); {
	case len(lost) == 0 && len(kept) > 0:
		r.warn("would-wait-for-records", p.String(), "its ISR is empty, so it would stay offline; a disk that is not mounted may have its latest records",
			"if a disk of "+humanize.Brokers(wiped)+" is only unmounted, mount it and restart the broker instead; otherwise run elect unclean")
	case len(lost) == 0:
	case len(kept) == 0:
		r.report.Destroys[p.String()] = Erased
		p.unclean = false // the guard starts it empty, which is no second loss
		r.fail(wouldErase, p.String(), "its ISR is empty, and its last records are on "+humanize.Brokers(lost), remedy)
	default:
		r.fail(wouldErase, p.String(), "its ISR is empty, and its latest records may be on "+humanize.Brokers(lost), remedy)
	}
}

// erased reports that an empty broker leads p. up are the wiped brokers that were running.
func (r *rehearsal) erased(p *partition, wiped, up []kafka.BrokerID) {
	const useOldDisks = "if the old disks can still be read, start the broker with them instead; if they are lost, doctor --all has the steps"
	r.report.Destroys[p.String()] = Erased
	switch others := kafka.Without(p.before.Replicas, wiped); {
	case len(kafka.Without(p.before.ISR, up)) < len(p.before.ISR):
		r.fail(wouldErase, p.String(), "no other live broker is in sync, so an empty broker would lead and all records would be lost", replicateFirst)
	case len(r.folders.holders(others, p.TopicPartition)) > 0:
		r.fail(wouldErase, p.String(), "an empty broker would lead, and the replicas that still have the records would truncate their logs to nothing",
			"before the empty broker starts, make another replica the leader: start its broker if it is down, and use elect unclean if it is not in the ISR")
	case len(others) > 0:
		r.fail(wouldErase, p.String(), "there are no records on "+humanize.Brokers(others)+" either, so the partition would start again without records", useOldDisks)
	default:
		r.fail(wouldErase, p.String(), "all replicas are on "+humanize.Brokers(p.before.Replicas)+", so the partition would start again without records", useOldDisks)
	}
}
