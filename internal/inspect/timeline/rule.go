package timeline

import (
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// LeaderRule returns the name of the rule that chose the leader, and a sentence on how it applied to this partition.
func (c *Change) LeaderRule() (name, text string) {
	if c.Unclean {
		return "unclean", c.ElectionText("was chosen")
	}
	return c.Cause, c.ElectionText("was chosen")
}

// ElectionText is the sentence of LeaderRule, with the verb that follows the new leader.
func (c *Change) ElectionText(verb string) (text string) {
	first, isr := "the first replica", "the ISR"
	if len(c.Replicas) > 0 {
		first += " of " + humanize.BrokerList(c.Replicas)
	}
	details := c.passedOver()
	if c.From != nil {
		isr += " " + humanize.BrokerList(c.From.ISR)
		if c.Chosen == "" && !c.Unclean && c.To.Leader >= 0 {
			details = "the ISR was " + humanize.BrokerList(c.From.ISR)
		}
	}
	chosen := humanize.Broker(c.To.Leader) + " " + verb + ": "
	switch name := c.Cause; {
	case c.EndsEmptyISR():
		return chosen + "the ISR was empty, and either its last member has its folder again, or no replica has records"
	case c.Unclean && c.From.emptied():
		text = chosen + "it is out of sync, so records may be lost, but the ISR was empty"
	case c.Unclean:
		text = chosen + "it is out of sync, so records may be lost, but no member of " + isr + " could lead"
	case c.To.Leader < 0:
		text = "the leader went offline, and no other member of " + isr + " could take over"
	case name == CauseNew:
		text = chosen + "it is " + first + " that is up"
	case name == statemachine.PreferredElection.String():
		text = chosen + "it is " + first + ", and it is up and in sync"
	case name == statemachine.ReassignElection.String():
		text = chosen + "it is the first target replica that is up and in sync"
	case name == statemachine.ControlledShutdownElection.String():
		text = chosen + "it is " + first + " that is in sync and not shutting down"
	case c.ChoseLastLeader():
		text = chosen + "it led when all brokers failed, and it is up and in sync"
	case strings.HasPrefix(name, statemachine.OfflineElection.String()):
		text = chosen + "it is " + first + " that is up and in sync"
	default:
		return c.passedOver()
	}
	if details != "" {
		text += " (" + details + ")"
	}
	return text
}

// LeftOutRule is why a change with CauseFollowerLeftOut was made.
const LeftOutRule = "the leader proposed a follower that was unregistered or shutting down, so the controller fenced it with a new leader epoch"

// EmptiesISR reports whether the last member left the ISR of a partition that had no leader, which only the guard against
// lost disks causes. Kafka before 1.1 could empty an ISR too, but in the write that took the leader away.
func (c *Change) EmptiesISR() bool {
	return c.From != nil && c.From.Leader < 0 && !c.From.emptied() && c.To.emptied()
}

func (s *State) emptied() bool {
	return s != nil && kafka.LeaderAndISR{Leader: s.Leader, ISR: s.ISR}.Emptied()
}

// EmptyISRRule is why a change that EmptiesISR was made.
const EmptyISRRule = "the last in-sync replica had no folder, so the controller emptied the ISR to keep every controller from electing it"

// EndsEmptyISR reports whether the guard elected a leader cleanly although the ISR was empty.
func (c *Change) EndsEmptyISR() bool {
	return c.From.emptied() && c.To.Leader >= 0 && !c.Unclean
}
