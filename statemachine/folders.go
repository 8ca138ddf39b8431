package statemachine

import (
	"errors"
	"slices"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// A broker that returns with an empty disk is still in its ISRs, and its followers would erase their records if it
// were elected. A controller that guards against that (internal/controllerparts/lostdisks) asks brokers which partition
// folders they have, and sets two kinds of marks. Without the guard, nothing is marked.
//
//   - A replica without a folder is offline, like one in a failed log directory.
//   - A broker is unverified until it has said which folders it has. It keeps its leaderships and its places in ISRs,
//     but is not elected.
//
// A replica with either mark is withheld: it gets no LeaderAndIsr. An online replica with neither mark is verified.
// The one exception is an unverified leader whose proposal of an ISR raises the leader epoch (controller/isr_leftout.go).

// ErrWithheld matches the error of an election that has failed only because the replicas that qualify are withheld.
var ErrWithheld = errors.New("the replicas that could lead are withheld")

// withheldError leaves the text of an error as it is, because event logs store it.
type withheldError struct{ error }

func (e withheldError) Unwrap() []error { return []error{e.error, ErrWithheld} }

// blameMarks adds ErrWithheld to the error of a failed election if a candidate would have been elected without the marks.
func (c *Context) blameMarks(err error, p *Partition, candidates, isr []kafka.BrokerID) error {
	for _, id := range candidates {
		qualifies := slices.Contains(isr, id) && c.Live(id) && !c.ReplicaFailed(id, p.TopicPartition)
		if qualifies && c.Withheld(p, id) {
			return withheldError{err}
		}
	}
	return err
}

// SetUnverified records whether a broker has yet to say which folders it has. The mark outlasts its registration.
func (c *Context) SetUnverified(id kafka.BrokerID, unverified bool) {
	if unverified {
		c.unverified[id] = struct{}{}
	} else {
		delete(c.unverified, id)
	}
}

// Unverified reports whether a broker has yet to say which folders it has.
func (c *Context) Unverified(id kafka.BrokerID) bool { _, ok := c.unverified[id]; return ok }

// SetFolderMissing records whether a replica has no folder on its broker.
func (c *Context) SetFolderMissing(r Replica, missing bool) {
	c.sortedMissing = nil
	if missing {
		c.missing[r] = struct{}{}
	} else {
		delete(c.missing, r)
	}
}

// MissingFolders returns the replicas that have no folder, sorted. The slice is never changed.
func (c *Context) MissingFolders() []Replica {
	if len(c.sortedMissing) != len(c.missing) {
		c.sortedMissing = sortedKeys(c.missing, func(a, b Replica) int { return a.Name().Compare(b.Name()) })
	}
	return c.sortedMissing
}

func (c *Context) folderMissing(p *Partition, id kafka.BrokerID) bool {
	_, ok := c.missing[Replica{p, id}]
	return ok
}

// Withheld reports whether a replica has no folder, or its broker is unverified. Such a replica must get no
// LeaderAndIsr, because the broker would create an empty folder for it.
func (c *Context) Withheld(p *Partition, id kafka.BrokerID) bool {
	return c.Unverified(id) || c.folderMissing(p, id)
}

// Verified reports whether a replica is online and known to have its folder.
func (c *Context) Verified(p *Partition, id kafka.BrokerID) bool {
	return c.Online(p, id) && !c.Withheld(p, id)
}

// awaitsVerification reports whether the election of p has to wait for an unverified broker.
func (c *Context) awaitsVerification(p *Partition) bool {
	if len(c.unverified) == 0 {
		return false
	}
	_, best := c.choose(p, p.Leadership, OfflineElection, nil)
	return best == unverifiedInSync
}

// mayHaveLastCopy reports whether a member that goes offline must stay in an ISR, because the members that would remain
// may all be empty.
func (c *Context) mayHaveLastCopy(r Replica, isr []kafka.BrokerID) bool {
	if len(c.unverified)+len(c.missing) == 0 || c.folderMissing(r.Partition, r.Broker) {
		return false
	}
	anyWithheld := slices.ContainsFunc(isr, func(id kafka.BrokerID) bool { return c.Withheld(r.Partition, id) })
	otherHasFolder := slices.ContainsFunc(isr, func(id kafka.BrokerID) bool {
		return id != r.Broker && c.OnlineOrShutting(r.Partition, id) && !c.Withheld(r.Partition, id)
	})
	return anyWithheld && !otherHasFolder
}
