package cli

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
)

// brokenLines returns what editors, shells and web pages make of the line key=value.
func brokenLines(key, value string) []string {
	return []string{
		"\uFEFF" + key + "=" + value,
		"\u00a0\u00a0" + key + "=" + value,
		key + "\u00a0=\u00a0" + value,
		key[:3] + "\u200b" + key[3:] + "=" + value,
		"export\t" + key + "=" + value,
		"broker.rack=a\\\n" + key + "=" + value,
		"log.dirs=/a\\\n" + key + "\t=\t" + value,
		"ssl.key.password=s3cr3t\\\n" + key + "=" + value,
	}
}

func TestNearMissesOfSecurityKeysStopTheStart(t *testing.T) {
	const tls = "listeners=PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:0 "
	for _, tc := range []struct {
		command, base, key, value string
		more                      []string
	}{
		{"broker", "", "authorizer.class.name", configkeys.ACLAuthorizer, []string{"authorizer.class=" + configkeys.ACLAuthorizer,
			"authorizer.class.name=\n" + configkeys.ACLAuthorizer, "authorizer.class.name\u00a0" + configkeys.ACLAuthorizer, "broker.rack=a\\\nauthorizer.class.name:" + configkeys.ACLAuthorizer}},
		{"run --listener PLAINTEXT://127.0.0.1:0", "", "authorizer.class.name", configkeys.ACLAuthorizer, nil},
		{"dev --brokers 0", "", "authorizer.class.name", configkeys.ACLAuthorizer, nil},
		{"broker", tls, "ssl.client.auth", "required", []string{"client.auth=required", "ssl.client.authentication=REQUIRED",
			"KAFKA_LISTENER_NAME_SSL_SSL_CLIENT_AUTH=required", "ssl.client.auth=\nrequired", "\uFEFFlistener.name.ssl.ssl.client.auth=required"}},
		{"broker", "", "listeners", "SSL://127.0.0.1:0", []string{"listener=SASL_PLAINTEXT://127.0.0.1:0"}},
		{"broker", "", "listener.security.protocol.map", "PLAINTEXT:SSL", nil},
		{"run", "", "zookeeper.set.acl", "true", nil},
		{"run", "", "zookeeper.ssl.client.enable", "true", nil},
	} {
		for _, line := range append(brokenLines(tc.key, tc.value), tc.more...) {
			said, code := tryConfig(t, tc.command, "num.io.threads=1 "+tc.base+line)
			_, refusal, _ := strings.Cut(said, "error: ")
			if _, remedy, _ := strings.Cut(refusal, "): "); code != 2 || !strings.Contains(remedy, tc.key) || strings.Contains(said, "s3cr3t") {
				t.Errorf("%s with %q: code %d, %s", tc.command, line, code, said)
			}
		}
	}
}

func TestNearMissInAVariableStopsTheStart(t *testing.T) {
	t.Setenv("ZKC_AUTHORIZER_CLASS", configkeys.ACLAuthorizer)
	if said, code := tryConfig(t, "broker", ""); code != 2 || !strings.Contains(said, "error: ZKC_AUTHORIZER_CLASS=") {
		t.Errorf("code %d, %s", code, said)
	}
}

func TestLinesThatOnlyResembleSecurityKeysAreAccepted(t *testing.T) {
	for _, tc := range [][2]string{
		{"broker", "authorizer.class.name=" + configkeys.ACLAuthorizer + " plug.in.delegate=" + configkeys.ACLAuthorizer},
		{"broker", `listener.name.gone.oauthbearer.sasl.jaas.config=Module\trequired\tssl.truststore.location="x";`},
		{"broker", "log.dirs=/data/AclAuthorizer"},
		{"broker", "log4j.logger.kafka.security.authorizer.AclAuthorizer=DEBUG"},
		{"broker", "confluent.metadata.server.listeners=https://h:1 kafka.rest.ssl.client.authentication=REQUIRED"},
		{"broker", "client.auth=required export\tssl.client.auth=required"}, // no listener uses TLS
		{"run", "authorizer.class=" + configkeys.ACLAuthorizer},             // no listener at all
	} {
		if said, _ := tryConfig(t, tc[0], tc[1]); !strings.Contains(said, "no ZooKeeper") {
			t.Errorf("%s with %q: %s", tc[0], tc[1], said)
		}
	}
}

func TestSecretThatJoinsTheLineBeforeIsHidden(t *testing.T) {
	for _, command := range []string{"config show", "broker"} {
		for _, key := range []string{"broker.rack", "listeners", "log.segment.bytes"} {
			if said, _ := tryConfig(t, command, key+"=1\\\nssl.key.password=s3cr3t"); strings.Contains(said, "s3cr3t") || !strings.Contains(said, key) {
				t.Errorf("%s: %s", command, said)
			}
		}
	}
}
