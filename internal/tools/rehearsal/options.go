package rehearsal

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// A Change is one of [Reassign], [Cancel], [Elect], [Stop], [Lose], [Restart],
// [Wipe], [Delete], [Alter] and [Failover].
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

const (
	minISRKey  = "min.insync.replicas"
	versionKey = "inter.broker.protocol.version"
)

// DefaultSettings returns the defaults of Kafka 3.9.
func DefaultSettings() Settings {
	return Settings{Version: kafka.V3_9IV0, MinISR: 1, DeleteTopics: true}
}

// inferVersion returns s with a version that fits c. A controller enables /feature
// from 2.7 on, and gives every topic an id from 2.8 on.
func (s Settings) inferVersion(c *zkmeta.Cluster) Settings {
	var origin string
	hasID := func(t zkmeta.Topic) bool { return !t.Payload.ID.IsZero() }
	readable := func(t zkmeta.Topic) bool { return t.Status == zkmeta.Present }
	switch f := c.Features; {
	case s.Origins[versionKey] != "" || f.Status == zkmeta.Unusable:
		return s
	case f.Payload.Status != zkpaths.FeaturesEnabled:
		s.Version, origin = kafka.V2_6IV0, "at most: /feature is not enabled"
	case slices.ContainsFunc(c.Topics, readable) && !slices.ContainsFunc(c.Topics, hasID):
		s.Version, origin = kafka.V2_7IV2, "no topic has an id"
	default:
		return s
	}
	origins := map[string]string{}
	maps.Copy(origins, s.Origins)
	origins[versionKey] = origin
	s.Origins = origins
	return s
}

func (s Settings) assumptions() []Assumption {
	all := []Assumption{
		{Key: versionKey, Value: s.Version.String()},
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

	// InferVersion lowers Settings.Version, unless it has an origin, to the
	// highest that the tree allows.
	InferVersion bool

	// Findings are those of the caller's input, such as a plan file. If one is
	// an error, nothing is rehearsed.
	Findings []report.Finding

	// NewController, if set, replaces controller.New, to record the events.
	NewController func(controller.Options, controller.Store, controller.Channels, controller.Timers, *controller.Queue, logrus.FieldLogger) *controller.Controller
}
