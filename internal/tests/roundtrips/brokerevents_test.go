package roundtrips

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func controlledShutdown(r *rig) {
	r.running()
	r.measure(func() {
		r.send(events.ControlledShutdown{Broker: victim, BrokerEpoch: r.brokerEpoch(victim),
			Reply: func(code kafka.ErrorCode, remaining []kafka.TopicPartition) {
				r.replied(code)
				equal(r, "remaining partitions", len(remaining), 0)
			}})
	})
	equal(r, "replies", r.replies, 1)
	r.expectVictimOut()
}

func brokerDeath(r *rig) {
	r.running()
	r.measure(func() { r.write(remove(zkpaths.BrokerPath(victim))) })
	r.expectVictimOut()
}

func brokerStart(r *rig) {
	r.running()
	r.write(remove(zkpaths.BrokerPath(victim)))
	r.measure(func() { r.write(register(victim)) })
	equal(r, "the broker was sent all its replicas", r.brokers.assigned[victim] >= r.size, true)
}

// brokerRestart is so quick that the controller sees only the new broker epoch.
func brokerRestart(r *rig) {
	r.running()
	r.measure(func() { r.write(remove(zkpaths.BrokerPath(victim)), register(victim)) })
	r.expectVictimOut()
	equal(r, "the broker was sent all its replicas", r.brokers.assigned[victim] >= r.size, true)
}

func brokerChangesEndpoint(r *rig) {
	r.running()
	r.measure(func() { r.write(set(zkpaths.BrokerPath(victim), registration(victim, 19093))) })
	announced := slices.ContainsFunc(r.brokers.live, func(b kafka.Broker) bool { return b.Endpoints[0].Port == 19093 })
	equal(r, "the new port is announced", announced, true)
}

func logDirEvent(r *rig) {
	r.running()
	r.brokers.diskless = victim
	r.measure(func() {
		r.write(notify(zkpaths.LogDirNotificationPrefix, zkpaths.EncodeLogDirEvent(zkpaths.LogDirEvent{Broker: victim, Event: zkpaths.LogDirFailure})))
	})
	r.expectVictimOut()
	r.expectEmpty(zkpaths.LogDirNotifications)
}

func allocateProducerIDs(r *rig) {
	r.running()
	r.measure(func() {
		r.send(events.AllocateProducerIDs{Broker: witness, BrokerEpoch: r.brokerEpoch(witness),
			Reply: func(code kafka.ErrorCode, _ int64, _ int32) { r.replied(code) }})
	})
	equal(r, "replies", r.replies, 1)
	data, _, _ := r.znode(zkpaths.ProducerIDBlock)
	block, _, _ := zkpaths.DecodeProducerBlock(data)
	equal(r, "block", block, zkpaths.ProducerBlock{Broker: witness, End: zkpaths.ProducerBlockSize - 1})
}
