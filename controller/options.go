package controller

import (
	"cmp"
	"math/rand/v2"
	"time"

	"github.com/zkcontroller/zkcontroller/controller/internal/diskguard"
	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/settings"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/witness"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Options configures a Controller. Only Version is required. A boolean that is left out is false, even where Kafka's
// default is true; assembly.Defaults returns Kafka's defaults.
type Options struct {
	ID kafka.BrokerID // 0 is an id like any other
	// Self is how a controller outside a broker shows itself in UpdateMetadata. Nil hides it. From Version 2.7-IV2 on,
	// leaders then cannot send it AlterPartition, so no ISR grows and no reassignment to a new replica ends.
	Self    *kafka.Broker
	Version kafka.ProtocolVersion // the cluster's inter.broker.protocol.version; required, since zero is older than every release

	UncleanElection  bool          // unclean.leader.election.enable
	DeleteTopics     bool          // delete.topic.enable
	AutoRebalance    bool          // auto.leader.rebalance.enable
	ImbalancePercent int           // leader.imbalance.per.broker.percentage; 0 tolerates no imbalance
	ImbalanceCheck   time.Duration // leader.imbalance.check.interval.seconds; 0 means 5 min

	DefaultPartitions  int32 // num.partitions; 0 means 1
	DefaultReplication int16 // default.replication.factor; 0 means 1
	TieredStorage      bool  // remote.log.storage.system.enable, of the brokers

	// KafkaOrder gives each step its own reads, writes and requests, as in Kafka, for comparison (DESIGN.md#batching). The
	// steps that we add for safety stay, and so does our order at the end of a reassignment, where a leader that stays
	// gets one LeaderAndIsr fewer.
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

	Now  func() time.Time     // nil means time.Now
	Rand func(n int) int      // returns a number in [0,n) for placing replicas; nil is random
	UUID func() kafka.TopicID // returns a new topic id; nil is random

	// UnsafeReassignments reassigns as Kafka's controller does, and so may remove the last in-sync replica
	// (docs/differences.md). Tests set it to show that advice is safe under both controllers.
	UnsafeReassignments bool
	// TakeOverWait is how long TakeOver waits at most for a quiet moment of Kafka's controller.
	TakeOverWait time.Duration
	// Dedicated means that the controller runs in no broker, and so follows the settings of all (package dynconfig).
	Dedicated bool
	// UncleanGiven means that the user has set UncleanElection for a dedicated controller.
	UncleanGiven bool

	Reassignments record.ReassignmentObserver // may be nil
	Transitions   record.TransitionObserver   // may be nil
	// Witnesses is for a dedicated controller. If it is nil, the controller's own broker is the witness.
	Witnesses witness.Brokers
	// Disks turns the guard against lost disks on (package lostdisks).
	Disks diskguard.Disks
}

// WithDefaults returns the options that are in force for a controller that is given o.
func (o Options) WithDefaults() Options {
	o.ImbalanceCheck = cmp.Or(o.ImbalanceCheck, 5*time.Minute)
	o.DefaultPartitions = cmp.Or(o.DefaultPartitions, 1)
	o.DefaultReplication = cmp.Or(o.DefaultReplication, 1)
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Rand == nil {
		o.Rand = rand.IntN
	}
	if o.UUID == nil {
		o.UUID = adminzk.RandomTopicID
	}
	return o
}

// initialSettings returns the settings with which a controller starts. It does not keep its Options.
func (o *Options) initialSettings() *settings.Settings {
	return &settings.Settings{
		ID:                  o.ID,
		Self:                o.Self,
		ControlListener:     o.ControlListener,
		Principal:           o.Principal,
		Register:            o.Register,
		KafkaOrder:          o.KafkaOrder,
		DeletionLinger:      o.DeletionLinger,
		Preflight:           o.Preflight,
		Version:             o.Version,
		UncleanElection:     o.UncleanElection,
		DeleteTopics:        o.DeleteTopics,
		AutoRebalance:       o.AutoRebalance,
		ImbalancePercent:    o.ImbalancePercent,
		ImbalanceCheck:      o.ImbalanceCheck,
		DefaultPartitions:   o.DefaultPartitions,
		DefaultReplication:  o.DefaultReplication,
		TieredStorage:       o.TieredStorage,
		Now:                 o.Now,
		Rand:                o.Rand,
		UUID:                o.UUID,
		WallClock:           o.Now,
		Dedicated:           o.Dedicated,
		UncleanGiven:        o.UncleanGiven,
		GuardsDisks:         o.Disks != nil,
		UnsafeReassignments: o.UnsafeReassignments,
	}
}
