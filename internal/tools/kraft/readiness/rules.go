package readiness

import (
	"fmt"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
)

// Consequences that several rules share.
const (
	diesInCopy    = "the KRaft controller dies during the copy, which leaves the cluster without a controller"
	neverBegins   = "the KRaft controller retries forever, and the migration never begins"
	stuckInSync   = "the KRaft controller gets stuck after the copy, and brokers hear nothing from it"
	failsToStart  = "the server does not start"
	formatsAnew   = "empty its metadata directory and format it again"
	beforeTheCopy = "the metadata has not been migrated yet"
)

// rule is one kind of finding. Its name never changes its meaning.
type rule struct {
	name     string
	severity report.Severity
	find     func(*look)
	meaning  string // short enough for a line of --help
}

// rules has all rules. Tests and the specification cite them by their numbers, and each number needs a test.
var rules = []rule{
	{"migration-left-over", report.Error, findMigrationLeftOver, "a new quorum would delete every topic"},              // K-001: Strimzi issue 11262
	{"migration-null", report.Error, findMigrationNull, "/migration is empty or unusable"},                             // K-002: KAFKA-19480, fixed in 3.9.2
	{"topic-without-id", report.Error, findTopicWithoutID, "a topic has no topic id"},                                  // K-003
	{"topic-unreadable", report.Error, findTopicUnreadable, "a topic's znode is empty or unusable"},                    // K-004
	{"replica-on-missing-broker", report.Error, findMissingBroker, "a broker with replicas is not registered"},         // K-005
	{"invalid-broker-id", report.Error, findInvalidBrokerID, "a child of /brokers/ids is not a number"},                // K-006
	{"controller-epoch-missing", report.Error, findEpochMissing, "/controller_epoch is missing"},                       // K-007
	{"duplicate-topic-id", report.Error, findDuplicateTopicID, "two topics have the same id"},                          // K-008
	{"empty-replicas", report.Error, findEmptyReplicas, "a replica list is empty"},                                     // K-009
	{"quota-malformed", report.Error, findQuotaMalformed, "a quota is not a usable number"},                            // K-010
	{"quota-unknown-key", report.Error, findQuotaUnknownKey, "a key among quotas is not a quota"},                      // K-011
	{"scram-malformed", report.Error, findSCRAMMalformed, "a SCRAM credential is unusable"},                            // K-012
	{"acl-malformed", report.Error, findACLMalformed, "a Kafka ACL is unusable"},                                       // K-013
	{"acl-unknown-type", report.Warning, findACLUnknownType, "ACLs are below no resource type"},                        // K-014
	{"config-of-no-broker", report.Error, findConfigOfNoBroker, "a child of /config/brokers is not an id"},             // K-015
	{"password-encoded", report.Error, findPasswordEncoded, "controllers cannot decrypt a password"},                   // K-016: KAFKA-14801
	{"delegation-token-key", report.Warning, findTokenKey, "controllers lack the key of the tokens"},                   // K-017
	{"producer-ids-malformed", report.Error, findProducerIDsMalformed, "the block of producer ids is unusable"},        // K-018
	{"no-auth", report.Error, findNoAuth, "controllers need a ZooKeeper login"},                                        // K-019
	{"state-made-up", report.Error, findStateMadeUp, "KRaft would invent a leader and an ISR"},                         // K-020
	{"deletion-pending", report.Warning, findDeletionPending, "a topic is marked for deletion"},                        // K-021: KAFKA-15605
	{"request-left-over", report.Warning, findRequestLeftOver, "a request remains below /admin"},                       // K-022
	{"reassignment-running", report.Warning, findReassignment, "replicas are being moved"},                             // K-023
	{"config-without-topic", report.Info, findConfigWithoutTopic, "a configuration belongs to no topic"},               // K-024
	{"znode-near-limit", report.Warning, findNearLimit, "a payload is too large for dual write"},                       // K-025
	{"epoch-may-fall-behind", report.Info, findLowEpoch, "a rollback may need a higher epoch"},                         // K-026: KAFKA-20488
	{"value-too-long", report.Error, findValueTooLong, "a setting has over 32767 bytes"},                               // K-027
	{"kraft-controller-left-over", report.Error, findKRaftControllerLeftOver, "a silent KRaft node holds /controller"}, // K-028
	{"config-malformed", report.Error, findConfigMalformed, "a topic or broker config is unusable"},                    // K-029
	{"version-mismatch", report.Error, findVersionMismatch, "protocol and metadata versions differ"},                   // K-030
	{"broker-id-generated", report.Error, findGeneratedID, "a broker has no fixed broker.id"},                          // K-031
	{"node-id-taken", report.Error, findNodeIDTaken, "a controller has the id of a broker"},                            // K-032
	{"listener-name", report.Error, findListenerName, "controllers use the wrong listener"},                            // K-033: KAFKA-16468
	{"controller-listener", report.Error, findControllerListener, "a server cannot reach the quorum"},                  // K-034
	{"control-plane-listener", report.Warning, findControlPlaneListener, "KRaft has no control plane listener"},        // K-035: KAFKA-17788
	{"several-log-dirs", report.Warning, findSeveralLogDirs, "a broker has several log directories"},                   // K-036: KAFKA-16431
	{"log-without-topic-id", report.Error, findLogWithoutTopicID, "a log has no partition.metadata"},                   // K-037: KAFKA-21022
	{"authorizer", report.Error, findAuthorizer, "a KRaft server lacks a KRaft authorizer"},                            // K-038
	{"combined-roles", report.Error, findCombinedRoles, "a controller is also a broker"},                               // K-039
	{"quorum-not-migrating", report.Error, findQuorumNotMigrating, "a controller is not set up to migrate"},            // K-040
	{"cluster-id-mismatch", report.Error, findClusterIDMismatch, "meta.properties names another cluster"},              // K-041
	{"alter-config-policy", report.Warning, findPolicy, "policies move to the controllers"},                            // K-042: KAFKA-19026
	{"file-encoding", report.Warning, findFileEncoding, "Kafka would misread a properties file"},                       // K-043
	{"token-malformed", report.Error, findTokenMalformed, "a delegation token is unusable"},                            // K-044
	{"setting-invalid", report.Error, findSettingInvalid, "Kafka refuses a setting for KRaft"},                         // K-045
	{"setting-differs", report.Error, findSettingDiffers, "controllers would change a setting"},                        // K-046
	{"broker-login", report.Error, findBrokerLogin, "controllers cannot log in to brokers"},                            // K-047
	{"quorum-login", report.Error, findQuorumLogin, "the quorum would refuse a server"},                                // K-048
	{"voters-differ", report.Error, findVotersDiffer, "a server has the wrong voters"},                                 // K-049
	{"node-id-changed", report.Error, findNodeIDChanged, "a broker's file has the wrong id"},                           // K-050
	{"broker-out-of-step", report.Error, findBrokerOutOfStep, "a broker's mode does not fit the phase"},                // K-051
	{"finalize-too-early", report.Error, findFinalizeTooEarly, "controllers still need ZooKeeper"},                     // K-052: last, because other errors are obstacles
}

// Names returns the names of the findings, without those of doctor.
func Names() (names []string) {
	for _, r := range rules {
		names = append(names, r.name)
	}
	return names
}

// Help returns the list of findings for a help page.
func Help() string {
	var b strings.Builder
	b.WriteString("Findings of kraft check, which also reports the errors above:")
	for _, r := range rules {
		fmt.Fprintf(&b, "\n  %-27s %-8s %s", r.name, r.severity, r.meaning)
	}
	return b.String()
}
