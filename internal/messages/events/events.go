package events

import "github.com/zkcontroller/zkcontroller/kafka"

// Kind is Kafka's ControllerState of an event: the value of the ControllerState
// gauge while it is processed (spec/controller.md §2.2).
type Kind int

const (
	Idle                             Kind = 0
	ControllerChangeKind             Kind = 1
	BrokerChangeKind                 Kind = 2
	TopicChangeKind                  Kind = 3
	TopicDeletionKind                Kind = 4
	AlterPartitionReassignmentKind   Kind = 5
	AutoLeaderBalanceKind            Kind = 6
	ManualLeaderBalanceKind          Kind = 7
	ControlledShutdownKind           Kind = 8
	IsrChangeKind                    Kind = 9
	LeaderAndIsrResponseReceivedKind Kind = 10
	LogDirChangeKind                 Kind = 11
	ControllerShutdownKind           Kind = 12
	UncleanLeaderElectionEnableKind  Kind = 13
	TopicUncleanEnableKind           Kind = 14
	ListPartitionReassignmentKind    Kind = 15
	UpdateMetadataResponseKind       Kind = 16
	UpdateFeaturesKind               Kind = 17
)

var kindNames = [...]string{"Idle", "ControllerChange", "BrokerChange", "TopicChange", "TopicDeletion",
	"AlterPartitionReassignment", "AutoLeaderBalance", "ManualLeaderBalance", "ControlledShutdown", "IsrChange",
	"LeaderAndIsrResponseReceived", "LogDirChange", "ControllerShutdown", "UncleanLeaderElectionEnable",
	"TopicUncleanLeaderElectionEnable", "ListPartitionReassignment", "UpdateMetadataResponseReceived", "UpdateFeatures"}

// String returns Kafka's name of the state.
func (k Kind) String() string { return kindNames[k] }

// Event is one entry of the controller's queue.
type Event interface {
	Kind() Kind
	Name() string // Kafka's name of the event
}

// Retryable is an event whose handler takes all its input from ZooKeeper. If the handler fails, the event is
// queued again later, because the failed read may be the one that renews a watch. It must be comparable.
type Retryable interface {
	Event
	Retryable()
}

// Request is an event whose sender waits for a response. Its Reply field is called exactly once, by the
// handler or by Refuse, and must not block.
type Request interface {
	Event
	Refuse() // replies that this process is not the controller (spec/controller.md §2.2)
}

// Detailed is an event with content that belongs in the controller's record (docs/formats.md).
type Detailed interface {
	Event
	Details() any // returns a value that can be encoded as JSON
}

// Startup starts an election when the process starts or has a new session.
type Startup struct{}

func (Startup) Kind() Kind   { return ControllerChangeKind }
func (Startup) Name() string { return "Startup" }
func (Startup) Retryable()   {}

// ControllerChange reports that /controller was created or changed.
type ControllerChange struct{}

func (ControllerChange) Kind() Kind   { return ControllerChangeKind }
func (ControllerChange) Name() string { return "ControllerChange" }
func (ControllerChange) Retryable()   {}

// Reelect reports that /controller was deleted, or that a pause between elections is over.
type Reelect struct{}

func (Reelect) Kind() Kind   { return ControllerChangeKind }
func (Reelect) Name() string { return "Reelect" }
func (Reelect) Retryable()   {}

// Expire reports that the session has expired. The controller resigns without writing.
type Expire struct{}

func (Expire) Kind() Kind   { return ControllerChangeKind }
func (Expire) Name() string { return "Expire" }

// Shutdown makes the controller resign and, unless KeepRole is set, delete /controller.
type Shutdown struct{ KeepRole bool }

func (Shutdown) Kind() Kind   { return ControllerShutdownKind }
func (Shutdown) Name() string { return "ShutdownEventThread" }

// BrokerChange reports that the children of /brokers/ids changed.
type BrokerChange struct{}

func (BrokerChange) Kind() Kind   { return BrokerChangeKind }
func (BrokerChange) Name() string { return "BrokerChange" }
func (BrokerChange) Retryable()   {}

// BrokerModifications reports that a broker's registration was rewritten.
type BrokerModifications struct{ Broker kafka.BrokerID }

func (BrokerModifications) Kind() Kind     { return BrokerChangeKind }
func (BrokerModifications) Name() string   { return "BrokerModifications" }
func (BrokerModifications) Retryable()     {}
func (e BrokerModifications) Details() any { return e }

// TopicChange reports that the children of /brokers/topics changed.
type TopicChange struct{}

func (TopicChange) Kind() Kind   { return TopicChangeKind }
func (TopicChange) Name() string { return "TopicChange" }
func (TopicChange) Retryable()   {}

// PartitionModifications reports that a topic znode was rewritten or deleted.
type PartitionModifications struct{ Topic string }

func (PartitionModifications) Kind() Kind     { return TopicChangeKind }
func (PartitionModifications) Name() string   { return "PartitionModifications" }
func (PartitionModifications) Retryable()     {}
func (e PartitionModifications) Details() any { return e }

// TopicDeletion reports that the children of /admin/delete_topics changed.
type TopicDeletion struct{}

func (TopicDeletion) Kind() Kind   { return TopicDeletionKind }
func (TopicDeletion) Name() string { return "TopicDeletion" }
func (TopicDeletion) Retryable()   {}

// ISRChangeNotification reports that the children of /isr_change_notification changed.
type ISRChangeNotification struct{}

func (ISRChangeNotification) Kind() Kind   { return IsrChangeKind }
func (ISRChangeNotification) Name() string { return "IsrChangeNotification" }
func (ISRChangeNotification) Retryable()   {}

// LogDirEvent reports that the children of /log_dir_event_notification changed.
type LogDirEvent struct{}

func (LogDirEvent) Kind() Kind   { return LogDirChangeKind }
func (LogDirEvent) Name() string { return "LogDirEventNotification" }
func (LogDirEvent) Retryable()   {}

// ConfigChange reports that the children of /config/changes changed.
type ConfigChange struct{}

func (ConfigChange) Kind() Kind   { return TopicUncleanEnableKind }
func (ConfigChange) Name() string { return "ConfigChange" }
func (ConfigChange) Retryable()   {}

// AutoPreferredElection starts the periodic check of the leader balance.
type AutoPreferredElection struct{}

func (AutoPreferredElection) Kind() Kind   { return AutoLeaderBalanceKind }
func (AutoPreferredElection) Name() string { return "AutoPreferredReplicaLeaderElection" }

// UncleanElectionEnabled reports that the broker configuration now allows unclean elections.
type UncleanElectionEnabled struct{}

func (UncleanElectionEnabled) Kind() Kind   { return UncleanLeaderElectionEnableKind }
func (UncleanElectionEnabled) Name() string { return "UncleanLeaderElectionEnable" }
func (UncleanElectionEnabled) Retryable()   {}

// TopicUncleanElectionEnabled reports that a topic's configuration now allows unclean elections.
type TopicUncleanElectionEnabled struct{ Topic string }

func (TopicUncleanElectionEnabled) Kind() Kind     { return TopicUncleanEnableKind }
func (TopicUncleanElectionEnabled) Name() string   { return "TopicUncleanLeaderElectionEnable" }
func (TopicUncleanElectionEnabled) Retryable()     {}
func (e TopicUncleanElectionEnabled) Details() any { return e }

// PartitionReassignmentISRChange reports that a watched partition state znode changed.
type PartitionReassignmentISRChange struct{ Partition kafka.TopicPartition }

func (PartitionReassignmentISRChange) Kind() Kind     { return AlterPartitionReassignmentKind }
func (PartitionReassignmentISRChange) Name() string   { return "PartitionReassignmentIsrChange" }
func (PartitionReassignmentISRChange) Retryable()     {}
func (e PartitionReassignmentISRChange) Details() any { return e }

// ZkPartitionReassignment reports that /admin/reassign_partitions was created, deleted or (Changed) rewritten.
type ZkPartitionReassignment struct{ Changed bool }

func (ZkPartitionReassignment) Kind() Kind   { return AlterPartitionReassignmentKind }
func (ZkPartitionReassignment) Name() string { return "ZkPartitionReassignment" }
func (ZkPartitionReassignment) Retryable()   {}

// PreferredElectionZnode reports the same for /admin/preferred_replica_election.
type PreferredElectionZnode struct{ Changed bool }

func (PreferredElectionZnode) Kind() Kind   { return ManualLeaderBalanceKind }
func (PreferredElectionZnode) Name() string { return "ReplicaLeaderElection" }
func (PreferredElectionZnode) Retryable()   {}

// Inspect runs Look on the loop, between two events: for gauges, readiness
// and tests. Look must only read, and must not block.
type Inspect struct{ Look func() }

func (Inspect) Kind() Kind   { return Idle }
func (Inspect) Name() string { return "Inspect" }
