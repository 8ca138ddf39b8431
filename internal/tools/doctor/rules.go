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
	meaning  string // short enough for a line of --help
	remedy   string // a summary for docs/doctor.md
}

// chrootNotAtEnd is applied by CheckConnect, before there is a cluster to check.
var chrootNotAtEnd = rule{"chroot-not-at-end", report.Error, nil, "a chroot comes before the last server", "write it once, at the end"}

// sections has all rules. They are applied in order: under-replicated leaves out
// what isolated-broker has explained.
var sections = []struct {
	title string
	rules []rule
}{
	{"Address", []rule{
		chrootNotAtEnd,
		{"chroot-missing", report.Error, findChrootMissing, "the chroot does not exist", "use one of the chroots that were found"},
		{"no-kafka-here", report.Error, findNoKafka, "no cluster is at this chroot", "use one of the chroots that were found"},
		{"data-lost", report.Error, findDataLost, "unlike --since: no topics, another id", "touch no broker; start ZooKeeper on its latest data"},
	}},
	{"Znodes", []rule{
		{"no-auth", report.Warning, findNoAuth, "an ACL forbids reading or writing", "give credentials, or reset the ACLs; an error if the controller needs the node"},
		{"invalid-json", report.Error, findBadPayload, "a payload is not JSON", "repair it, or delete a request; a warning for requests and configurations"},
		{"wrong-type", report.Error, findBadPayload, "a field has an unusable value", "as for `invalid-json`"},
		{"missing-field", report.Error, findBadPayload, "a payload lacks a required field", "as for `invalid-json`"},
		{"unsupported-version", report.Error, findBadPayload, "a payload has an unknown version", "as for `invalid-json`"},
		{"topic-without-data", report.Error, findBadPayload, "a topic's znode is empty", "restore it with `--since`; delete it if it has no partitions"},
		{"listener-without-protocol", report.Error, findBadPayload, "a listener has no security protocol", "correct `listener.security.protocol.map`"},
		{"fatal-setting", report.Error, findFatalSetting, "a setting keeps brokers from starting", "replace the value before any restart; a warning if it depends on the release"},
		{"znode-near-limit", report.Warning, findNearLimit, "a payload is at 80% of the 1 MiB limit", "use a second topic, or raise `jute.maxbuffer` everywhere"},
		{"too-many-children", report.Warning, findTooManyChildren, "over 1000 notifications have piled up", "find the writer; new election"},
	}},
	{"Controller", []rule{
		{"no-controller", report.Error, findNoController, "there are brokers, but no controller", "start a Kafka broker or `run`"},
		{"stale-controller", report.Warning, findStaleController, "the controller's broker has a new session", "wait for the old one to expire; new election"},
		{"persistent-registration", report.Error, findPersistentRegistration, "a registration is not ephemeral", "delete it"},
		{"kraft-controller", report.Error, findKRaftController, "KRaft is in charge, not in dual write", "read the KRaft controller's log; after a rollback, delete `/migration` and `/controller`; a warning once the migration is over"},
		{"migration-left-over", report.Error, findMigration, "/migration exists outside dual write", "delete it after a rollback; only a warning before the copy or while KRaft is in charge"},
		{"controller-epoch-missing", report.Error, findEpochMissing, "/controller_epoch is missing", "write the highest known epoch; new election"},
		{"controller-epoch-behind", report.Error, findEpochBehind, "a state has a higher controller epoch", "write the highest known epoch; new election"},
		{"election-overdue", report.Error, findElectionOverdue, "no leader, though a replica could lead", "new election"},
		{"election-left-over", report.Warning, findElectionLeftOver, "a preferred election request remains", "delete it"},
		{"cluster-id-missing", report.Error, findClusterIDMissing, "/cluster/id is missing", "restore it from `meta.properties` or with `--since`"},
	}},
	{"Brokers", []rule{
		{"no-brokers", report.Error, findNoBrokers, "no broker is registered; no topics", "start the brokers, unless ZooKeeper lost its data"},
		{"broker-down", report.Error, findBrokerDown, "a broker with replicas is not registered", "start it, or move its replicas"},
		{"unknown-broker", report.Error, findUnknownBroker, "the same, with no sign that it ever ran", "start it, restore its `broker.id`, or move its replicas"},
		{"isolated-broker", report.Error, findIsolatedBroker, "a leader shares no ISR with the others", "repair the network; do not stop it first"},
		{"under-replicated", report.Error, findUnderReplicated, "a live broker is missing from ISRs", "wait; read its log; give `run` a listener; new election"},
		{"broker-without-replicas", report.Info, findIdleBroker, "a registered broker has no replicas", "balance the replicas"},
		{"invalid-broker-id", report.Error, findInvalidBrokerID, "a child of /brokers/ids is not a number", "delete it"},
		{"duplicate-endpoint", report.Error, findDuplicateEndpoint, "two brokers advertise one address", "correct `advertised.listeners`"},
		{"listener-missing", report.Warning, findListenerMissing, "only some brokers have a listener", "add it or take it out; an error if no listener is on all brokers"},
		{"loopback-address", report.Warning, findLoopbackAddress, "localhost among other hosts", "correct `advertised.listeners`; an error if the broker is missing from ISRs"},
		{"rack-missing", report.Warning, findRackMissing, "only some brokers have a rack", "set `broker.rack`"},
		{"incompatible-features", report.Warning, findIncompatibleFeatures, "a broker lacks a finalized feature", "upgrade it"},
	}},
	{"What the brokers answer", answerRules},
	{"Topics", []rule{
		{"topic-vanished", report.Error, findTopicVanished, "a topic is gone without a deletion", "restore it with `--since` or `--probe`; restart no broker before"},
		{"replicas-edited", report.Error, findReplicasEdited, "a replica was added by hand (--since)", "write the earlier list back; new election; reassign"},
		{"partition-0-missing", report.Error, findPartitionZeroMissing, "a topic has no partition 0", "add it; new election"},
		{"partition-gap", report.Error, findPartitionGap, "partition numbers are not consecutive", "add the missing ones; new election"},
		{"illegal-topic-name", report.Error, findIllegalName, "Kafka does not allow a topic's name", "copy the records and delete the topic"},
		{"name-collision", report.Warning, findNameCollision, "names differ only in '.' and '_'", "accept shared metrics, or use another name"},
		{"topic-id-lost", report.Warning, findTopicIDLost, "a topic has no id, while others do", "restore it with `--since` before the next failover"},
		{"duplicate-topic-id", report.Error, findDuplicateTopicID, "two topics have the same id", "delete the copy"},
		{"empty-replicas", report.Error, findEmptyReplicas, "a replica list is empty", "write a valid list; new election"},
		{"duplicate-replica", report.Error, findDuplicateReplica, "a replica list names a broker twice", "write a valid list; new election"},
		{"mixed-replication-factor", report.Warning, findMixedFactor, "replica lists of a topic differ in length", "reassign to the greatest or the most common length"},
		{"one-rack", report.Warning, findOneRack, "all replicas of a partition share a rack", "reassign across racks"},
		{"uneven-racks", report.Warning, findUnevenRacks, "replicas could be spread more evenly over the racks", "reassign evenly; only a note unless it defeats min.insync.replicas and Kafka would do better"},
		{"single-replica", report.Info, findSingleReplica, "a topic is not replicated", "raise the replication factor"},
		{"internal-topic-replicas", report.Warning, findInternalTopicReplicas, "one broker's stop halts consumer groups", "raise the replication factor of Kafka's own topic"},
		{"internal-not-compacted", report.Warning, findInternalNotCompacted, "Kafka's own topic is not compacted", "set `cleanup.policy=compact`"},
		{"min-isr-unreachable", report.Warning, findMinISRUnreachable, "min.insync.replicas exceeds the replicas", "change either number"},
		{"state-without-partition", report.Warning, findStrayStates, "a partition's znode is not assigned", "delete it"},
		{"config-without-topic", report.Warning, findConfigWithoutTopic, "a configuration belongs to no topic", "delete it, unless brokers have the topic's records"},
	}},
	{"Partitions", []rule{
		{"offline-partition", report.Error, findOffline, "no leader and no live in-sync replica", "start one; else elect uncleanly or start empty, which both lose records"},
		{"no-leader-yet", report.Error, findNoLeaderYet, "no replica has ever been live", "start one, or assign live brokers"},
		{"under-min-isr", report.Error, findUnderMinISR, "the ISR is below min.insync.replicas", "get the missing replicas back in sync"},
		{"isr-outside-assignment", report.Error, findISROutsideAssignment, "a member of the ISR is not a replica", "wait for the leader, or restore the replica list"},
		{"leader-outside-isr", report.Error, findLeaderOutsideISR, "the leader is not in the ISR", "clear the leader; new election"},
		{"leader-recovering", report.Warning, findLeaderRecovering, "an unclean election has taken place", "none; `timeline explain` describes it"},
		{"leaders-unbalanced", report.Warning, findUnbalancedLeaders, "a broker leads under 90% of its share", "elect the preferred leaders"},
	}},
	{"Operations in progress", []rule{
		{"stuck-reassignment", report.Error, findStuckReassignment, "a move waits for an unregistered broker", "start it, or cancel the move"},
		{"request-ignored", report.Error, findRequestIgnored, "a requested move has not begun", "new election, or withdraw it"},
		{"unknown-partition", report.Warning, findUnknownPartition, "a requested partition does not exist", "new election"},
		{"nothing-to-do", report.Warning, findNothingToDo, "a requested move is already complete", "new election"},
		{"deletion-waits", report.Error, findDeletionWaits, "a deletion waits for a broker", "start it, or drop its replicas from the assignment"},
		{"deletion-during-move", report.Error, findDeletionDuringMove, "a topic to be deleted is being reassigned", "wait, or end the move in the znodes; new election"},
		{"deletion-overdue", report.Error, findDeletionOverdue, "a deletion marker is over 10 minutes old", "repair a failed log directory; new election"},
		{"deletion-without-topic", report.Warning, findDeletionWithoutTopic, "a deletion marker belongs to no topic", "delete it"},
		{"throttle-left-over", report.Warning, findThrottleLeftOver, "throttles are set, but nothing moves", "remove them with `reassign verify`"},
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
