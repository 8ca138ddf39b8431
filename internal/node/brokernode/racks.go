package brokernode

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/ports/brokerport"
)

// CheckRacks refuses a list that SetRacks cannot deal out to that many brokers.
func CheckRacks(racks []string, brokers int) error {
	switch {
	case len(racks) == 0 || slices.Contains(racks, ""):
		return errors.New("a rack has no name; give names such as a,b,c")
	case len(racks) > brokers:
		return fmt.Errorf("%d racks are too many for %s; give at most one for each broker", len(racks), humanize.Counted(brokers, "broker"))
	}
	return nil
}

// SetRacks gives the racks, if there are any, to the brokers in turn. Unless the brokers' settings name
// another selector, a consumer with client.rack then reads from a replica in its rack.
func SetRacks(all []BrokerOptions, racks []string) {
	if len(racks) == 0 {
		return
	}
	for i := range all {
		p := &all[i]
		p.Broker.Rack, p.Broker.HasRack = racks[i%len(racks)], true
		settings := brokerport.Settings{"replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector"}
		maps.Copy(settings, p.Settings)
		p.Settings = settings
	}
}
