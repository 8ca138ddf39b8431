// Package settings has the settings in force. The controller and all its parts share one value, and keep no copy.
package settings

import (
	"time"

	"github.com/zkcontroller/zkcontroller/internal/rules/reassignment"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Settings begin as controller.Options, which describes most fields. After that, only a Clearance and SetTap change them.
type Settings struct {
	ID                  kafka.BrokerID
	Self                *kafka.Broker
	ControlListener     string
	Principal           string
	Register            bool
	Dedicated           bool
	GuardsDisks         bool
	UncleanGiven        bool
	KafkaOrder          bool
	DeletionLinger      time.Duration
	Preflight           func()
	UnsafeReassignments bool

	// A Clearance replaces these.
	Version             kafka.ProtocolVersion
	UncleanElection     bool
	DeleteTopics        bool
	DeletionForbiddenBy []kafka.BrokerID
	AutoRebalance       bool
	ImbalancePercent    int
	ImbalanceCheck      time.Duration
	DefaultPartitions   int32
	DefaultReplication  int16
	TieredStorage       bool
	BrokerFiles         []BrokerFile
	HoldDeletions       bool
	AwaitsFirstAnswer   bool // no broker has reported its settings, and one may yet

	// SetTap wraps these. Only then do the two clocks differ.
	Now       func() time.Time // for deadlines
	WallClock func() time.Time // for timestamps in znodes
	Rand      func(n int) int
	UUID      func() kafka.TopicID
}

// Policy returns how this protocol version reassigns partitions.
func (s *Settings) Policy() reassignment.Policy { return reassignment.PolicyOf(s.Version) }

// LeadersWriteISRs reports whether leaders write state znodes themselves, so that moving partitions must be watched.
func (s *Settings) LeadersWriteISRs() bool { return s.Version.LeadersWriteISRs() }

// StopNeedsHigherEpoch reports whether the brokers may run Kafka 2.6.0 to 3.4.0, which refuse a StopReplica with the
// leader epoch that their replica already has (spec/broker.md §9.4).
func (s *Settings) StopNeedsHigherEpoch() bool {
	return s.Version.AtLeast(kafka.V2_6IV0) && s.Version.Less(kafka.ProtocolVersion{Major: 3, Minor: 5})
}

// Unclean returns the settings by which a dedicated controller allows unclean elections.
func (s *Settings) Unclean() Unclean {
	return Unclean{
		Self:    s.ID,
		Default: s.UncleanElection,
		Given:   s.UncleanGiven,
		Asks:    s.Preflight != nil,
		Files:   s.BrokerFiles,
	}
}
