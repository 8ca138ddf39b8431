package timeline

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/cause"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// This file puts causes into words, for every command and page. A cause has up to three parts:
//
//   - what happened in the cluster, such as "broker 1 left";
//   - how the controller learned of it, such as "children of /brokers/ids changed";
//   - what that meant for one partition, such as an unclean election.
//
// Each output takes the parts that suit it. The dashboard shows the first (Reason), and dev the first
// and the third (ReasonFor). The timeline commands join the first two (Event.Because), and the steps
// of a rehearsal show the second (BriefTrigger).

// Prefixes of the cause of one partition's change.
const (
	reassignmentPrefix = "a reassignment had its replicas in sync: "
	uncleanPrefix      = "unclean election; "
	preferredPrefix    = "preferred election; "
)

// addCause fills in Because for a controller's event, and Brokers if it handled an answer.
func (e *Event) addCause() {
	e.Because = join(": ", e.whatHappened(""), e.Trigger())
	if e.Cause != nil && e.Cause.Answer != "" {
		e.Brokers = []kafka.BrokerID{brokerIn(e.Cause.From)}
	}
}

// Reason says why the event happened, without the machinery of watches and queues.
func (e *Event) Reason() string {
	switch {
	case e.Deduced():
		return cmp.Or(e.Summary, e.Because)
	case e.IsNote(), e.IsProposal(): // a broker's own words
		return e.Because
	case e.Name == ISRChangeEvent && e.Because != "":
		return e.LeaderReport()
	case e.IsAnswer() && len(e.Brokers) > 0:
		request := strings.TrimPrefix(strings.TrimSuffix(e.Name, "ResponseReceived"), "TopicDeletion")
		return fmt.Sprintf("broker %d answered %s", e.Brokers[0], request)
	}
	return cmp.Or(e.whatHappened(theCluster), e.removal(), byName[e.Name].words, e.Trigger(), e.Name)
}

// removal returns which znode was deleted, or "". A deletion queues the same event as a request does, whose words
// would be false for it.
func (e *Event) removal() string {
	c := e.Cause
	if c == nil {
		return ""
	}
	i := slices.IndexFunc(e.Values, func(v Value) bool { return v.Path == c.Path })
	isBack := i >= 0 && !e.Values[i].Missing
	isEmpty := i >= 0 && e.Values[i].Listed && e.Values[i].Count == 0
	switch {
	case c.Notice == "deleted" && !isBack:
		return e.Trigger()
	case c.Notice == "children" && isEmpty:
		return "a child of " + c.Path + " was deleted"
	}
	return ""
}

// ReasonFor is Reason for one of the event's decisions.
func (e *Event) ReasonFor(d *record.Decision) string {
	reason := e.Reason()
	switch {
	case d.Cause == statemachine.PreferredElection.String():
		reason = preferredPrefix + reason
	case d.Cause == statemachine.ReassignElection.String(),
		d.Cause == CauseReplicaOffline && e.Subject() == "isr": // the grown ISR let the old replicas go
		reason = reassignmentPrefix + reason
	case e.Name == events.LeaderAndISRResponse{}.Name() && d.Before.Leader != kafka.NoLeader:
		// Only KAFKA_STORAGE_ERROR in this answer makes the controller change a partition.
		reason = "the log directory of " + BrokersText(displaced(d)) + " failed"
	case e.Name == events.ControlledShutdown{}.Name():
		reason = cmp.Or(brokersDid(displaced(d), shuttingDown), reason)
	}
	if d.Unclean {
		return uncleanPrefix + reason
	}
	return reason
}

// displaced returns the leader that a decision replaces, or else the brokers that it takes out of the ISR.
func displaced(d *record.Decision) []kafka.BrokerID {
	if d.After.Leader != d.Before.Leader {
		return []kafka.BrokerID{d.Before.Leader}
	}
	return kafka.Without(d.Before.ISR, d.After.ISR)
}

const shuttingDown = "is shutting down"

// theCluster follows "left" and "joined" where no znode is named, because a broker leaves and joins ISRs, too.
const theCluster = " the cluster"

// whatHappened returns what a controller's event knows beyond its name and trigger, or "".
// place is theCluster or "".
func (e *Event) whatHappened(place string) string {
	switch {
	case e.isPeriodic():
		return byName[e.Name].words
	case e.Name == events.ControlledShutdown{}.Name() && len(e.Brokers) > 0:
		return brokersDid(e.Brokers[:1], shuttingDown)
	case e.Name != events.BrokerChange{}.Name() && !e.TookOver:
		return ""
	}
	text := join(", ", brokersDid(e.Left, "left"+place), brokersDid(e.Joined, "joined"+place), brokersDid(e.Restarted(), "restarted"))
	if e.TookOver {
		return join(", ", text, ControllerText(e.Controller)+" took over")
	}
	return text
}

// Restarted returns the brokers that the event found with a new registration in place of their old one.
func (e *Event) Restarted() []kafka.BrokerID {
	if e.Name != (events.BrokerChange{}).Name() && !e.TookOver {
		return nil
	}
	return kafka.Without(e.Brokers, slices.Concat(e.Left, e.Joined))
}

func brokersDid(ids []kafka.BrokerID, what string) string {
	if len(ids) == 0 {
		return ""
	}
	return BrokersText(ids) + " " + what
}

// BrokerLeft returns Because and Summary for an event that was deduced from the end of a broker's registration.
func BrokerLeft(id kafka.BrokerID, sessionEnded bool) (because, summary string) {
	left := fmt.Sprintf("broker %d left", id)
	if sessionEnded {
		return left + ": its registration ended with its session", left + theCluster + ": its ZooKeeper session ended"
	}
	const deleted = ": its registration was deleted"
	return left + deleted, left + theCluster + deleted
}

// Trigger returns the notice, request, answer or timer that queued the event, in words.
func (e *Event) Trigger() string {
	switch c := e.Cause; {
	case c == nil:
		return ""
	case c.Notice != "":
		return NoticeText(c, c.Path)
	case c.Request != "":
		return fmt.Sprintf("request %s from %v", c.Request, c.From)
	case c.Answer != "":
		return fmt.Sprintf("broker %d answered the %s of event %d", brokerIn(c.From), c.Answer, c.ToSeq)
	case c.Timer != "":
		return fmt.Sprintf("a timer of %s set by event %d", c.Timer, c.SetBy)
	case c.Own:
		return fmt.Sprintf("queued by event %d", c.SetBy)
	case e.Name == controller.Clearance{}.Name():
		return "it checked whether it may lead the cluster"
	}
	return e.Cause.Process
}

// NoticeText says what a watch has reported of a znode, which it calls by the given name.
func NoticeText(c *cause.Cause, znode string) string {
	switch c.Notice {
	case "children":
		return "children of " + znode + " changed"
	case "data":
		return znode + " changed"
	}
	return znode + " was " + c.Notice
}

// BriefTrigger is Trigger for a rehearsal, whose steps have neither real addresses nor links to earlier events.
func BriefTrigger(c *cause.Cause) string {
	switch {
	case c == nil || c.Own:
		return "queued by the controller"
	case c.Notice != "":
		return "watch on " + c.Path
	case c.Request != "":
		return "request " + c.Request
	case c.Answer != "":
		return fmt.Sprint("response of broker ", c.From)
	case c.Timer != "":
		return "timer of " + c.Timer
	}
	return c.Process
}
