package rehearsal

import (
	"cmp"
	"strconv"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/report"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// A Change is one of [Reassign], [Cancel], [Elect], [Stop], [Lose], [Restart],
// [Delete], [Alter] and [Failover].
type Change interface {
	// rehearse makes the change, lets the cluster settle and adds its findings.
	rehearse(*rehearsal)
}

// Settings are the brokers' static settings, which ZooKeeper does not show.
// Overrides below /config take precedence.
type Settings struct {
	Version         kafka.ProtocolVersion
	UncleanElection bool
	MinISR          int
	DeleteTopics    bool

	// Origins says where each value was set, by Kafka's key. The report calls
	// the others defaults.
	Origins map[string]string
}

const minISRKey = "min.insync.replicas"

// DefaultSettings returns the defaults of Kafka 3.9.
func DefaultSettings() Settings {
	return Settings{Version: kafka.V3_9IV0, MinISR: 1, DeleteTopics: true}
}

func (s Settings) assumptions() []Assumption {
	all := []Assumption{
		{Key: "inter.broker.protocol.version", Value: s.Version.String()},
		{Key: "unclean.leader.election.enable", Value: strconv.FormatBool(s.UncleanElection)},
		{Key: minISRKey, Value: strconv.Itoa(s.MinISR)},
		{Key: "delete.topic.enable", Value: strconv.FormatBool(s.DeleteTopics)},
	}
	for i := range all {
		all[i].From = cmp.Or(s.Origins[all[i].Key], "default")
	}
	return all
}

// CatchUp selects the replicas that may join an ISR.
type CatchUp string

const (
	CatchUpAdded CatchUp = "added" // those that the change adds or brings back; the default
	CatchUpAll   CatchUp = "all"
	CatchUpNone  CatchUp = "none"
)

// Options configures a rehearsal. Only Settings is required.
type Options struct {
	Settings Settings
	CatchUp  CatchUp
	ByZnode  bool // write a znode instead of sending a request

	Sizes    map[kafka.TopicPartition]int64 // in bytes
	Throttle int64                          // bytes a second for each broker; none unless positive

	Steps, Writes, After bool // fill in StepList, WriteList and After of the report

	Connect []string // flags such as --zookeeper, for the commands in remedies

	// Findings are those of the caller's input, such as a plan file. If one is
	// an error, nothing is rehearsed.
	Findings []report.Finding

	// NewController, if set, replaces controller.New, to record the events.
	NewController func(controller.Options, controller.Store, controller.Channels, controller.Timers, *controller.Queue, logrus.FieldLogger) *controller.Controller
}
