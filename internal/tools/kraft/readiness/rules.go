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

// rules is in the order of docs/reference/kraft.md#findings: the first is K-001.
var rules = []rule{
	{"migration-left-over", report.Error, findMigrationLeftOver, "a new quorum would delete every topic"},
	{"migration-null", report.Error, findMigrationNull, "/migration is empty or unusable"},
	{"topic-without-id", report.Error, findTopicWithoutID, "a topic has no topic id"},
	{"topic-unreadable", report.Error, findTopicUnreadable, "a topic's znode is empty or unusable"},
	{"replica-on-missing-broker", report.Error, findMissingBroker, "a broker with replicas is not registered"},
	{"invalid-broker-id", report.Error, findInvalidBrokerID, "a child of /brokers/ids is not a number"},
	{"controller-epoch-missing", report.Error, findEpochMissing, "/controller_epoch is missing"},
	{"duplicate-topic-id", report.Error, findDuplicateTopicID, "two topics have the same id"},
	{"empty-replicas", report.Error, findEmptyReplicas, "a replica list is empty"},
	{"quota-malformed", report.Error, findQuotaMalformed, "a quota is not a usable number"},
	{"quota-unknown-key", report.Error, findQuotaUnknownKey, "a key among quotas is not a quota"},
	{"scram-malformed", report.Error, findSCRAMMalformed, "a SCRAM credential is unusable"},
	{"acl-malformed", report.Error, findACLMalformed, "a Kafka ACL is unusable"},
	{"acl-unknown-type", report.Warning, findACLUnknownType, "ACLs are below no resource type"},
	{"config-of-no-broker", report.Error, findConfigOfNoBroker, "a child of /config/brokers is not an id"},
	{"password-encoded", report.Error, findPasswordEncoded, "controllers cannot decrypt a password"},
	{"delegation-token-key", report.Warning, findTokenKey, "controllers lack the key of the tokens"},
	{"producer-ids-malformed", report.Error, findProducerIDsMalformed, "the block of producer ids is unusable"},
	{"no-auth", report.Error, findNoAuth, "controllers need a ZooKeeper login"},
	{"state-made-up", report.Error, findStateMadeUp, "KRaft would invent a leader and an ISR"},
	{"deletion-pending", report.Warning, findDeletionPending, "a topic is marked for deletion"},
	{"request-left-over", report.Warning, findRequestLeftOver, "a request remains below /admin"},
	{"reassignment-running", report.Warning, findReassignment, "replicas are being moved"},
	{"config-without-topic", report.Info, findConfigWithoutTopic, "a configuration belongs to no topic"},
	{"znode-near-limit", report.Warning, findNearLimit, "a payload is too large for dual write"},
	{"epoch-may-fall-behind", report.Info, findLowEpoch, "a rollback may need a higher epoch"},
	{"value-too-long", report.Error, findValueTooLong, "a setting has over 32767 bytes"},
	{"kraft-controller-left-over", report.Error, findKRaftControllerLeftOver, "a silent KRaft node holds /controller"},
	{"config-malformed", report.Error, findConfigMalformed, "a topic or broker config is unusable"},
	{"version-mismatch", report.Error, findVersionMismatch, "protocol and metadata versions differ"},
	{"broker-id-generated", report.Error, findGeneratedID, "a broker has no fixed broker.id"},
	{"node-id-taken", report.Error, findNodeIDTaken, "a controller has the id of a broker"},
	{"listener-name", report.Error, findListenerName, "controllers use the wrong listener"},
	{"controller-listener", report.Error, findControllerListener, "a server cannot reach the quorum"},
	{"control-plane-listener", report.Warning, findControlPlaneListener, "KRaft has no control plane listener"},
	{"several-log-dirs", report.Warning, findSeveralLogDirs, "a broker has several log directories"},
	{"log-without-topic-id", report.Error, findLogWithoutTopicID, "a log has no partition.metadata"},
	{"authorizer", report.Error, findAuthorizer, "a KRaft server lacks a KRaft authorizer"},
	{"combined-roles", report.Error, findCombinedRoles, "a controller is also a broker"},
	{"quorum-not-migrating", report.Error, findQuorumNotMigrating, "a controller is not set up to migrate"},
	{"cluster-id-mismatch", report.Error, findClusterIDMismatch, "meta.properties names another cluster"},
	{"alter-config-policy", report.Warning, findPolicy, "policies move to the controllers"},
	{"file-encoding", report.Warning, findFileEncoding, "Kafka would misread a properties file"},
	{"token-malformed", report.Error, findTokenMalformed, "a delegation token is unusable"},
	{"setting-invalid", report.Error, findSettingInvalid, "Kafka refuses a setting for KRaft"},
	{"setting-differs", report.Error, findSettingDiffers, "controllers would change a setting"},
	{"broker-login", report.Error, findBrokerLogin, "controllers cannot log in to brokers"},
	{"quorum-login", report.Error, findQuorumLogin, "the quorum would refuse a server"},
	{"voters-differ", report.Error, findVotersDiffer, "a server has the wrong voters"},
	{"node-id-changed", report.Error, findNodeIDChanged, "a broker's file has the wrong id"},
	{"broker-out-of-step", report.Error, findBrokerOutOfStep, "a broker's mode does not fit the phase"},
	{"finalize-too-early", report.Error, findFinalizeTooEarly, "controllers still need ZooKeeper"}, // last: other errors are obstacles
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
