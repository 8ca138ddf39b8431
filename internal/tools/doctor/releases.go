package doctor

import (
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/releases"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func findProtocolTooNew(c *check) {
	for _, m := range releases.TooNew(c.cluster, c.asked()) {
		brokers := slicesx.Filter(m.Protocol.Brokers, func(id kafka.BrokerID) bool { return c.holds(humanize.Broker(id), 0) })
		if brokers == nil {
			continue
		}
		m.Protocol.Brokers = brokers
		c.addAll(slicesx.Map(brokers, humanize.Broker), "%v", m).
			remedy("", PinProtocol(m), restart(brokers...)...).thenRerun()
	}
}

// PinProtocol returns the remedy for a protocol version that is too new.
func PinProtocol(m releases.Mismatch) string {
	do := fmt.Sprintf("set %s=%s on %s and %s; elect no controller before that",
		releases.VersionKey, releases.Name(m.Pin), humanize.Brokers(m.Protocol.Brokers), restartEach(m.Protocol.Brokers))
	// The records of __consumer_offsets last changed their format with protocol 2.3, and they outlast the restart.
	if m.Oldest.Value.Less(kafka.V2_3IV0) {
		do += fmt.Sprintf("; but if groups have had an upgraded coordinator, upgrade %s instead, since %s may not load their offsets",
			humanize.Brokers(m.Oldest.Brokers), releases.Name(m.Oldest.Value))
	}
	return do
}

func findSettingsDiffer(c *check) {
	for _, d := range releases.Differences(c.cluster, c.asked()) {
		if c.holds(d.About, 0) {
			c.add(d.About, "it is %s", d.Values)
		}
	}
}
