package replay

import "github.com/zkcontroller/zkcontroller/internal/inspect/timeline"

// method010 is a step in Kafka 0.10.2, whose controller has listeners in place of events.
type method010 struct {
	name  string // "" if that release lacks the step
	calls string // the methods to which a listener hands its work
}

// methods010 has the rows of methods that differ in 0.10.2.
var methods010 = map[string]method010{
	"TopicChange":                        {"TopicChangeListener", "onNewTopicCreation"},
	"BrokerChange":                       {"BrokerChangeListener", "onBrokerStartup or onBrokerFailure"},
	"ZkPartitionReassignment":            {"PartitionsReassignedListener", "initiateReassignReplicasForTopicPartition"},
	"IsrChangeNotification":              {"IsrChangeNotificationListener", "updateLeaderAndIsrCache"},
	"TopicDeletion":                      {"DeleteTopicsListener", "enqueueTopicsForDeletion"},
	"PartitionModifications":             {"PartitionModificationsListener", "onNewPartitionCreation"},
	"PartitionReassignmentIsrChange":     {"ReassignedPartitionsIsrChangeListener", "onPartitionReassignment"},
	"ReplicaLeaderElection":              {"PreferredReplicaElectionListener", "onPreferredReplicaElection"},
	"AutoPreferredReplicaLeaderElection": {"KafkaController.checkAndTriggerPartitionRebalance", "onPreferredReplicaElection"},
	"ControllerChange":                   {name: "LeaderChangeListener.handleDataChange"},
	"Reelect":                            {name: "LeaderChangeListener.handleDataDeleted"},
	"Expire":                             {name: "SessionExpirationListener"},
	"Startup":                            {name: "KafkaController.startup"},
	"ControlledShutdown":                 {name: "KafkaController.shutdownBroker"},

	"LeaderAndIsrResponseReceived":             {name: "RequestSendThread.doWork"},
	"UpdateMetadataResponseReceived":           {name: "RequestSendThread.doWork"},
	"TopicDeletionStopReplicaResponseReceived": {name: "TopicDeletionManager.deleteTopicStopReplicaCallback"},

	stepRegisters:      {name: "ZookeeperLeaderElector.elect"},
	stepFirstLeader:    {name: "PartitionStateMachine.initializeLeaderAndIsrForPartition"},
	stepElectOffline:   {name: "OfflinePartitionLeaderSelector"},
	stepElectReassign:  {name: "ReassignedPartitionLeaderSelector"},
	stepElectPreferred: {name: "PreferredReplicaPartitionLeaderSelector"},
	stepElectShutdown:  {name: "ControlledShutdownLeaderSelector"},
	stepRemovesFromISR: {name: "KafkaController.removeReplicaFromIsr"},
	stepSends:          {name: "ControllerBrokerRequestBatch.sendRequestsToBrokers"},
	stepSavesReplicas:  {name: "KafkaController.updateAssignedReplicasForPartition"},
	stepSavesAndNotes:  {name: "KafkaController.updateAssignedReplicasForPartition"},
	stepAwaitsReplica:  {name: "KafkaController.areReplicasInIsr"},
	stepRemovesPlan:    {name: "KafkaController.removePartitionFromReassignedPartitions"},
	stepFindsCaughtUp:  {name: "Partition.maybeExpandIsr"},

	timeline.TruncationEvent:     {name: "ReplicaFetcherThread.handleOffsetOutOfRange"},
	timeline.ReplacedLeaderEvent: {name: "ReplicaManager.makeFollowers"},

	stepFenced:                         {},
	stepAwaitsAnswer:                   {},
	stepConfirmed:                      {},
	"AlterPartitionReceived":           {},
	"BrokerModifications":              {},
	"LogDirEventNotification":          {},
	"ApiPartitionReassignment":         {},
	"ListPartitionReassignments":       {},
	"UncleanLeaderElectionEnable":      {},
	"TopicUncleanLeaderElectionEnable": {},
	"AllocateProducerIds":              {},
}

// in010 returns the method under the name that it has in Kafka 0.10.
func (m Method) in010() Method {
	old, differs := methods010[m.Step]
	switch {
	case m.Kafka == "":
	case differs && old.name == "":
		m.addNote("not in 0.10")
	case differs:
		m.Kafka = old.name
	}
	if old.calls != "" {
		m.addNote("calls " + old.calls)
	}
	return m
}

func (m *Method) addNote(note string) {
	if m.Note != "" {
		m.Note += "; "
	}
	m.Note += note
}
