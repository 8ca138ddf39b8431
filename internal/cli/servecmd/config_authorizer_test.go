package servecmd

import (
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/config"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
)

func TestSimpleAclAuthorizerIsTheSameAuthorizer(t *testing.T) {
	c, err := config.Load(config.Source{File: testenv.PropertiesFile(t, "listeners=PLAINTEXT://:1 inter.broker.protocol.version=2.3 "+
		"authorizer.class.name=kafka.security.auth.SimpleAclAuthorizer super.users=User:admin allow.everyone.if.no.acl.found=true")})
	if err != nil {
		t.Fatal(err)
	}
	for _, parts := range []configkeys.Parts{configkeys.OneBroker, configkeys.Run} {
		if err := checkServerKeys(c, parts|configkeys.Port); err != nil {
			t.Error(err)
		}
		security, err := nodeSecurity(c, parts)
		if a := security.Authorizer(); a == nil || !a.AllowEveryone || !slices.Equal(a.SuperUsers, []string{"User:admin"}) {
			t.Errorf("authorizer %+v, %v", a, err)
		}
	}
}
