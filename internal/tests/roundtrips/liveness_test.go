package roundtrips

import (
	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func (r *rig) brokerEpoch(id kafka.BrokerID) int64 {
	_, stat, _ := r.znode(zkpaths.BrokerPath(id))
	return stat.Czxid
}

// replied records a reply, which must have no error.
func (r *rig) replied(code kafka.ErrorCode) {
	r.sent("the reply")
	r.replies++
	equal(r, "error in the reply", code, kafka.NoError)
}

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
