package servecmd

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/config"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

func TestEscapedPasswordAdmitsOnlyItself(t *testing.T) {
	c, err := config.Load(config.Source{File: testenv.PropertiesFile(t, "listeners=PLAINTEXT://:1,SASL_PLAINTEXT://:2 sasl.enabled.mechanisms=PLAIN "+
		`listener.name.sasl_plaintext.plain.sasl.jaas.config=PlainLoginModule\trequired\tuser_alice="a\ud83d\ude00";`)})
	if err != nil {
		t.Fatal(err)
	}
	security, err := nodeSecurity(c, configkeys.OneBroker)
	if err != nil {
		t.Fatal(err)
	}
	for password, want := range map[string]bool{"a😀": true, "a😁": false, "a\uFFFD\uFFFD": false} {
		if got := security.Server("SASL_PLAINTEXT").Mechanisms[0].Passwords.Match("alice", password); got != want {
			t.Errorf("%q logs in: %t", password, got)
		}
	}
}
