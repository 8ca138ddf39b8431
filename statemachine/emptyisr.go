package statemachine

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// The marks of folders.go end with the controller's term, and Kafka's controller elects the last member of an ISR even
// if it has lost its disk. So the guard against lost disks takes that member out, and every controller then leaves the
// partition offline until an unclean election.
//
// The disk may only be unmounted, so the controller that has emptied an ISR still counts its last member as in sync.
// That must not outlast the term: a controller without the guard lets the broker create an empty folder.

// Records is what the guard knows of the replicas of a partition whose ISR is empty, or has a member without a folder.
// Another replica's folder proves nothing: an earlier controller, or a reassignment, may have had it created. So an
// automatic unclean election waits for Records.
type Records interface {
	// MayLead reports whether r has said that it may have records.
	MayLead(r Replica) bool
	// Await has the replicas of p asked, and its election repeated when they answer.
	Await(p *Partition)
}

// awaitsRecords reports whether an election of p under s is one that waits for Records.
func (c *Context) awaitsRecords(p *Partition, s Strategy) bool {
	if c.Records == nil || s != OfflineElection {
		return false
	}
	return p.Emptied() || slices.ContainsFunc(p.ISR, func(id kafka.BrokerID) bool { return c.folderMissing(p, id) })
}

// Emptied reports whether the partition has a state, and that has neither a leader nor a member of the ISR.
func (p *Partition) Emptied() bool { return p.HasLeadership && p.Leadership.Emptied() }

// LastMemberUnknown reports whether an earlier controller has emptied the ISR.
func (p *Partition) LastMemberUnknown() bool { return p.Emptied() && len(p.lastISR) == 0 }

// InSync returns the replicas that may be elected cleanly, given an ISR of the partition.
func (p *Partition) InSync(isr []kafka.BrokerID) []kafka.BrokerID {
	if len(isr) == 0 {
		return p.lastISR
	}
	return isr
}

// SetLastMember makes a replica count as in sync while the ISR is empty, until the partition has a leader.
func (p *Partition) SetLastMember(id kafka.BrokerID) { p.lastISR = []kafka.BrokerID{id} }

// leavesISREmpty reports whether r, a member of isr, is the last one, and is to leave all the same.
func (r Replica) leavesISREmpty(isr []kafka.BrokerID) bool {
	return len(isr) == 1 && slices.Contains(r.lastISR, r.Broker)
}
