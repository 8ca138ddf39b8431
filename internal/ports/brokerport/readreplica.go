package brokerport

import "github.com/zkcontroller/zkcontroller/kafka"

const rackAwareSelector = "org.apache.kafka.common.replica.RackAwareReplicaSelector"

// selectsByRack reports whether consumers are sent to a follower in their rack, which Kafka offers from 2.4 on.
func (p *Port) selectsByRack() bool {
	class := p.settings.text("replica.selector.class")
	if class != "" && class != rackAwareSelector {
		p.log.WithField("class", class).Warn("replica.selector.class has no effect: only Kafka's RackAwareReplicaSelector is built in, so consumers read from leaders")
	}
	return class == rackAwareSelector && p.node.Options().Release.AtLeast(kafka.V2_4IV0)
}
