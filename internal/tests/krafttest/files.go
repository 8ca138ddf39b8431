package krafttest

import (
	"slices"
	"strings"
)

// Properties files that are ready to migrate the base tree. No server is started with
// their addresses.
const (
	quorumKeys = `controller.quorum.voters=3000@127.0.0.1:9093
controller.listener.names=CONTROLLER
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
log.dirs=no-such-directory
`
	migrationKeys = "zookeeper.connect=127.0.0.1:2181\nzookeeper.metadata.migration.enable=true\n"

	BrokerFile      = "broker.id=1\nlisteners=PLAINTEXT://127.0.0.1:9092\ninter.broker.protocol.version=3.9\n" + quorumKeys + migrationKeys
	KRaftBrokerFile = "process.roles=broker\nnode.id=1\nlisteners=PLAINTEXT://127.0.0.1:9092\n" + quorumKeys
	ControllerFile  = "process.roles=controller\nnode.id=3000\nlisteners=CONTROLLER://127.0.0.1:9093\n" + quorumKeys + migrationKeys
)

// Edit returns a properties file with changes: KEY=VALUE sets a key, KEY removes it.
func Edit(file string, changes ...string) string {
	lines := slices.Collect(strings.Lines(file))
	for _, change := range changes {
		key, _, set := strings.Cut(change, "=")
		if lines = slices.DeleteFunc(lines, func(line string) bool { return strings.HasPrefix(line, key+"=") }); set {
			lines = append(lines, change+"\n")
		}
	}
	return strings.Join(lines, "")
}

// FileCase is a properties file that is checked together with BrokerFile and ControllerFile.
type FileCase struct {
	Name     string
	Text     string
	Findings string // as "error NAME, warning NAME"
	Refusal  string // part of the message of Kafka's KafkaConfig; "" if that accepts the file
}

// FileCases returns the files of row M-051.
func FileCases() []FileCase {
	const (
		ibp, names, protocols = "inter.broker.protocol.version", "controller.listener.names", "listener.security.protocol.map"
		migration, voters     = "zookeeper.metadata.migration.enable", "controller.quorum.voters"
		b, k, c               = BrokerFile, KRaftBrokerFile, ControllerFile
	)
	controlPlane := []string{"control.plane.listener.name=CP", "listeners=PLAINTEXT://127.0.0.1:9092,CP://127.0.0.1:9094",
		protocols + "=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,CP:PLAINTEXT"}
	return []FileCase{
		{"broker", b, "", ""},
		{"KRaft broker", k, "", ""},
		{"controller", c, "", ""},
		{"K-030 patch release", Edit(b, ibp+"=3.9.1 "), "", ""},
		{"K-030 default", Edit(b, ibp), "", ""},
		{"K-030 differs", Edit(b, ibp+"=3.8"), "error version-mismatch", ""},
		{"K-030 old", Edit(b, ibp+"=3.3"), "error version-mismatch", "3.4 or higher"},
		{"K-030 quoted", Edit(b, ibp+`="3.9"`), "error version-mismatch", "not a valid version"},
		{"K-030 controller", Edit(c, ibp+"=3.8"), "error version-mismatch", ""},
		{"K-031 absent", Edit(b, "broker.id"), "error broker-id-generated", "broker.id generation is incompatible"},
		{"K-031 negative", Edit(b, "broker.id=-1"), "error broker-id-generated", "broker.id generation is incompatible"},
		{"K-031 only copied", Edit(b, "broker.id=1001"), "error broker-id-generated", "reserved.broker.max.id"},
		{"K-031 cured", Edit(b, "broker.id=1001", "broker.id.generation.enable=false"), "", ""},
		{"K-031 synonym", Edit(b, "broker.id", "node.id=1"), "", ""},
		{"K-032 controller", Edit(c, "node.id=2", voters+"=2@127.0.0.1:9093"), "error node-id-taken, error voters-differ", ""},
		{"K-032 KRaft broker", Edit(k, voters+"=1@127.0.0.1:9093"), "error node-id-taken, error voters-differ", "must not be included in the set of voters"},
		{"K-033 name", Edit(c, "inter.broker.listener.name=INTERNAL", protocols+"=INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT"), "error listener-name", ""},
		{"K-033 by protocol", Edit(c, "security.inter.broker.protocol=SSL"), "error listener-name", ""},
		{"K-033 unmapped", Edit(c, "inter.broker.listener.name=PLAINTEXT", protocols+"=CONTROLLER:PLAINTEXT"), "error listener-name", "not found in"},
		{"K-033 lower case", Edit(c, "inter.broker.listener.name=plaintext"), "", ""},
		{"K-034 no names", Edit(b, names), "error controller-listener", "must not be empty"},
		{"K-034 no voters", Edit(b, voters), "error controller-listener", "set of bootstrap controllers"},
		{"K-034 bootstrap", Edit(b, voters, "controller.quorum.bootstrap.servers=127.0.0.1:9093"), "", ""},
		{"K-034 unmapped", Edit(b, protocols), "error controller-listener", ""},
		{"K-034 default map", Edit(k, protocols), "", ""},
		{"K-034 no default", Edit(k, protocols, "listeners=PLAINTEXT://127.0.0.1:9092,SSL://127.0.0.1:9094"), "error controller-listener", "not found in"},
		{"K-034 migration off", Edit(b, migration), "error controller-listener", "must be empty"},
		{"K-034 other protocol", Edit(b, protocols+"=PLAINTEXT:PLAINTEXT,CONTROLLER:SSL"), "error controller-listener", ""},
		{"K-034 not yet", Edit(b, migration, names, voters), "", ""},
		{"K-035 migrating", Edit(b, controlPlane...), "warning control-plane-listener", ""},
		{"K-035 KRaft", Edit(k, controlPlane...), "error control-plane-listener", "not supported in KRaft mode"},
		{"K-036 one", Edit(b, "log.dirs=a,"), "", ""},
		{"K-036 new enough", Edit(b, "log.dirs=a, b", ibp+"=3.7-IV2"), "error version-mismatch, warning several-log-dirs", ""},
		{"K-036 old", Edit(b, "log.dirs=a,b", ibp+"=3.7-IV1"), "error several-log-dirs, error version-mismatch", "multiple log directories"},
		{"K-038 old class", Edit(k, "authorizer.class.name=kafka.security.authorizer.AclAuthorizer"), "error authorizer", ""},
		{"K-038 brokers only", Edit(b, "authorizer.class.name=kafka.security.authorizer.AclAuthorizer"), "error authorizer", ""},
		{"K-039 combined", Edit(c, "process.roles=broker, controller", "listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093"), "error combined-roles", ""},
		{"K-040 no key", Edit(c, migration), "error quorum-not-migrating", ""},
		{"K-040 no ZooKeeper", Edit(c, "zookeeper.connect"), "error quorum-not-migrating", "must also be set"},
		{"K-040 chroot", Edit(c, "zookeeper.connect=127.0.0.1:2181/kafka"), "error quorum-not-migrating", ""},
		{"K-040 ensemble", Edit(c, "zookeeper.connect=127.0.0.1:2182"), "error quorum-not-migrating", ""},
		{"K-040 spelling", Edit(c, "zookeeper.connect=127.0.0.1:2182, LocalHost/", migration+"=TRUE "), "", ""},
		{"K-042 configs", Edit(b, "alter.config.policy.class.name=java.lang.Object"), "warning alter-config-policy", ""},
		{"K-042 topics", Edit(b, "create.topic.policy.class.name=java.lang.Object"), "warning alter-config-policy", ""},
		{"K-043 mark before key", "\uFEFF" + b, "warning file-encoding", "broker.id generation is incompatible"},
		{"K-043 mark before comment", "\uFEFF# Kafka\n" + b, "", ""},
		{"K-043 UTF-16", "\xff\xfe" + strings.Join(strings.Split(b, ""), "\x00") + "\x00", "warning file-encoding", "zookeeper.connect"},
		{"K-043 CRLF", strings.NewReplacer("\n", " \r\n", ",", ",\\\r\n  ", "=", " : ").Replace(b), "", ""},
		{"K-043 backslash at the end", b + "! caf\xe9\nbroker.rack=a\\", "", ""},
		{"K-043 ruler", "=======\n" + b, "", ""},
		{"K-045 role", Edit(c, "process.roles=Controller"), "error setting-invalid", "process.roles"},
		{"K-045 switch", Edit(b, names, migration+"=yes"), "error setting-invalid", "true or false"},
		{"K-045 voter without id", Edit(b, voters+"=127.0.0.1:9093"), "error setting-invalid", voters},
		{"K-045 comment", Edit(b, protocols+"=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT # new"), "error setting-invalid", "Invalid security protocol"},
		{"K-045 no id", Edit(c, "node.id"), "error setting-invalid", "node.id"},
		{"K-045 not a voter", Edit(c, "node.id=3001"), "error setting-invalid", "must be included in the set of voters"},
		{"K-045 no listeners", Edit(c, "listeners"), "error setting-invalid", "listeners"},
		{"K-045 broker's listener", Edit(c, "listeners=CONTROLLER://127.0.0.1:9093,PLAINTEXT://127.0.0.1:9092"), "error setting-invalid", "listeners"},
		{"K-045 unused name", Edit(c, names+"=CONTROLLER,PLAINTEXT"), "error setting-invalid", names},
		{"K-045 lower-case name", Edit(c, names+"=controller"), "error setting-invalid", "listener"},
		{"K-045 spelling", Edit(c, voters+"=3000@[::1]:9093, 3001@localhost:9094", protocols+"=plaintext:plaintext, CONTROLLER : PLAINTEXT"), "error voters-differ", ""},
		{"K-045 dynamic quorum", Edit(c, voters, "controller.quorum.bootstrap.servers=127.0.0.1:9093"), "", ""},
		{"K-045 two ids", Edit(k, "broker.id=2"), "error setting-invalid", "to the same value"},
		{"K-045 migration key kept", Edit(k, migration+"=true"), "error setting-invalid", "must also be set"},
		{"K-045 neither mode", Edit(b, "zookeeper.connect"), "error setting-invalid", "zookeeper.connect"},
		{"K-045 mechanism not enabled", Edit(k, "security.inter.broker.protocol=SASL_PLAINTEXT", "listeners=SASL_PLAINTEXT://127.0.0.1:9092",
			protocols+"=SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", "sasl.mechanism.inter.broker.protocol=PLAIN"), "error setting-invalid", "must be included in"},
		{"K-045 broker listens as controller", Edit(k, "listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9094"), "error setting-invalid", "must not contain"},
		{"K-046 replicas", Edit(c, "default.replication.factor=3"), "error setting-differs", ""},
		{"K-046 defaults spelled out", Edit(c, "num.partitions=1", "delete.topic.enable=TRUE"), "", ""},
		{"K-048 no key store", Edit(c, protocols+"=PLAINTEXT:PLAINTEXT,CONTROLLER:SSL"), "error controller-listener, error quorum-login", ""},
		{"K-049 other voter", Edit(b, voters+"=3001@127.0.0.1:9093"), "error voters-differ", ""},
		{"K-050 unknown id", Edit(k, "node.id=33"), "warning node-id-changed", ""},
		{"K-051 roles too early", Edit(k, migration+"=true", "zookeeper.connect=127.0.0.1:2181"), "error broker-out-of-step", ""},
	}
}
