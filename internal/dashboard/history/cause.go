package history

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Kind is a group of events that the timeline can be filtered by.
type Kind struct{ Name, Title string }

// Kinds returns the values of Filter.Kind.
func Kinds() []Kind {
	return []Kind{{"", "All changes"}, {"outage", "No leader"}, {"leader", "Leader changes"}, {"isr", "ISR changes"}, {"broker", "Brokers"}, {"topic", "Topics"},
		{"reassignment", "Reassignments"}, {"controller", "Controller"}, {"error", "Errors"}, {"all", "Everything"}}
}

// causes has, for each of Kafka's event names, its kind and what must have happened.
var causes = map[string]struct{ kind, words string }{
	"Startup":                            {"controller", "a candidate for controller started"},
	"ControllerChange":                   {"controller", "/controller changed"},
	"Reelect":                            {"controller", "/controller was deleted"},
	"Clearance":                          {"controller", "a candidate for controller checked the brokers' settings"},
	"Expire":                             {"controller", "a controller's session ended"},
	"ShutdownEventThread":                {"controller", "a controller is shutting down"},
	"BrokerChange":                       {"broker", "the registered brokers changed"},
	"BrokerModifications":                {"broker", "a broker changed its registration"},
	"ControlledShutdown":                 {"broker", "a broker asked for a controlled shutdown"},
	"LogDirEventNotification":            {"broker", "a broker reported a failed log directory"},
	"TopicChange":                        {"topic", "the list of topics changed"},
	"CreateTopics":                       {"topic", "a client asked for a new topic"},
	"PartitionModifications":             {"topic", "a topic's znode changed"},
	"CreatePartitions":                   {"topic", "a client asked for more partitions"},
	"TopicDeletion":                      {"topic", "a topic is marked for deletion"},
	"DeleteTopics":                       {"topic", "a client asked to delete a topic"},
	"DeletionLingerOver":                 {"topic", "a deleted topic had lingered long enough"},
	"DeletionRetry":                      {"topic", "a deletion was tried again"},
	"ConfigChange":                       {"topic", "a configuration changed"},
	"FlushTopics":                        {"reassignment", "changed assignments were due to be saved"},
	"ZkPartitionReassignment":            {"reassignment", zkpaths.ReassignPartitions + " was written"},
	"ApiPartitionReassignment":           {"reassignment", "a client asked for a reassignment"},
	"PartitionReassignmentIsrChange":     {"reassignment", "the ISR of a moving partition changed"},
	"FenceTimeout":                       {"reassignment", "a broker did not confirm a step of a reassignment in time"},
	"ConfirmTimeout":                     {"broker", "a broker did not confirm a request in time"},
	"ReplicaLeaderElection":              {"leader", "an election was requested"},
	"AutoPreferredReplicaLeaderElection": {"leader", "the automatic leader rebalance ran"},
	"UncleanLeaderElectionEnable":        {"leader", "unclean elections were enabled"},
	"TopicUncleanLeaderElectionEnable":   {"leader", "unclean elections were enabled for a topic"},
	"IsrChangeNotification":              {"isr", "a leader announced its ISR changes to the controller"},
	"AlterPartitionReceived":             {"isr", "a leader asked the controller to change an ISR"},
	timeline.ISRChangeEvent:              {"isr", "a leader changed an ISR"},
}

// deduced reports whether the event was made from znodes, not by the controller.
func deduced(e *timeline.Event) bool {
	return e.Source == timeline.FromWatch || e.Source == timeline.FromImport
}

// causeOf says why an event happened, without the machinery of watches and queues.
func causeOf(e *timeline.Event) string {
	// A broker leaves and joins ISRs, too.
	return comingAndGoing.ReplaceAllString(plainCause(e), "$1 the cluster$2")
}

var (
	comingAndGoing = regexp.MustCompile(`(\d (?:left|joined))([,:]|$)`)
	inferenceNote  = regexp.MustCompile(`( \S+ earlier)?( \(inferred\))?$`)
)

func plainCause(e *timeline.Event) string {
	trigger := e.Trigger()
	switch own := strings.TrimSuffix(strings.TrimSuffix(e.Because, trigger), ": "); {
	case e.Source == timeline.FromImport && strings.HasPrefix(e.Because, "session "):
		return importedWrite(e)
	case deduced(e):
		return strings.Replace(inferenceNote.ReplaceAllString(e.Because, ""), "its registration ended with its session", "its ZooKeeper session ended", 1)
	case own != "":
		return own
	case e.IsAnswer() && len(e.Brokers) > 0:
		return fmt.Sprintf("broker %d answered %s", e.Brokers[0], strings.TrimPrefix(strings.TrimSuffix(e.Name, "ResponseReceived"), "TopicDeletion"))
	}
	return cmp.Or(causes[e.Name].words, trigger, e.Name)
}

// importedWrite words a transaction that nothing in ZooKeeper's log led to.
func importedWrite(e *timeline.Event) string {
	left, joined := brokerChanges(e)
	switch {
	case len(left) > 0:
		return brokersText(left) + " left"
	case len(joined) > 0:
		return brokersText(joined) + " joined"
	case e.Name == "SessionEnd":
		return e.Because + " ended"
	}
	return e.Because + " wrote"
}

// brokerChanges returns the brokers whose registration an event found gone or new.
func brokerChanges(e *timeline.Event) (left, joined []kafka.BrokerID) {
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

func brokersText(ids []kafka.BrokerID) string {
	words := make([]string, len(ids))
	for i, id := range ids {
		words[i] = fmt.Sprint(id)
	}
	if len(ids) == 1 {
		return "broker " + words[0]
	}
	return "brokers " + report.Names(words)
}

// refused reports whether ZooKeeper refused the event's writes because another controller had been elected.
func refused(e *timeline.Event) bool {
	return strings.Contains(e.Error, zkpaths.ErrControllerMoved.Error())
}

// controllerText names the controller of an event.
func controllerText(e *timeline.Event) string {
	if e.Controller < 0 {
		return "the controller"
	}
	return fmt.Sprintf("controller %d", e.Controller)
}
