package dashboard_test

import (
	"strings"
	"testing"
)

// Broker 3 has one replica of one topic, so after its death the znodes alone do not show that it ever ran.
func TestAKilledBrokerIsDownNotUnknown(t *testing.T) {
	d := startDev(t)
	d.fault("kill", 3)
	var finding string
	await(t, "a finding about broker 3", func() bool {
		for _, f := range d.cluster().Findings {
			if finding = string(f); strings.Contains(finding, "not registered") {
				return true
			}
		}
		return false
	})
	if !strings.Contains(finding, `"broker-down"`) {
		t.Error(finding)
	}
}
