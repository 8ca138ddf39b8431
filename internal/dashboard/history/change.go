package history

import (
	"fmt"
	"iter"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// effect is what a change did to its partition. The more notable come first.
type effect uint8

const (
	leaderLost effect = iota
	uncleanLeader
	handPicked // see timeline.Rewrite
	leaderBack
	leaderMoved
	firstLeader
	isrRewritten
	isrShrank
	isrGrew
	epochRaised
	stateRead
	effects
)

var effectWords = [effects][2]string{
	{"partition has no leader", "partitions have no leader"}, {"leader was elected from outside the ISR", "leaders were elected from outside the ISR"},
	{"leader was elected from an ISR that was written by hand", "leaders were elected from ISRs that were written by hand"},
	{"partition has a leader again", "partitions have a leader again"},
	{"leader moved", "leaders moved"}, {"partition got its first leader", "partitions got their first leader"},
	{"ISR was replaced by hand", "ISRs were replaced by hand"},
	{"ISR shrank", "ISRs shrank"}, {"ISR grew", "ISRs grew"}, {"leader epoch was raised", "leader epochs were raised"}, {"state was read", "states were read"},
}

func (e effect) words(n int) string {
	return fmt.Sprintf("%d %s", n, effectWords[e][min(n, 2)-1])
}

func effectOf(c *timeline.Change) effect {
	switch {
	case c.From == nil && c.MovesLeader():
		return firstLeader
	case c.From == nil:
		return stateRead
	case c.MovesLeader() && c.To.Leader < 0:
		return leaderLost
	case c.Unclean:
		return uncleanLeader
	case c.MovesLeader() && c.From.Leader < 0:
		return leaderBack
	case c.MovesLeader():
		return leaderMoved
	case timeline.Rewritten(*c.From, c.To):
		return isrRewritten
	case slices.ContainsFunc(c.From.ISR, func(id kafka.BrokerID) bool { return !slices.Contains(c.To.ISR, id) }):
		return isrShrank
	case len(c.To.ISR) > len(c.From.ISR):
		return isrGrew
	}
	return epochRaised
}

// Change is a change of one partition, with words for it.
type Change struct {
	timeline.Change
	effect  effect
	rewrite *timeline.Rewrite // set if the effect is handPicked
}

// changes yields those of an event within a scope. Each shares the ring's memory until it is cloned.
func (c *Chronicle) changes(k *timeline.Kept, scope timeline.Scope) iter.Seq[*Change] {
	return func(yield func(*Change) bool) {
		var next Change
		for change := range k.Changes(scope) {
			next = Change{*change, effectOf(change), c.ring.RewriteBefore(k, change)}
			if next.rewrite != nil {
				next.effect = handPicked
			}
			if !yield(&next) {
				return
			}
		}
	}
}

// NewChange copies a change, since a ring reuses the memory of those that it yields.
func NewChange(c *timeline.Change) Change {
	return Change{Change: *c, effect: effectOf(c)}.clone()
}

func (c Change) clone() Change {
	own := c
	own.Replicas, own.To.ISR = slices.Clone(c.Replicas), slices.Clone(c.To.ISR)
	if c.From != nil {
		own.From = new(*c.From)
		own.From.ISR = slices.Clone(c.From.ISR)
	}
	return own
}

// Of returns the name of the partition.
func (c Change) Of() string { return c.Name().String() }

// Says tells what changed.
func (c Change) Says() string {
	isr := "ISR " + humanize.BrokerList(c.To.ISR)
	if c.From != nil && !sameMembers(c.From.ISR, c.To.ISR) {
		isr = "ISR " + humanize.BrokerList(c.From.ISR) + " → " + humanize.BrokerList(c.To.ISR)
	}
	switch c.effect {
	case handPicked:
		return fmt.Sprintf("leader none → %d, after ISR %s → %s was written by hand, so records may be lost",
			c.To.Leader, humanize.BrokerList(c.rewrite.From), humanize.BrokerList(c.rewrite.To))
	case firstLeader, stateRead:
		return "leader " + timeline.LeaderText(c.To.Leader) + ", " + isr
	case isrRewritten:
		return isr + " was written by hand, so records may be lost"
	case isrShrank:
		return timeline.BrokersText(followers(&c.Change)) + " left the " + isr
	case isrGrew:
		return timeline.BrokersText(followers(&c.Change)) + " joined the " + isr
	case epochRaised:
		if c.Cause == timeline.CauseFollowerLeftOut {
			return fmt.Sprintf("a follower that is unregistered or shutting down may not join the %s, leader epoch %d → %d", isr, c.From.Epoch, c.To.Epoch)
		}
		return fmt.Sprintf("replicas %s, leader epoch %d → %d", humanize.BrokerList(c.Replicas), c.From.Epoch, c.To.Epoch)
	case leaderLost, uncleanLeader, leaderBack, leaderMoved, effects:
	}
	return "leader " + timeline.LeaderText(c.From.Leader) + " → " + timeline.LeaderText(c.To.Leader) + ", " + isr
}

// Why gives the rule behind the change, or "" for a state that was only read.
func (c Change) Why() string {
	switch {
	case c.effect == handPicked:
		return c.rewrite.ElectionText("was chosen")
	case c.MovesLeader():
		_, rule := c.LeaderRule()
		return rule
	case c.EmptiesISR():
		return timeline.EmptyISRRule
	case c.Cause == timeline.CauseReplicaOffline:
		return "a replica that is offline or being removed leaves the ISR"
	case c.Cause == timeline.CauseEpochBump:
		return "a new leader epoch makes the brokers act on a changed assignment"
	case c.Cause == timeline.CauseFollowerLeftOut:
		return timeline.LeftOutRule
	case c.Cause == timeline.CauseAlterPartition, c.Cause == timeline.ByLeader:
		return "the leader decides which followers are in sync"
	}
	return ""
}

// Versions tells which version of the state znode was read and which was written, or "" if that is unknown.
func (c Change) Versions() string {
	switch {
	case c.To.Version < 0:
		return ""
	case c.effect == firstLeader:
		return "created"
	case c.From == nil:
		return fmt.Sprintf("version %d", c.To.Version)
	}
	return fmt.Sprintf("version %d → %d", c.From.Version, c.To.Version)
}

// followers returns those that left the ISR or, if none did, those that joined it.
func followers(c *timeline.Change) []kafka.BrokerID {
	if left := kafka.Without(c.From.ISR, c.To.ISR); len(left) > 0 {
		return left
	}
	return kafka.Without(c.To.ISR, c.From.ISR)
}

func sameMembers(a, b []kafka.BrokerID) bool {
	return len(a) == len(b) && len(kafka.Without(a, b)) == 0
}
