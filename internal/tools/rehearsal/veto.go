package rehearsal

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/inforce"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// inferVeto turns unclean elections off if a dedicated controller has left one out that the live brokers allow. It
// then remembers that the file of a broker that is down forbids them. Without that sign, the riskier value stays.
// So it does for any change but a failover, since that broker loses its vote with its last replica, or may return with another file.
func (r *rehearsal) inferVeto(change Change) {
	s := &r.opts.Settings
	_, isFailover := change.(Failover)
	if s.Origins[uncleanKey] != "" || !isFailover {
		return
	}
	down := inforce.Settings{Cluster: r.cluster, Answers: r.answers}.UnseenVoters()
	if len(down) == 0 {
		return
	}
	if r.vetoed = r.awaitingUncleanElection(); r.vetoed != nil {
		s.UncleanElection, s.Origins[uncleanKey] = false, humanize.Brokers(down)+", down"
	}
}

// awaitingUncleanElection returns the partitions that the controller has left without a leader although a replica
// outside the ISR works, if their topics leave the choice to the brokers.
func (r *rehearsal) awaitingUncleanElection() (all []kafka.TopicPartition) {
	for _, t := range r.cluster.Topics {
		if t.Deleting || t.Config.Status == zkmeta.Unusable || t.Config.Payload[uncleanKey] != "" {
			continue
		}
		for _, p := range t.Partitions {
			tp := kafka.TopicPartition{Topic: t.Name, Partition: p.Partition}
			works := func(id kafka.BrokerID) bool { return r.cluster.Broker(id) != nil && !r.offline[id][tp] }
			leaderless := p.State.Status == zkmeta.Present && p.Leader() == kafka.NoLeader
			if leaderless && slices.ContainsFunc(p.Replicas, works) && !slices.ContainsFunc(p.State.Payload.ISR, works) {
				all = append(all, tp)
			}
		}
	}
	return all
}

// failForVetoed is for the other successors: only the present process remembers the file.
func (r *rehearsal) failForVetoed() {
	for _, tp := range r.vetoed {
		r.fail("unclean-election", tp.String(), `the present process of "run" would elect nobody, but under any other controller `+uncleanSays,
			"run doctor on the same source, and repair this first")
	}
}
