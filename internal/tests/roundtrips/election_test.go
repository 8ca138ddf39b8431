package roundtrips

import (
	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// standBy starts the controller while another one has the role.
func (r *rig) standBy(topics int) {
	r.populate(topics)
	r.write(zkpaths.Write{Op: zkpaths.CreateEphemeral, Path: zkpaths.Controller,
		Data: zkpaths.EncodeController(zkpaths.ControllerNode{Broker: 99, KRaftEpoch: zkpaths.NoKRaftEpoch})})
	r.start()
}

func (r *rig) failOver(topics int) {
	r.standBy(topics)
	r.measure(func() { r.write(remove(zkpaths.Controller)) })
	r.expectHealthy(r.size)
	equal(r, "controller epoch", r.brokers.epoch, 2)
}

func failover(r *rig)           { r.failOver(fewTopics) }
func failoverManyTopics(r *rig) { r.failOver(r.size) }

func failoverDeadBroker(r *rig) {
	r.standBy(fewTopics)
	r.measure(func() { r.write(remove(zkpaths.BrokerPath(victim)), remove(zkpaths.Controller)) })
	r.expectVictimOut()
}

func startWithoutController(r *rig) {
	r.populate(fewTopics)
	r.connect()
	r.measure(func() { r.send(events.Startup{}) })
	r.expectHealthy(r.size)
}

// firstStart begins with an empty ZooKeeper, so the size plays no part.
func firstStart(r *rig) {
	r.connect()
	r.measure(func() { r.send(events.Startup{}) })
	epoch, _, _ := r.znode(zkpaths.ControllerEpoch)
	equal(r, "controller epoch", string(epoch), "1")
}

// failoverWithPreflight leaves out the reads of the preflight itself, which happen outside the controller.
func failoverWithPreflight(r *rig) {
	r.options.Preflight = func() { r.Put(controller.Clearance{Version: r.options.Version}) }
	r.failOver(fewTopics)
}

// electionAfterFencing begins when the controller stops waiting for a successor that never comes.
func electionAfterFencing(r *rig) {
	r.running()
	r.write(set(zkpaths.ControllerEpoch, zkpaths.EncodeEpoch(7)), remove(zkpaths.BrokerPath(victim)))
	r.measure(func() {}) // the timer is the cause
	equal(r, "controller epoch", r.brokers.epoch, 8)
	r.expectVictimOut()
}

func controllerShutdown(r *rig) {
	r.running()
	r.measure(func() { r.send(events.Shutdown{}) })
	r.expectGone(zkpaths.Controller)
}

func describeOnStandby(r *rig) {
	r.standBy(fewTopics)
	var cluster events.Cluster
	r.measure(func() {
		r.send(events.Describe{Reply: func(c events.Cluster) {
			r.sent("the reply")
			cluster = c
		}})
	})
	equal(r, "cluster id", cluster.ID, "cluster")
	equal(r, "brokers", len(cluster.Brokers), 4)
}
