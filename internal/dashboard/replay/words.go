package replay

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/pending"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/rules/transition"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// The sentences for the rows of a controller's event.

// movedText words transitions of one kind.
func movedText(moved []transition.Step) string {
	s := moved[0]
	who, ending := s.Name().String(), "s"
	if s.OfReplica() {
		ids := slicesx.Map(slicesx.SortedSet(slicesx.Map(moved, func(s transition.Step) kafka.BrokerID { return s.Broker })), humanize.Number)
		who = "Replica " + ids[0]
		if len(ids) > 1 {
			who, ending = "Replicas "+humanize.Series(ids), ""
		}
	}
	switch {
	case s.Cause == statemachine.Loaded && s.To == statemachine.ReplicaDeletionIneligible.String():
		return fmt.Sprintf("%s start%s as %s. A new controller gives that state to every replica whose broker is down, even if no topic is being deleted", who, ending, s.To)
	case s.Cause == statemachine.Loaded:
		return fmt.Sprintf("%s start%s as %s, by what the controller has read from ZooKeeper", who, ending, s.To)
	case s.Cause == statemachine.Forgotten:
		return fmt.Sprintf("%s drop%s from %s to %s without a deletion, because the topic's znode is gone", who, ending, s.From, s.To)
	case s.From == s.To:
		return fmt.Sprintf("%s stay%s %s", who, ending, s.To)
	case ending == "":
		return fmt.Sprintf("%s go from %s to %s", who, s.From, s.To)
	}
	return fmt.Sprintf("%s goes from %s to %s", who, s.From, s.To)
}

// changeText words a write of the state znode, as the end of a sentence. That may be about the replica of a broker.
func (t *builder) changeText(c *timeline.Change, about kafka.BrokerID) string {
	rule := t.electionText(c)
	var left []kafka.BrokerID
	if c.From != nil {
		left = kafka.Without(c.From.ISR, c.To.ISR)
	}
	onlyRemoves := c.Cause == timeline.CauseReplicaOffline && len(left) > 0 && !c.MovesLeader()
	switch {
	case c.Cause == timeline.CauseEpochBump:
		return fmt.Sprintf("the controller raises the leader epoch of %s to %d, so that the brokers act on its next LeaderAndIsr", c.Name(), c.To.Epoch)
	case c.Cause == timeline.CauseFollowerLeftOut:
		return fmt.Sprintf("the proposed follower is unregistered or shutting down, so the controller leaves it out of the ISR, "+
			"and fences it by raising the leader epoch of %s to %d", c.Name(), c.To.Epoch)
	case c.Cause == timeline.CauseAlterPartition:
		return "the controller writes the ISR " + humanize.BrokerList(c.To.ISR) + " to the state znode, as the leader has asked"
	case c.EmptiesISR():
		return "the controller empties the ISR in ZooKeeper, because its last member has no folder and no controller must elect it"
	case onlyRemoves && slices.Equal(left, []kafka.BrokerID{about}):
		return "the controller removes it from the ISR in ZooKeeper"
	case onlyRemoves:
		return "the controller removes " + timeline.BrokersText(left) + " from the ISR in ZooKeeper"
	case c.To.Leader < 0 && c.MovesLeader() && t.partition == statemachine.OfflinePartition.String():
		return "the controller writes that there is no leader: " + rule
	case c.Cause != timeline.CauseReplicaOffline && c.To.Leader >= 0 && rule != "":
		return rule
	}
	return "the controller writes the state znode: " + stateText(&c.To)
}

func (t *builder) electionText(c *timeline.Change) string {
	const verb = "is elected" // a step is told in the present
	if rewrite := t.ring.RewriteBefore(t.event.kept, c); rewrite != nil {
		return rewrite.ElectionText(verb)
	}
	return c.ElectionText(verb)
}

func stateText(s *timeline.State) string {
	text := fmt.Sprintf("leader %d, ISR %s", s.Leader, humanize.BrokerList(s.ISR))
	if s.Leader < 0 {
		text = "no leader, ISR " + humanize.BrokerList(s.ISR)
	}
	if s.Epoch >= 0 {
		text += fmt.Sprintf(", leader epoch %d", s.Epoch)
	}
	return text
}

// writesText words the writes of one call. assigns is set if they have changed the followed partition's replicas.
func (t *builder) writesText(writes []timeline.Write, assigns bool) string {
	const named = 3
	texts := slicesx.Distinct(slicesx.Map(writes, func(w timeline.Write) string { return t.writeText(w, assigns) }))
	if len(texts) > named {
		texts = append(texts[:named-1], "writes "+humanize.Counted(len(texts)-named+1, "more znode"))
	}
	verb, _, _ := strings.Cut(texts[0], " ")
	if !slices.ContainsFunc(texts, func(text string) bool { return !strings.HasPrefix(text, verb+" ") }) { // it need not be repeated
		for i := 1; i < len(texts); i++ {
			texts[i] = texts[i][len(verb)+1:]
		}
	}
	return "The controller " + humanize.Series(texts)
}

func (t *builder) writeText(w timeline.Write, assigns bool) string {
	deletes := w.Op == "delete"
	switch dir := path.Dir(w.Path); {
	case dir == pending.DeletionNotes && deletes:
		return "removes its note of the replicas to delete"
	case dir == pending.DeletionNotes && w.Op == "set":
		return "renews its note of the replicas to delete, with the current leaders and broker epochs"
	case dir == pending.DeletionNotes:
		return "notes in ZooKeeper which replicas it must delete, in case it dies first"
	case dir == zkpaths.ISRNotifications && deletes:
		return "deletes the announcement"
	case deletes:
		return "deletes " + w.Path
	case dir == zkpaths.BrokerTopics && assigns:
		return "saves the replicas " + humanize.BrokerList(t.assignment.Replicas) + " in " + w.Path
	case w.Op == "set":
		return "writes " + w.Path
	}
	return "creates " + w.Path
}

// nameOf returns a path as a sentence names it.
func (t *builder) nameOf(znode string) string {
	if tp, ok := zkpaths.ParsePartitionStatePath(znode); ok {
		return "the state znode of " + tp.String()
	}
	return znode
}

// someOf names the first few items, and counts the others up to a total.
func someOf[T any](items []T, total int) string {
	const named = 3
	text := humanize.List(slices.Clip(items[:min(len(items), named)]))
	if more := total - min(len(items), named); more > 0 {
		return fmt.Sprintf("%s and %d more", text, more)
	}
	return text
}
