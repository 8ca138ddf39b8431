package roundtrips

// counts are numbers of sequential round trips.
type counts struct {
	waited int // until the last control request or reply is out; 0 if there is none
	total  int // until the controller is idle, with the echoes of its own writes and its timers
}

// table has the counts at 10 and at 10 000 partitions. Lower one when you remove a round trip. Raise one only if
// safety needs it, and say why in the commit.
var table = []struct {
	name         string
	scenario     func(*rig)
	small, large counts
}{
	{"first start", firstStart, counts{0, 27}, counts{0, 27}},
	{"start without a controller", startWithoutController, counts{19, 25}, counts{27, 33}},
	{"failover", failover, counts{20, 26}, counts{28, 34}},
	{"failover with many topics", failoverManyTopics, counts{20, 26}, counts{34, 40}},
	{"failover with a dead broker", failoverDeadBroker, counts{24, 30}, counts{38, 44}},
	{"failover with a preflight", failoverWithPreflight, counts{23, 29}, counts{31, 37}},
	{"election after being fenced", electionAfterFencing, counts{29, 35}, counts{38, 44}},
	{"controller shutdown", controllerShutdown, counts{0, 4}, counts{0, 4}},
	{"describe on standby", describeOnStandby, counts{3, 3}, counts{3, 3}},

	{"controlled shutdown", controlledShutdown, counts{4, 4}, counts{9, 9}},
	{"broker death", brokerDeath, counts{6, 6}, counts{11, 11}},
	{"broker start", brokerStart, counts{2, 2}, counts{2, 2}},
	{"broker restart", brokerRestart, counts{6, 6}, counts{11, 11}},
	{"broker changes its endpoint", brokerChangesEndpoint, counts{1, 1}, counts{1, 1}},
	{"log dir event", logDirEvent, counts{7, 8}, counts{12, 13}},
	{"AllocateProducerIds", allocateProducerIDs, counts{2, 2}, counts{2, 2}},

	{"create a small topic", createSmallTopic, counts{2, 4}, counts{2, 4}},
	{"create a topic among many", createAmongManyTopics, counts{2, 4}, counts{2, 4}},
	{"create 25 topics one by one", createTopicsOneByOne, counts{51, 57}, counts{51, 54}},
	{"create a large topic", createLargeTopic, counts{2, 4}, counts{9, 10}},
	{"create a topic by znode", createTopicByZnode, counts{3, 3}, counts{6, 6}},
	{"CreatePartitions", createPartitions, counts{4, 5}, counts{7, 8}},
	{"add partitions by znode", addPartitionsByZnode, counts{4, 4}, counts{7, 7}},
	{"DeleteTopics", deleteTopics, counts{5, 12}, counts{3, 12}},
	{"delete topics by marker", deleteByMarker, counts{5, 11}, counts{3, 11}},
	{"delete a topic with a silent broker", deleteWithSilentBroker, counts{5, 12}, counts{3, 11}},
	{"delete a topic with linger", deleteWithLinger, counts{5, 12}, counts{3, 11}},

	{"start reassignments", startReassignments, counts{32, 37}, counts{10, 15}},
	{"complete reassignments", completeReassignments, counts{66, 73}, counts{15, 22}},
	{"start reassignments by znode", startReassignmentsByZnode, counts{32, 37}, counts{10, 15}},
	{"complete reassignments by znode", completeReassignmentsByZnode, counts{75, 96}, counts{15, 27}},
	{"complete reassignments before 2.7", completeReassignmentsByISRWatch, counts{67, 74}, counts{556, 563}},
	{"cancel reassignments", cancelReassignments, counts{92, 97}, counts{27, 32}},
	{"ListPartitionReassignments", listReassignments, counts{0, 0}, counts{0, 0}},

	{"preferred election", preferredElection, counts{2, 2}, counts{4, 4}},
	{"preferred election by znode", preferredElectionByZnode, counts{4, 9}, counts{6, 11}},
	{"automatic preferred election", automaticPreferredElection, counts{2, 2}, counts{4, 4}},
	{"unclean election", uncleanElection, counts{2, 2}, counts{6, 6}},
	{"AlterPartition", alterPartition, counts{1, 1}, counts{2, 2}},
	{"ISR change notification", isrChangeNotification, counts{3, 5}, counts{7, 9}},
	{"topic config allows unclean elections", topicConfigChange, counts{6, 6}, counts{6, 6}},
	{"broker config allows unclean elections", brokerConfigChange, counts{6, 6}, counts{10, 10}},
}
