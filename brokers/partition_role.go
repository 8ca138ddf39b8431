package brokers

import (
	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
)

// A LeaderAndIsr entry gives a partition its role. The replicaManager checks the entry first, and afterwards
// starts or stops what belongs to the role (replica_transitions.go).

// role is a broker's role for a hosted partition.
type role uint8

const (
	noRole role = iota // created, but no LeaderAndIsr was carried out yet
	leader
	follower
)

var roleNames = [...]string{"none", "leader", "follower"}

// String returns the word that snapshots and case files use.
func (r role) String() string { return roleNames[r] }

// leads reports whether p is hosted, online and led here.
func (p *partition) leads() bool {
	return p.role == leader && !p.gone && !p.offline && p.log != nil
}

func (p *partition) leadsIn(leaderEpoch int32) bool {
	return p.role == leader && p.isr.LeaderEpoch() == leaderEpoch
}

// makeLeader takes the controller's state. Unlike Kafka's, its result does not say whether the leader is new,
// but only that the state was not outdated.
func (p *partition) makeLeader(s *control.PartitionState) (applied bool) {
	pending, sameEpoch := p.pending(), p.leadsIn(s.LeaderEpoch)
	v := p.isrView()
	if !p.isr.MakeLeader(&v, s, p.role != leader) {
		return false
	}
	p.setRole(leader, s)
	// A new state ends the change in flight. If no epoch is new, the controller may still accept that change,
	// so the high watermark must go on waiting for it.
	sameState := sameEpoch && pending != nil && pending.PartitionEpoch == p.isr.PartitionEpoch()
	if sameState && p.shared.alter.has(p.tp) {
		p.isr.Resume(pending.Change)
	}
	return true
}

// makeFollower is like makeLeader.
func (p *partition) makeFollower(s *control.PartitionState) (applied bool) {
	if !p.isr.MakeFollower(p.shared.does.isr, s) {
		return false
	}
	p.setRole(follower, s)
	return true
}

func (p *partition) setRole(r role, s *control.PartitionState) {
	p.role, p.leader = r, s.Leader
	p.controllerEpoch, p.assignment = s.ControllerEpoch, s.ReplicaAssignment
	if p.shared.does.forgetsUnsent {
		p.shared.alter.forget(p.tp)
	}
}

// noteSender records which kind of controller sent an accepted LeaderAndIsr entry. After a
// rollback the partition epoch is a znode's version again, which may be below KRaft's count.
func (p *partition) noteSender(kraft bool) {
	if p.fromKRaft && !kraft {
		p.isr.ForgetPartitionEpoch()
	}
	p.fromKRaft = kraft
}

func (p *partition) logTransition() {
	if !p.shared.debugEnabled {
		return
	}
	p.shared.about(p.tp).WithFields(logrus.Fields{
		"leader":           p.leader,
		"leader_epoch":     p.isr.LeaderEpoch(),
		"isr":              p.isr.ISR(),
		"zk_version":       p.isr.PartitionEpoch(),
		"controller_epoch": p.controllerEpoch,
	}).Debug("became " + p.role.String())
}
