package timeline

import (
	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// byName has, for each of Kafka's event names, its subject and what must have happened.
var byName = map[string]struct{ subject, words string }{
	"Startup":                            {"controller", "a candidate for controller started"},
	"ControllerChange":                   {"controller", "/controller changed"},
	"Reelect":                            {"controller", "/controller was deleted"},
	"Clearance":                          {"controller", "a candidate checked whether it may be the controller"},
	"Expire":                             {"controller", "a controller's session ended"},
	"ShutdownEventThread":                {"controller", "a controller is shutting down"},
	"BrokerChange":                       {"broker", "the registered brokers changed"},
	"BrokerModifications":                {"broker", "a broker changed its registration"},
	"ControlledShutdown":                 {"broker", "a broker asked for a controlled shutdown"},
	"LogDirEventNotification":            {"broker", "a broker reported a failed log directory"},
	"DisksDescribed":                     {"broker", "a broker listed the replicas on its disks"},
	"DisksOverdue":                       {"broker", "a broker was due to list the replicas on its disks"},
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
	"DeletionNotesFound":                 {"reassignment", "an earlier controller had left replicas to delete"},
	"ZkPartitionReassignment":            {"reassignment", zkpaths.ReassignPartitions + " was written"},
	"ApiPartitionReassignment":           {"reassignment", "a client asked for a reassignment"},
	"PartitionReassignmentIsrChange":     {"reassignment", "the ISR of a partition changed during its reassignment"},
	"FenceTimeout":                       {"reassignment", "a broker did not confirm a step of a reassignment in time"},
	"ConfirmTimeout":                     {"broker", "a broker did not confirm a request in time"},
	"ReplicaLeaderElection":              {"leader", "an election was requested"},
	"AutoPreferredReplicaLeaderElection": {"leader", "the automatic leader rebalance"},
	"UncleanLeaderElectionEnable":        {"leader", "unclean elections were enabled"},
	"TopicUncleanLeaderElectionEnable":   {"leader", "unclean elections were enabled for a topic"},
	"IsrChangeNotification":              {"isr", "a leader announced its ISR changes to the controller"},
	"AlterPartitionReceived":             {"isr", "a leader asked the controller to change an ISR"},
	ISRChangeEvent:                       {"isr", "a leader changed an ISR"},
	eventlog.ProposalEvent:               {"isr", "a leader proposed an ISR change that it did not see confirmed"},
	eventlog.AnnouncementEvent:           {"isr", "a leader announced its ISR changes"},
	FaultEvent:                           {"fault", "a fault was injected"},
	AutoTopicEvent:                       {"topic", "a broker created a topic for a client"},
	GroupEvent:                           {"group", "a consumer group changed"},
	RefusalEvent:                         {"problem", "a client was refused"},
	RecordsLostEvent:                     {"problem", "acknowledged records were lost"},
	RecordsBackEvent:                     {"problem", "lost records are back"},
	LossesUncertainEvent:                 {"problem", "the list of lost records may be wrong"},
	TruncationEvent:                      {"problem", "a follower dropped committed records"},
	ReplacedLeaderEvent:                  {"leader", "a replaced leader truncated its log"},
}

// Subject returns what the event is about: controller, broker, topic, reassignment, leader, isr, fault, group, problem or "".
func (e *Event) Subject() string { return byName[e.Name].subject }
