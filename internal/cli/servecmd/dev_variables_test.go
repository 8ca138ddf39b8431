package servecmd

import (
	"cmp"
	"strings"
	"testing"

	"github.com/sirupsen/logrus/hooks/test"

	"github.com/zkcontroller/zkcontroller/internal/config"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
)

func TestSecurityVariablesPointToSecure(t *testing.T) {
	for _, tc := range []struct {
		variable string
		secure   bool
		want     string // the end of the warning
	}{
		{"KAFKA_SASL_ENABLED_MECHANISMS=PLAIN", false, "MECHANISMS (use --secure); --secure makes its own listeners, certificates and users, and does not work with --advertise-second"},
		{"KAFKA_SASL_ENABLED_MECHANISMS=PLAIN", true, "MECHANISMS"},
		{"KAFKA_LISTENER_NAME_OUT_PLAIN_SASL_JAAS_CONFIG=x", false, "--advertise-second"},
		{"KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=OUT:SASL_PLAINTEXT", false, "--advertise-second"},
		{"KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=OUT:PLAINTEXT", false, "MAP"},
		{"KAFKA_AUTHORIZER_CLASS_NAME=x", false, "(use --set authorizer.class.name=VALUE)"},
	} {
		log, logged := test.NewNullLogger()
		warnOfKafkaVariables([]string{tc.variable}, tc.secure, log)
		if got := logged.LastEntry(); got == nil || !strings.HasSuffix(got.Message, tc.want) {
			t.Errorf("%+v: got %v", tc, got)
		}
	}
}

// dev must not suggest a key of which it then says that it has no effect.
func TestSuggestedKeysHaveAnEffect(t *testing.T) {
	values := map[string]string{"authorizer.class.name": configkeys.ACLAuthorizer, "super.users": "User:a", "allow.everyone.if.no.acl.found": "true"}
	checked := 0
	for k := range configkeys.All() {
		if flag, _ := flagForKey(k.Name, "", false); !strings.HasPrefix(flag, "--set") {
			continue
		}
		value := cmp.Or(values[k.Name], "7")
		c, err := config.Load(config.Source{Flags: map[string]config.Flag{"authorizer.class.name": {Name: "set", Value: configkeys.ACLAuthorizer}, k.Name: {Name: "set", Value: value}}})
		if err != nil {
			continue // the key is read, and refuses this value
		}
		log, logged := test.NewNullLogger()
		if checkConfig(devCommand(), c, log, configkeys.Dev|configkeys.Controller, new(dev).loadSecurity) == nil {
			checked++
		}
		if got := logged.LastEntry(); got != nil && strings.Contains(got.Message, "no effect") {
			t.Errorf("%s: %s", k.Name, got.Message)
		}
	}
	if checked < 30 {
		t.Errorf("only %d keys were checked", checked)
	}
}
