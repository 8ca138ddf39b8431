package events

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
)

var notController = RowError{Error: kafka.NotController, Message: "this is not the controller"}

type sender = struct {
	Broker      kafka.BrokerID
	BrokerEpoch int64
}

// AlterPartition asks for ISR changes (spec/controller.md §7.12).
type AlterPartition struct {
	Broker      kafka.BrokerID
	BrokerEpoch int64
	Version     int16 // of the request: decides which refusals the leader gets; 0 means Kafka 2.7 to 3.1
	Partitions  []AlterPartitionRow
	Reply       func(top kafka.ErrorCode, rows []AlterPartitionResult)
}

func (AlterPartition) Kind() Kind   { return IsrChangeKind }
func (AlterPartition) Name() string { return "AlterPartitionReceived" }
func (e AlterPartition) Refuse()    { e.Reply(kafka.NotController, nil) }
func (e AlterPartition) Details() any {
	return struct {
		Broker     kafka.BrokerID
		Partitions []AlterPartitionRow
	}{e.Broker, e.Partitions}
}

// AlterPartitionRow is one requested ISR. Topic is "" and ID set from version 2 on.
type AlterPartitionRow struct {
	Topic       string
	ID          kafka.TopicID
	Partition   int32
	LeaderEpoch int32
	ISR         []kafka.BrokerID
	Recovery    int8
	ZKVersion   int32
}

// AlterPartitionResult answers the row of the same index.
type AlterPartitionResult struct {
	Error kafka.ErrorCode
	kafka.LeaderAndISR
}

// ControlledShutdown announces that a broker leaves (spec/controller.md §7.11).
type ControlledShutdown struct {
	Broker      kafka.BrokerID
	BrokerEpoch int64 // kafka.NoBrokerEpoch when not given
	Reply       func(err kafka.ErrorCode, remaining []kafka.TopicPartition)
}

func (ControlledShutdown) Kind() Kind     { return ControlledShutdownKind }
func (ControlledShutdown) Name() string   { return "ControlledShutdown" }
func (e ControlledShutdown) Details() any { return sender{e.Broker, e.BrokerEpoch} }
func (e ControlledShutdown) Refuse()      { e.Reply(kafka.StaleControllerEpoch, nil) }

// AlterReassignments starts or cancels moves (spec/controller.md §7.9).
type AlterReassignments struct {
	Partitions []ReassignmentRow // in the order asked
	Reply      func(top kafka.ErrorCode, rows []RowError)
}

func (AlterReassignments) Kind() Kind     { return AlterPartitionReassignmentKind }
func (AlterReassignments) Name() string   { return "ApiPartitionReassignment" }
func (e AlterReassignments) Details() any { return e.Partitions }
func (e AlterReassignments) Refuse()      { e.Reply(kafka.NotController, nil) }

// ReassignmentRow is one requested target. Cancel stands for the null replica list.
type ReassignmentRow struct {
	Partition kafka.TopicPartition
	Target    []kafka.BrokerID
	Cancel    bool
}

// RowError answers the row of the same index; Message may be "".
type RowError struct {
	Error   kafka.ErrorCode
	Message string
}

// ListReassignments asks for moves in progress; All ignores Partitions.
type ListReassignments struct {
	Partitions []kafka.TopicPartition
	All        bool
	Reply      func(top kafka.ErrorCode, rows []OngoingReassignment)
}

func (ListReassignments) Kind() Kind   { return ListPartitionReassignmentKind }
func (ListReassignments) Name() string { return "ListPartitionReassignments" }
func (e ListReassignments) Refuse()    { e.Reply(kafka.NotController, nil) }

// OngoingReassignment is one move in progress.
type OngoingReassignment struct {
	Partition kafka.TopicPartition
	kafka.ReplicaAssignment
}

// ElectLeaders asks for elections (spec/controller.md §7.8). All takes every
// partition and leaves ELECTION_NOT_NEEDED rows out of the answer.
type ElectLeaders struct {
	Partitions []kafka.TopicPartition
	All        bool
	Unclean    bool
	Reply      func(top kafka.ErrorCode, rows []ElectionResult)
}

func (ElectLeaders) Kind() Kind     { return ManualLeaderBalanceKind }
func (ElectLeaders) Name() string   { return "ReplicaLeaderElection" }
func (e ElectLeaders) Details() any { return e.Partitions }
func (e ElectLeaders) Refuse() {
	if e.All { // there are no rows to carry the error
		e.Reply(kafka.NotController, nil)
		return
	}
	rows := make([]ElectionResult, len(e.Partitions))
	for i, tp := range e.Partitions {
		rows[i] = ElectionResult{tp, RowError{Error: kafka.NotController}}
	}
	e.Reply(kafka.NoError, rows)
}

// ElectionResult answers one partition.
type ElectionResult struct {
	Partition kafka.TopicPartition
	RowError
}

// AllocateProducerIDs asks for a block of producer ids (spec/controller.md §7.17).
type AllocateProducerIDs struct {
	Broker      kafka.BrokerID
	BrokerEpoch int64
	Reply       func(err kafka.ErrorCode, start int64, length int32)
}

func (AllocateProducerIDs) Kind() Kind     { return Idle }
func (AllocateProducerIDs) Name() string   { return "AllocateProducerIds" }
func (e AllocateProducerIDs) Details() any { return sender{e.Broker, e.BrokerEpoch} }
func (e AllocateProducerIDs) Refuse()      { e.Reply(kafka.NotController, 0, 0) }

// CreateTopics creates topics, with the checks of spec/admin-api.md §2 in their order. Reply is called once the
// topics are written and their leaders announced.
type CreateTopics struct {
	Topics       []NewTopic
	ValidateOnly bool
	Reply        func(rows []NewTopicResult)
}

func (CreateTopics) Kind() Kind     { return TopicChangeKind }
func (CreateTopics) Name() string   { return "CreateTopics" }
func (e CreateTopics) Details() any { return e.Topics }
func (e CreateTopics) Refuse() {
	e.Reply(slices.Repeat([]NewTopicResult{{RowError: notController, Partitions: -1, ReplicationFactor: -1}}, len(e.Topics)))
}

// NewTopic is one topic to create. Assignment nil asks for an automatic one.
type NewTopic struct {
	Name              string
	Partitions        int32 // -1: the default
	ReplicationFactor int16 // -1: the default
	Assignment        map[int32][]kafka.BrokerID
	Configs           map[string]string
}

// NewTopicResult answers the row of the same index.
type NewTopicResult struct {
	RowError
	Pending           bool // some partition has no leader yet
	ID                kafka.TopicID
	Partitions        int32
	ReplicationFactor int16
	Configs           map[string]string
}

// CreatePartitions adds partitions (spec/admin-api.md §4).
type CreatePartitions struct {
	Topics       []MorePartitions
	ValidateOnly bool
	Reply        func(rows []MorePartitionsResult)
}

func (CreatePartitions) Kind() Kind     { return TopicChangeKind }
func (CreatePartitions) Name() string   { return "CreatePartitions" }
func (e CreatePartitions) Details() any { return e.Topics }
func (e CreatePartitions) Refuse() {
	e.Reply(slices.Repeat([]MorePartitionsResult{{RowError: notController}}, len(e.Topics)))
}

// MorePartitionsResult answers the row of the same index.
type MorePartitionsResult struct {
	RowError
	Pending bool // some partition, old or new, has no leader yet
}

// MorePartitions is a topic's new partition count. A nil Assignment requests automatic placement.
type MorePartitions struct {
	Topic      string
	Count      int32
	Assignment [][]kafka.BrokerID
}

// DeleteTopics marks topics for deletion (spec/admin-api.md §3).
type DeleteTopics struct {
	Topics []TopicRef
	Reply  func(rows []DeletedTopic)
}

func (DeleteTopics) Kind() Kind     { return TopicDeletionKind }
func (DeleteTopics) Name() string   { return "DeleteTopics" }
func (e DeleteTopics) Details() any { return e.Topics }
func (e DeleteTopics) Refuse() {
	rows := make([]DeletedTopic, len(e.Topics))
	for i, t := range e.Topics {
		rows[i] = DeletedTopic{RowError: notController, Name: t.Name, ID: t.ID}
	}
	e.Reply(rows)
}

// TopicRef is a topic by name, or by id when Name is "".
type TopicRef struct {
	Name string
	ID   kafka.TopicID
}

// DeletedTopic answers the row of the same index.
type DeletedTopic struct {
	RowError
	Pending bool // marked, but deletion has not started
	Name    string
	ID      kafka.TopicID
}

// Describe asks what a client's Metadata or DescribeCluster needs. A
// controller standing by answers it from ZooKeeper, without topics.
type Describe struct {
	Topics []TopicRef
	All    bool
	Reply  func(Cluster)
}

func (Describe) Kind() Kind   { return Idle }
func (Describe) Name() string { return "Describe" }
func (e Describe) Refuse()    { e.Reply(Cluster{Controller: kafka.NoController}) }

// Cluster is the answer to Describe. Brokers has the live ones and, if it has
// a listener, the controller itself. Topics answers the refs in order, or all
// topics by name.
type Cluster struct {
	ID         string
	Controller kafka.BrokerID
	Brokers    []kafka.Broker
	Topics     []TopicDescription
}

// TopicDescription is one topic; Error is UNKNOWN_TOPIC_OR_PARTITION,
// UNKNOWN_TOPIC_ID or none. Topics being deleted are unknown.
type TopicDescription struct {
	Error      kafka.ErrorCode
	Name       string
	ID         kafka.TopicID
	Partitions []control.PartitionState // those with leadership, sorted
}
