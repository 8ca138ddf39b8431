package timeline

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Deduced reports whether the event was made from znodes, not by the controller.
func (e *Event) Deduced() bool {
	return e.Source == FromWatch || e.Source == FromImport
}

// Reason says why an event happened, without the machinery of watches and queues.
func (e *Event) Reason() string {
	// A broker leaves and joins ISRs, too.
	return comingAndGoing.ReplaceAllString(plainCause(e), "$1 the cluster$2")
}

var (
	comingAndGoing = regexp.MustCompile(`(\d (?:left|joined))([,:]|$)`)
	inferenceNote  = regexp.MustCompile(`( \S+ earlier)?( \(inferred\))?$`)
)

func plainCause(e *Event) string {
	trigger := e.Trigger()
	switch own := strings.TrimSuffix(strings.TrimSuffix(e.Because, trigger), ": "); {
	case e.Source == FromImport && strings.HasPrefix(e.Because, "session "):
		return importedWrite(e)
	case e.Deduced():
		return strings.Replace(inferenceNote.ReplaceAllString(e.Because, ""), "its registration ended with its session", "its ZooKeeper session ended", 1)
	case own != "":
		return own
	case e.IsAnswer() && len(e.Brokers) > 0:
		return fmt.Sprintf("broker %d answered %s", e.Brokers[0], strings.TrimPrefix(strings.TrimSuffix(e.Name, "ResponseReceived"), "TopicDeletion"))
	}
	return cmp.Or(byName[e.Name].words, trigger, e.Name)
}

// importedWrite words a transaction that nothing in ZooKeeper's log led to.
func importedWrite(e *Event) string {
	left, joined := e.BrokerChanges()
	switch {
	case len(left) > 0:
		return BrokersText(left) + " left"
	case len(joined) > 0:
		return BrokersText(joined) + " joined"
	case e.Name == "SessionEnd":
		return e.Because + " ended"
	}
	return e.Because + " wrote"
}

// BrokerChanges returns the brokers whose registration an event found gone or new.
func (e *Event) BrokerChanges() (left, joined []kafka.BrokerID) {
	left, joined = slices.Clone(e.Left), slices.Clone(e.Joined)
	for _, w := range e.Writes {
		if id, ok := zkpaths.ParseBrokerPath(w.Path); ok && w.Op == "delete" {
			left = append(left, id)
		} else if ok && w.Op != "set" {
			joined = append(joined, id)
		}
	}
	return left, joined
}

// Fenced reports whether ZooKeeper refused the event's writes because another controller had been elected.
func (e *Event) Fenced() bool {
	return strings.Contains(e.Error, zkpaths.ErrControllerMoved.Error())
}

// BriefTrigger is Trigger for a rehearsal.
func BriefTrigger(c *controller.Cause) string {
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
