package controller

import (
	"regexp"
	"strings"
	"testing"

	"github.com/sirupsen/logrus/hooks/test"

	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestL076RefusalNamesThePrincipal(t *testing.T) {
	log, hook := test.NewNullLogger()
	c := New(Options{Principal: "User:CN=a b"}, nil, nil, nil, nil, log)
	c.refused(1, "an UpdateMetadata", kafka.ClusterAuthorizationFailed, nil)
	if got := hook.LastEntry().Data["remedy"].(string); !strings.Contains(got, "--allow-principal 'User:CN=a b' --operation ClusterAction --cluster") {
		t.Error(got)
	}
}

// One broker's refusal says nothing about the other replicas, which may hold acknowledged records.
func TestRemediesOfRefusalsDestroyNothing(t *testing.T) {
	destructive := regexp.MustCompile(`\b(delete|remove|wipe) `)
	for code := range kafka.ErrorCode(128) {
		for _, ofPartitions := range []bool{false, true} {
			remedy := new(Controller).remedyOf(code, ofPartitions)
			if destructive.MatchString(strings.ReplaceAll(remedy, "delete /controller", "")) { // that only starts an election
				t.Errorf("%s: %s", code, remedy)
			}
		}
	}
}
