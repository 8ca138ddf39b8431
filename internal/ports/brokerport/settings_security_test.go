package brokerport_test

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/ports/brokerport"
	table "github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/kafka"
)

var keyPrefixes = []string{"", "listener.name.x.", "listener.name.x.plain."}

func TestL099SecretsAreDescribedWithoutValues(t *testing.T) {
	const public = "listener.name.x.ssl.client.auth"
	settings := brokerport.Settings{public: "required", "super.users": "User:admin"}
	for _, prefix := range keyPrefixes {
		for _, key := range []string{"sasl.jaas.config", "ssl.key.password", "ssl.keystore.password", "ssl.keystore.key",
			"ssl.keystore.certificate.chain", "ssl.truststore.password", "ssl.truststore.certificates", "plug.in.passwd"} {
			settings[prefix+key] = "s3cr3t"
		}
	}
	s := newSite(t, settings, "3.9")
	for name, value := range settings {
		c, secret := s.describe(t, 4, ofBroker, "1", name).Configs[0], name != public
		if c.IsSensitive != secret || (c.Value == nil) != secret || c.Value != nil && *c.Value != value {
			t.Errorf("%+v", c)
		}
		for _, synonym := range c.ConfigSynonyms {
			if (synonym.Value == nil) != secret {
				t.Errorf("%s: synonym %+v", name, synonym)
			}
		}
	}
}

func TestSecurityKeysCannotBeChangedAtRunTime(t *testing.T) {
	s := newSite(t, nil, "3.9")
	for k := range table.All() {
		if !k.Security() && !k.Is(table.Fixed) {
			continue
		}
		for _, prefix := range keyPrefixes {
			name := prefix + k.Name
			if code := s.alter(t, ofBroker, "1", false, op{Name: name, Op: kmsg.IncrementalAlterConfigOpSet, Value: new("s3cr3t")}); code != kafka.InvalidRequest {
				t.Errorf("%s for one broker: %v", name, code)
			}
			got := brokerport.KeysOfAllBrokers().Check(map[string]string{name: "s3cr3t"})
			if got.Error != kafka.InvalidRequest || !strings.Contains(got.Message, name+" is read when the broker starts") || strings.Contains(got.Message, "s3cr3t") {
				t.Errorf("%s for all brokers: %+v", name, got)
			}
		}
	}
}
