package doctor

import (
	"fmt"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
)

// rule is one kind of finding. Its name never changes its meaning.
type rule struct {
	name     string
	severity report.Severity
	find     func(*check)
	meaning  string // short enough for a line of "help findings"
	remedy   string // a summary for docs/reference/doctor.md
}

// chrootNotAtEnd is applied by CheckConnect, before there is a cluster to check.
var chrootNotAtEnd = rule{"chroot-not-at-end", report.Error, nil, "the chroot is not at the end of ZooKeeper's address", "write the chroot once, after the last server"}

// noQuorum is applied by WithoutQuorum, when there is no session.
var noQuorum = rule{"zookeeper-no-quorum", report.Error, findNoQuorum, "ZooKeeper runs, but has no quorum", "restart no broker; start the other servers with their data"}

// sections has all rules. They are applied in order: under-replicated leaves out
// what isolated-broker has explained.
var sections = []struct {
	title string
	rules []rule
}{
	{"Address", []rule{
		chrootNotAtEnd,
		noQuorum,
		{"chroot-missing", report.Error, findChrootMissing, "the chroot does not exist", "use one of the chroots that `doctor` found"},
		{"no-kafka-here", report.Error, findNoKafka, "there is no Kafka cluster at this chroot", "use one of the chroots that `doctor` found"},
		{"zookeeper-servers-differ", report.Error, findServersDiffer, "ZooKeeper's servers hold different data (needs --probe)", "restart nothing; save each server's data, and join the others to the one with the right data"},
		{"zookeeper-server-down", report.Warning, findServerNotServing, "a ZooKeeper server is down or read-only (needs --probe)", "start it or repair its network, and restart no other member meanwhile"},
		{"data-lost", report.Error, findDataLost, "the topics of the brokers or of --baseline are gone", "leave the brokers alone, and start ZooKeeper on its latest data; if that is gone, use `recover`"},
	}},
	{"Znodes", []rule{
		{"no-auth", report.Warning, findNoAuth, "an ACL forbids reading or writing a znode", "give credentials, or reset the ACLs; this is an error if the controller needs the znode"},
		{"invalid-json", report.Error, findBadPayload, "a znode's data is not JSON", "repair the data, or delete the znode if it is a request; this is a warning for requests, configurations and an empty `/migration`"},
		{"wrong-type", report.Error, findBadPayload, "a znode's field has an unusable value", "as for `invalid-json`"},
		{"missing-field", report.Error, findBadPayload, "a znode lacks a required field", "as for `invalid-json`"},
		{"unsupported-version", report.Error, findBadPayload, "a znode has an unknown format version", "as for `invalid-json`"},
		{"topic-without-data", report.Error, findBadPayload, "a topic's znode is empty", "restore it with `--baseline`, or delete it if the topic has no partitions"},
		{"listener-without-protocol", report.Error, findBadPayload, "a listener has no security protocol", "correct `listener.security.protocol.map`"},
		{"fatal-setting", report.Error, findFatalSetting, "a setting keeps brokers from starting", "replace the value before any restart; this is a warning if it depends on the release"},
		{"znode-near-limit", report.Warning, findNearLimit, "a znode has reached 80% of the 1 MiB limit", "use a second topic, or raise `jute.maxbuffer` everywhere"},
		{"too-many-children", report.Warning, findTooManyChildren, "over 1000 notification znodes have piled up", "find the client that writes them, or elect a new controller"},
	}},
	{"Controller", []rule{
		{"no-controller", report.Error, findNoController, "there are brokers, but no controller", "start a Kafka broker or `run`"},
		{"controller-loop", report.Error, findControllerLoop, "the controller epoch keeps rising", "repair the znode on which each controller fails; their logs name it"},
		{"stale-controller", report.Warning, findStaleController, "/controller may belong to a dead process", "wait for the broker's old session to expire, or elect a new controller"},
		{"persistent-registration", report.Error, findPersistentRegistration, "/controller or a broker's znode is not ephemeral", "delete the znode"},
		{"kraft-controller", report.Error, findKRaftController, "a KRaft controller is active, but not in dual write", "read the KRaft controller's log; after a rollback, delete `/migration` and `/controller`; this is a warning once the migration is over"},
		{"migration-left-over", report.Error, findMigration, "/migration exists, but dual write is not running", "delete it after a rollback; this is a warning before the metadata is copied, or while a KRaft controller is active"},
		{"controller-epoch-missing", report.Error, findEpochMissing, "/controller_epoch is missing", "write the highest known epoch, and elect a new controller"},
		{"controller-epoch-behind", report.Error, findEpochBehind, "a partition's controller epoch exceeds /controller_epoch", "write the highest known epoch, and elect a new controller"},
		{"election-overdue", report.Error, findElectionOverdue, "a partition has no leader, though a replica could lead", "elect a new controller"},
		{"election-left-over", report.Warning, findElectionLeftOver, "/admin/preferred_replica_election was not removed", "elect a new controller, which holds the elections"},
		{"cluster-id-missing", report.Error, findClusterIDMissing, "/cluster/id is missing", "restore it from `meta.properties` or with `--baseline`"},
	}},
	{"Brokers", []rule{
		{"no-brokers", report.Error, findNoBrokers, "there are no registered brokers and no topics", "start the brokers; if ZooKeeper lost its data, use `recover` instead"},
		{"broker-down", report.Error, findBrokerDown, "a broker with replicas is not registered", "start it, or reassign its replicas"},
		{"unknown-broker", report.Error, findUnknownBroker, "a replica is assigned to a broker that may never have run", "start it, restore its `broker.id`, or reassign its replicas"},
		{"isolated-broker", report.Error, findIsolatedBroker, "a leader seems cut off from the other brokers", "repair the network before you stop the broker"},
		{"under-replicated", report.Error, findUnderReplicated, "a live broker is missing from ISRs", "wait, read the broker's log, give a dedicated controller a listener, or raise the leader epoch"},
		{"isr-flapping", report.Warning, findISRFlapping, "a follower keeps leaving and joining ISRs", "look for long garbage collections, a slow disk or a saturated network"},
		{"session-flapping", report.Warning, findSessionFlapping, "a broker keeps losing its ZooKeeper session", "look for restarts, long pauses or a bad link to ZooKeeper"},
		{"broker-without-replicas", report.Info, findIdleBroker, "a registered broker has no replicas", "balance the replicas"},
		{"invalid-broker-id", report.Error, findInvalidBrokerID, "a child of /brokers/ids is not a number", "delete the znode"},
		{"duplicate-endpoint", report.Error, findDuplicateEndpoint, "two brokers advertise one address", "correct `advertised.listeners`"},
		{"listener-missing", report.Warning, findListenerMissing, "a listener name is missing on some brokers", "add the listener or remove it everywhere; this is an error if no listener is on all brokers"},
		{"loopback-address", report.Warning, findLoopbackAddress, "a broker advertises localhost, but others do not", "correct `advertised.listeners`; this is an error if the broker is missing from ISRs"},
		{"rack-missing", report.Warning, findRackMissing, "only some brokers have a rack", "set `broker.rack`"},
		{"incompatible-features", report.Warning, findIncompatibleFeatures, "a broker lacks a feature that /feature requires", "upgrade it"},
	}},
	{"Found only by asking the brokers", answerRules},
	{"Topics", []rule{
		{"topic-vanished", report.Error, findTopicVanished, "a topic's znodes are gone, but it was not deleted", "before you restart any broker, restore the znodes with `recover topic`, or with the commands from `--baseline` or `--probe`"},
		{"replicas-edited", report.Error, findReplicasEdited, "a replica was added by hand since --baseline", "write the earlier list back, elect a new controller, and reassign"},
		{"partition-0-missing", report.Error, findPartitionZeroMissing, "a topic has no partition 0", "add the partition, and elect a new controller"},
		{"partition-gap", report.Error, findPartitionGap, "partition numbers are not consecutive", "add the missing partitions, and elect a new controller"},
		{"illegal-topic-name", report.Error, findIllegalName, "Kafka does not allow a topic's name", "copy the records and delete the topic"},
		{"name-collision", report.Warning, findNameCollision, "two topic names differ only in '.' and '_'", "accept shared metrics, or use another name"},
		{"topic-id-lost", report.Warning, findTopicIDLost, "a topic has no id, although other topics do", "restore the id with `--baseline` before the next failover"},
		{"duplicate-topic-id", report.Error, findDuplicateTopicID, "two topics have the same id", "delete the copy"},
		{"empty-replicas", report.Error, findEmptyReplicas, "a replica list is empty", "write a valid list, and elect a new controller"},
		{"duplicate-replica", report.Error, findDuplicateReplica, "a replica list names a broker twice", "write a valid list, and elect a new controller"},
		{"mixed-replication-factor", report.Warning, findMixedFactor, "a topic's partitions differ in their number of replicas", "reassign them to the highest or the most common number"},
		{"one-rack", report.Warning, findOneRack, "all replicas of a partition share a rack", "reassign across racks"},
		{"uneven-racks", report.Warning, findUnevenRacks, "replicas could be spread more evenly over the racks", "reassign evenly; this is only an info, unless it defeats `min.insync.replicas` and Kafka's placement would be better"},
		{"single-replica", report.Info, findSingleReplica, "a topic is not replicated", "raise the replication factor"},
		{"internal-topic-replicas", report.Warning, findInternalTopicReplicas, "an internal topic has too few replicas", "raise its replication factor"},
		{"internal-not-compacted", report.Warning, findInternalNotCompacted, "an internal topic is not compacted", "set `cleanup.policy=compact`"},
		{"min-isr-unreachable", report.Warning, findMinISRUnreachable, "min.insync.replicas exceeds the number of replicas", "change either number; this is an error if the leader answers, and is older than Kafka 3.7"},
		{"state-without-partition", report.Warning, findStrayStates, "a znode exists for a partition that its topic lacks", "delete the znode"},
		{"config-without-topic", report.Warning, findConfigWithoutTopic, "a configuration belongs to no topic", "delete it, unless brokers have the topic's records"},
	}},
	{"Partitions", []rule{
		{"offline-partition", report.Error, findOffline, "a partition has no leader and no live in-sync replica", "start an in-sync replica; otherwise elect uncleanly or start with empty replicas, both of which lose records"},
		{"no-leader-yet", report.Error, findNoLeaderYet, "no replica of a partition has ever been live", "start one of them, or assign live brokers"},
		{"under-min-isr", report.Error, findUnderMinISR, "the ISR is below min.insync.replicas", "get the missing replicas back in sync"},
		{"isr-outside-assignment", report.Error, findISROutsideAssignment, "a member of the ISR is not a replica", "wait for the leader, or restore the replica list"},
		{"leader-outside-isr", report.Error, findLeaderOutsideISR, "the leader is not in the ISR", "keep the leader if it acts as one, and otherwise clear it; then elect a new controller"},
		{"leader-recovering", report.Warning, findLeaderRecovering, "a leader was elected from outside the ISR", "nothing is needed; `timeline explain` describes the election"},
		{"leaders-unbalanced", report.Warning, findUnbalancedLeaders, "a broker leads under 90% of its preferred partitions", "elect the preferred leaders"},
	}},
	{"Operations in progress", []rule{
		{"reassignment-inconsistent", report.Error, findContradictoryReassignment, "the fields of a reassignment contradict each other, or it would end without a replica that is online", "empty `adding_replicas` and `removing_replicas`, and elect a new controller"},
		{"stuck-reassignment", report.Error, findStuckReassignment, "a reassignment waits for an unregistered broker", "start the broker, or cancel the reassignment"},
		{"request-ignored", report.Error, findRequestIgnored, "a requested reassignment has not begun", "elect a new controller, or withdraw the request"},
		{"unknown-partition", report.Warning, findUnknownPartition, "a reassignment names a partition that does not exist", "elect a new controller"},
		{"nothing-to-do", report.Warning, findNothingToDo, "a requested reassignment is already complete", "elect a new controller"},
		{"deletion-waits", report.Error, findDeletionWaits, "a topic's deletion waits for a broker", "start the broker, or remove its replicas from the assignment"},
		{"deletion-during-move", report.Error, findDeletionDuringMove, "a topic marked for deletion is being reassigned", "wait, or end the reassignment in the znodes and elect a new controller"},
		{"deletion-overdue", report.Error, findDeletionOverdue, "a topic's deletion has taken over 10 minutes", "repair a failed log directory, or elect a new controller"},
		{"deletion-without-topic", report.Warning, findDeletionWithoutTopic, "a topic marked for deletion does not exist", "delete the marker, and elect a new controller"},
		{"throttle-left-over", report.Warning, findThrottleLeftOver, "throttles are set, but no reassignment is running", "remove them with `reassign verify`"},
	}},
}

// Names returns the names of all findings.
func Names() (all []string) {
	for _, s := range sections {
		all = append(all, slicesx.Map(s.rules, func(r rule) string { return r.name })...)
	}
	return all
}

// Help returns the list of findings for a help page.
func Help() string {
	var b strings.Builder
	for _, s := range sections {
		fmt.Fprintf(&b, "\n\n%s:", s.title)
		for _, r := range s.rules {
			fmt.Fprintf(&b, "\n  %-26s %-8s %s", r.name, r.severity, r.meaning)
		}
	}
	return strings.TrimSpace(b.String())
}
