package brokerport_test

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/ports/brokerport"
)

// Kafka's own tools store values as they were typed.
func TestValuesAreDescribedAsParsed(t *testing.T) {
	s := newSite(t, brokerport.Settings{"log.preallocate": "True"}, "3.9")
	s.host(t, orders)
	s.put(t, "/config/topics/orders", `{"version":1,"config":{"cleanup.policy":"delete, compact","retention.bytes":" +5"}}`)
	for name, want := range map[string]string{"cleanup.policy": "delete,compact", "retention.bytes": "5", "preallocate": "true"} {
		if got := *s.describe(t, 4, ofTopic, "orders", name).Configs[0].Value; got != want {
			t.Errorf("%s=%q, want %q", name, got, want)
		}
	}
	if got := *s.describe(t, 4, ofBroker, "1", "log.preallocate").Configs[0].Value; got != "true" {
		t.Errorf("log.preallocate=%q", got)
	}
}
