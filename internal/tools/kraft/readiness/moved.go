package readiness

import "github.com/zkcontroller/zkcontroller/internal/inspect/report"

// MovedSetting is a key that the cluster takes from the brokers' files before the
// copy, and from the file of the active KRaft controller after it.
type MovedSetting struct {
	Key     string
	Default string // in Kafka 3.9; "" if there is none
	Secret  bool

	// A setting without an effect is compared by a rule of its own.
	severity report.Severity
	effect   string // what the controller does with it
}

const (
	keyUnclean          = "unclean.leader.election.enable"
	keyTokenKey         = "delegation.token.secret.key"
	keyOldTokenKey      = "delegation.token.master.key"
	keyCreatePolicy     = "create.topic.policy.class.name"
	keyAlterPolicy      = "alter.config.policy.class.name"
	keyPrincipalBuilder = "principal.builder.class"

	forNewTopics  = "topics that are created without a count get the controller's value"
	forRebalance  = "the controller's value decides whether and when leaders return to their preferred replicas"
	forPrincipals = "the controller may see other principals than the brokers do, and refuse their requests"
	forTokens     = "delegation tokens expire by the controller's value"
	forQuotas     = "the controller enforces controller_mutation_rate with its own value"
	forPasswords  = "the controller encrypts the passwords that it writes to ZooKeeper with its own value"
	forValidation = "brokers keep applying theirs, but the controller checks topic settings against its own and reports that for new topics"
)

// MovedSettings lists what ControllerServer, ControllerApis and their helpers read in
// Kafka 3.9.1. A controller needs the brokers' value of each, with one exception:
// StandardAuthorizer takes the place of AclAuthorizer. Listeners, logins and
// zookeeper.* are not listed, because their keys depend on the cluster.
var MovedSettings = []MovedSetting{
	{"default.replication.factor", "1", false, report.Error, forNewTopics},
	{"num.partitions", "1", false, report.Error, forNewTopics},
	{"delete.topic.enable", "true", false, report.Error, "the controller's value decides whether topics can be deleted"},
	{keyUnclean, "false", false, report.Error, "the controller's value decides whether a replica that lacks records may become leader"},
	{"auto.leader.rebalance.enable", "true", false, report.Warning, forRebalance},
	{"leader.imbalance.check.interval.seconds", "300", false, report.Warning, forRebalance},
	{"remote.log.storage.system.enable", "false", false, report.Error, "the controller's value decides whether topics may use tiered storage"},

	{"min.insync.replicas", "1", false, report.Info, forValidation},
	{"log.cleanup.policy", "delete", false, report.Info, forValidation},
	{"log.cleaner.min.compaction.lag.ms", "0", false, report.Info, forValidation},
	{"log.cleaner.max.compaction.lag.ms", "9223372036854775807", false, report.Info, forValidation},
	{"log.retention.ms", "", false, report.Info, forValidation},
	{"log.retention.minutes", "", false, report.Info, forValidation},
	{"log.retention.hours", "168", false, report.Info, forValidation},
	{"log.retention.bytes", "-1", false, report.Info, forValidation},
	{"log.local.retention.ms", "-2", false, report.Info, forValidation},
	{"log.local.retention.bytes", "-2", false, report.Info, forValidation},

	{Key: keyCreatePolicy},
	{Key: keyAlterPolicy},
	{Key: keyAuthorizer},
	{Key: keySuperUsers},
	{Key: keyAllowEveryone, Default: "false"},
	{keyPrincipalBuilder, "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder", false, report.Warning,
		"the controller decodes the principal of each forwarded request with its own class"},
	{"ssl.principal.mapping.rules", "DEFAULT", false, report.Warning, forPrincipals},
	{"sasl.kerberos.principal.to.local.rules", "DEFAULT", false, report.Warning, forPrincipals},

	{Key: keyTokenKey, Secret: true},
	{Key: keyOldTokenKey, Secret: true},
	{"delegation.token.max.lifetime.ms", "604800000", false, report.Warning, forTokens},
	{"delegation.token.expiry.time.ms", "86400000", false, report.Warning, forTokens},
	{"delegation.token.expiry.check.interval.ms", "3600000", false, report.Info, forTokens},

	{"client.quota.callback.class", "", false, report.Warning, forQuotas},
	{"controller.quota.window.num", "11", false, report.Warning, forQuotas},
	{"controller.quota.window.size.seconds", "1", false, report.Warning, forQuotas},

	{keyEncoderSecret, "", true, report.Warning, forPasswords},
	{"password.encoder.keyfactory.algorithm", "", false, report.Warning, forPasswords},
	{"password.encoder.cipher.algorithm", "AES/CBC/PKCS5Padding", false, report.Warning, forPasswords},
	{"password.encoder.key.length", "128", false, report.Info, forPasswords},
	{"password.encoder.iterations", "4096", false, report.Info, forPasswords},
}
