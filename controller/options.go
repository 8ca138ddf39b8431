package controller

import (
	"time"

	"github.com/zkcontroller/zkcontroller/controller/internal/record"
	"github.com/zkcontroller/zkcontroller/controller/internal/settings"
	"github.com/zkcontroller/zkcontroller/controller/internal/statelog"
	"github.com/zkcontroller/zkcontroller/controller/internal/witness"
	"github.com/zkcontroller/zkcontroller/controller/internal/zklostdisks"
	"github.com/zkcontroller/zkcontroller/internal/base/private"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Options configures a Controller.
type Options struct {
	ID      kafka.BrokerID
	Self    *kafka.Broker         // how it shows itself in UpdateMetadata; nil is hidden
	Version kafka.ProtocolVersion // the cluster's inter.broker.protocol.version

	UncleanElection  bool // unclean.leader.election.enable
	DeleteTopics     bool // delete.topic.enable
	AutoRebalance    bool // auto.leader.rebalance.enable
	ImbalancePercent int  // leader.imbalance.per.broker.percentage
	ImbalanceCheck   time.Duration

	DefaultPartitions  int32 // num.partitions
	DefaultReplication int16 // default.replication.factor
	TieredStorage      bool  // remote.log.storage.system.enable, of the brokers

	// KafkaOrder gives each step its own reads, writes and requests, as in Kafka, for comparison (adr/0009). The steps
	// that we add for safety stay, and so does our order at the end of a reassignment, where a leader that stays gets one
	// LeaderAndIsr fewer.
	KafkaOrder bool
	// DeletionLinger keeps a topic queued, with its znodes, for this long after its replicas are deleted. Kafka
	// answers DeleteTopics before it has finished, and this lets a test meet that window.
	DeletionLinger time.Duration

	// ControlListener is control.plane.listener.name, or inter.broker.listener.name:
	// the listener a broker is addressed at. "" takes PLAINTEXT, else its first.
	ControlListener string
	// Principal is who the controller is on that listener, for messages. "" is User:ANONYMOUS.
	Principal string

	// TakeOver makes the first election depose the present controller, unless that is a KRaft controller.
	TakeOver bool
	// Register lists Self below /brokers/ids during each term, for the controlled shutdown of brokers up to 2.8.
	Register bool
	// Preflight, if set, is called in place of each attempt to take the role. It must not block, and must cause a
	// Clearance to be queued, whose handler makes the attempt.
	Preflight func()

	Now  func() time.Time
	Rand func(n int) int      // in [0,n)
	UUID func() kafka.TopicID // random topic ids

	Private private.Of[privateOptions] // for this module only
}

type privateOptions struct {
	settings.Modes

	// TakeOverWait is how long TakeOver waits at most for a quiet moment of Kafka's controller.
	TakeOverWait time.Duration
	// Dedicated means that the controller runs in no broker, and so follows the settings of all (package unclean).
	Dedicated bool
	// UncleanGiven means that the user has set UncleanElection for a dedicated controller.
	UncleanGiven bool

	Reassignments record.ReassignmentObserver // may be nil
	Transitions   statelog.TransitionObserver // may be nil
	// Witnesses is for a dedicated controller. If it is nil, the controller's own broker is the witness.
	Witnesses witness.Brokers
	// Disks turns the guard against lost disks on (package lostdisks).
	Disks zklostdisks.Disks
	// Front is needed if the queue that New gets is a wrapper.
	Front queueFront
}

// initialSettings returns the settings with which a controller starts. It does not keep its Options.
func (o *Options) initialSettings() *settings.Settings {
	own := private.Open(&o.Private)
	return &settings.Settings{
		ID:                 o.ID,
		Self:               o.Self,
		ControlListener:    o.ControlListener,
		Principal:          o.Principal,
		Register:           o.Register,
		KafkaOrder:         o.KafkaOrder,
		DeletionLinger:     o.DeletionLinger,
		Preflight:          o.Preflight,
		Version:            o.Version,
		UncleanElection:    o.UncleanElection,
		DeleteTopics:       o.DeleteTopics,
		AutoRebalance:      o.AutoRebalance,
		ImbalancePercent:   o.ImbalancePercent,
		ImbalanceCheck:     o.ImbalanceCheck,
		DefaultPartitions:  o.DefaultPartitions,
		DefaultReplication: o.DefaultReplication,
		TieredStorage:      o.TieredStorage,
		Now:                o.Now,
		Rand:               o.Rand,
		UUID:               o.UUID,
		WallClock:          o.Now,
		Dedicated:          own.Dedicated,
		UncleanGiven:       own.UncleanGiven,
		GuardsDisks:        own.Disks != nil,
		Legacy:             own.Legacy(),
	}
}
