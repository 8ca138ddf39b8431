package loadable

import (
	"strings"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/rules/setting"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestAWrongValueBlocksOnlyTheChangeThatSetsIt(t *testing.T) {
	release, err := kafka.ParseProtocolVersion("3.5")
	if err != nil {
		t.Fatal(err)
	}
	brokers := func() []Broker {
		return []Broker{{ID: 1, Release: release, Levels: func() setting.Levels { return setting.Levels{} }}}
	}
	for key, value := range map[string]string{
		formatKey:                               "banana",
		"local.retention.ms":                    "2",
		"leader.replication.throttled.replicas": strings.Repeat("0:1,", 8192),
	} {
		right := map[string]string{"retention.ms": "1"}
		wrong := map[string]string{"retention.ms": "1", key: value}
		if why := WhyNot(brokers, right, wrong); !strings.Contains(why, key) {
			t.Errorf("setting %s: got %q, want a refusal", key, why)
		}
		if why := WhyNot(brokers, wrong, wrong); why != "" {
			t.Errorf("keeping %s: %s", key, why)
		}
		if why := WhyNot(brokers, wrong, right); why != "" {
			t.Errorf("removing %s: %s", key, why)
		}
	}
}
