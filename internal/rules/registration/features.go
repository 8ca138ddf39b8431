package registration

import (
	"fmt"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Incompatibility returns why a broker cannot join a cluster with the given finalized
// feature levels, or "" (spec/controller.md §7.16).
func Incompatibility(levels map[string]int16, b kafka.Broker) string {
	for _, name := range slices.Sorted(maps.Keys(levels)) {
		supported, ok := b.Features[name]
		if !ok || levels[name] > supported.Max || levels[name] < supported.Min {
			return fmt.Sprintf("the broker does not support feature %s at its finalized level %d", name, levels[name])
		}
	}
	return ""
}
