package registration_test

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/rules/registration"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Kafka does not count a broker as live unless it supports every finalized level (spec/controller.md §7.16).
func TestIncompatibility(t *testing.T) {
	b := kafka.Broker{Features: map[string]kafka.VersionRange{"known": {Min: 2, Max: 3}}}
	for _, c := range []struct {
		feature    string
		level      int16
		compatible bool
	}{
		{"known", 1, false},
		{"known", 2, true},
		{"known", 3, true},
		{"known", 4, false},
		{"unknown", 0, false},
	} {
		if why := registration.Incompatibility(map[string]int16{c.feature: c.level}, b); (why == "") != c.compatible {
			t.Errorf("%+v: got %q", c, why)
		}
	}
}
