package controller

import (
	"strings"
	"testing"

	"github.com/sirupsen/logrus/hooks/test"

	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestL076RefusalNamesThePrincipal(t *testing.T) {
	log, hook := test.NewNullLogger()
	c := &Controller{log: log, opts: Options{Principal: "User:CN=a b"}}
	c.refused(1, "an UpdateMetadata", kafka.ClusterAuthorizationFailed, nil)
	if got := hook.LastEntry().Data["remedy"].(string); !strings.Contains(got, "--allow-principal 'User:CN=a b' --operation ClusterAction --cluster") {
		t.Error(got)
	}
}
