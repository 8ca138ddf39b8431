package krafttest

import (
	"fmt"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/tests/treetest"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Secret is in every payload of Payloads that could hold one. It is valid Base64.
const Secret = "hunter22"

// Payload is a znode at the edge of what Kafka accepts. The controller has EncoderSecret.
type Payload struct {
	Name, Path, Data string
	Finding          string // "" for none
	Outcome          Outcome
}

// Tree returns the base tree with the znode.
func (p Payload) Tree() *treetest.Builder {
	b := Base()
	b.Set(p.Path, []byte(p.Data))
	return b
}

// Payloads returns the variants of quotas, credentials, ACLs and configurations.
func Payloads() []Payload {
	const (
		user, client, pair, ip = "/config/users/bob", "/config/clients/app", "/config/users/bob/clients/<default>", "/config/ips/%3A%3A1"
		broker, topic, acls    = "/config/brokers/1", "/config/topics/log", "/kafka-acl-extended/prefixed/Group/g"
		scram                  = "salt=c2FsdA,stored_key=" + Secret + ",server_key=" + Secret + ",iterations=4096"
		token                  = zkpaths.DelegationTokens + "/" + Secret
	)
	with := func(pairs ...string) string {
		values := map[string]string{}
		for i := 0; i < len(pairs); i += 2 {
			values[pairs[i]] = pairs[i+1]
		}
		return string(zkpaths.EncodeConfig(values))
	}
	acl := func(version int, principal, operation string) string {
		return fmt.Sprintf(`{"version":%d,"acls":[{"principal":%q,"permissionType":"DENY","operation":%q,"host":"*"}]}`, version, principal+Secret, operation)
	}
	return []Payload{
		{"K-010 Java's numbers", client, with("producer_byte_rate", "1.0E7", "consumer_byte_rate", " 5d ", "request_percentage", ".5"), "", Migrates},
		{"K-010 largest", pair, with("producer_byte_rate", "9223372036854775807"), "", Migrates},
		{"K-010 Go's number", client, with("request_percentage", "inf"), "quota-malformed", Dies},
		{"K-010 fraction", pair, with("producer_byte_rate", "10.5"), "quota-malformed", Stuck},
		{"K-010 too large", ip, with("connection_creation_rate", "3000000000"), "quota-malformed", Stuck},
		{"K-010 beside a credential", user, with("SCRAM-SHA-512", scram, "consumer_byte_rate", Secret, "producer_byte_rate", "1"), "quota-malformed", Dies},
		{"K-010 unquoted", client, `{"version":1,"config":{"producer_byte_rate":1}}`, "quota-malformed", Dies},
		{"K-010 cut off", user, with("SCRAM-SHA-512", scram)[:90], "quota-malformed", Migrates},
		{"K-010 name", client + "100%", with("producer_byte_rate", "1"), "quota-malformed", Dies},
		{"K-011 address", ip, with("connection_creation_rate", "10"), "", Migrates},
		{"K-011 wrong entity", user, with("connection_creation_rate", "10"), "quota-unknown-key", Stuck},
		{"K-011 credential of a pair", pair, with("SCRAM-SHA-256", scram), "quota-unknown-key", Dies},
		{"K-011 secret in the key", user, with("[password="+Secret+"]", "1"), "quota-unknown-key", Stuck},
		{"K-012 unpadded", user, with("SCRAM-SHA-256", scram+","), "", Migrates},
		{"K-012 fifth field", user, with("SCRAM-SHA-256", scram+",password="+Secret, "SCRAM-SHA-512", scram), "scram-malformed", Dies},
		{"K-012 not Base64", user, with("SCRAM-SHA-256", strings.Replace(scram, "c2", "-_", 1)), "scram-malformed", Dies},
		{"K-013 any case", acls, acl(1, "Group:", "describeconfigs"), "", Migrates},
		{"K-013 byte order mark", acls, "\ufeff" + acl(1, "User:", "Read"), "", Migrates},
		{"K-013 empty", acls, "", "", Migrates},
		{"K-013 principal", acls, acl(1, "", "Read"), "acl-malformed", Dies},
		{"K-013 version", acls, acl(2, "User:", "Read"), "acl-malformed", Dies},
		{"K-013 operation", acls, acl(1, "User:", "DESCRIBE_CONFIGS"), "acl-malformed", Migrates},
		{"K-013 cut off", acls, acl(1, "User:", "Read")[:60], "acl-malformed", Migrates},
		{"K-014 no ACLs", zkpaths.ACLs + "/Topics", "", "", Migrates},
		{"K-015 default", zkpaths.ConfigBrokers + "/<default>", with("log.cleaner.threads", "2"), "", Migrates},
		{"K-015 former broker", zkpaths.ConfigBrokers + "/9", with("log.cleaner.threads", "2"), "", Migrates},
		{"K-016 right secret", broker, with(PasswordKey, EncodedPassword()), "", Migrates},
		{"K-016 plugin", broker, with("reporter.password", Secret), "", Migrates},
		{"K-016 plain text", broker, with("listener.name.ssl.ssl.truststore.certificates", Secret), "password-encoded", Dies},
		{"K-018 empty", zkpaths.ProducerIDBlock, "", "producer-ids-malformed", Dies},
		{"K-020 no ISR", "/brokers/topics/pay/partitions/1/state", `{"leader":2}`, "state-made-up", Dies},
		{"K-027 longest", topic, with("cleanup.policy", "delete"+strings.Repeat(" ", 32761)), "", Migrates},
		{"K-027 bytes count", broker, with("reporter.password", Secret+strings.Repeat("é", 16380)), "value-too-long", Dies},
		{"K-029 unquoted", topic, `{"version":1,"config":{"retention.ms":1}}`, "config-malformed", Dies},
		{"K-029 not JSON", broker, "ssl.key.password=" + Secret, "config-malformed", Migrates},
		{"K-044 no owner", token, `{"version":3,"tokenId":"` + Secret + `"}`, "token-malformed", Dies},
		{"K-044 cut off", token, `{"version":3,"tokenId":"` + Secret, "token-malformed", Migrates},
	}
}
