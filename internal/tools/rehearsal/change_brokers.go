package rehearsal

import (
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/registration"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Stop shuts brokers down in a controlled way, one after the other.
type Stop struct{ Brokers []kafka.BrokerID }

// Lose ends the sessions of brokers at the same moment.
type Lose struct{ Brokers []kafka.BrokerID }

// Restart stops each broker, starts it, and lets it catch up before the next.
type Restart struct{ Brokers []kafka.BrokerID }

// Failover elects a new controller.
type Failover struct{}

const (
	replicateFirst = "give them an in-sync replica on another broker first"
	untilBack      = " until the broker is back"
)

func (c Stop) rehearse(r *rehearsal) {
	ids := r.checkBrokers(c.Brokers, r.running)
	r.checkStartup(ids)
	for _, id := range ids {
		r.blame(report.Error, "", func() { r.shutDown(id) }, id)
	}
	r.checkStalledMoves(ids)
}

func (c Lose) rehearse(r *rehearsal) {
	ids := r.checkBrokers(c.Brokers, r.running)
	r.blame(report.Error, "", func() { r.unregister(ids...) }, ids...)
	r.checkStalledMoves(ids)
}

func (c Restart) rehearse(r *rehearsal) {
	ids := r.checkBrokers(c.Brokers, r.running)
	failing := r.checkStartup(ids)
	for _, id := range ids {
		if slices.Contains(failing, id) { // the rolling restart ends here
			r.blame(report.Error, "", func() { r.shutDown(id) }, id)
			return
		}
		r.blame(report.Warning, untilBack, func() { r.shutDown(id) }, id)
		r.register(id)
	}
}

// The takeover was the change.
func (Failover) rehearse(r *rehearsal) {
	r.checkFailover()
	r.checkEndOfGuard()
	r.failForVetoed()
	for _, name := range r.state().QueuedTopics() {
		r.warn("deletion-waits", name, "the deletion would still not end: "+r.stuckDeletion(name).Why, "")
	}
}

// known reports whether a broker is registered or has a replica.
func (r *rehearsal) known(id kafka.BrokerID) bool {
	return r.cluster.Broker(id) != nil || slices.ContainsFunc(r.cluster.Topics, func(t zkmeta.Topic) bool {
		return slices.ContainsFunc(t.Partitions, func(p zkmeta.Partition) bool { return slices.Contains(p.Replicas, id) })
	})
}

// checkBrokers returns ids without repetitions, or nil unless all of them qualify.
func (r *rehearsal) checkBrokers(ids []kafka.BrokerID, qualifies func(kafka.BrokerID) bool) (distinct []kafka.BrokerID) {
	for _, id := range ids {
		switch {
		case slices.Contains(distinct, id):
		case qualifies(id):
			distinct = append(distinct, id)
		case r.known(id) || !r.report.Complete || r.opts.DualWrite: // a broker in KRaft mode may have left no trace
			r.fail("unknown-broker", humanize.Broker(id), "the broker is not registered", "name only brokers that are running")
		default:
			r.report.Exit = report.Usage
			r.fail("unknown-broker", humanize.Broker(id), "no such broker is registered or has a replica", "check the id, and that this is the right cluster")
		}
	}
	if r.has("unknown-broker", report.Error) {
		return nil
	}
	if c := r.report.Controller; c == nil {
		r.fail("no-controller", zkpaths.Controller, "no controller is known to be in charge, and without one no leader would change", "run doctor on the same source")
	} else if slices.Contains(ids, c.ID) {
		r.checkFailover()
		r.limit("broker %d is the controller: the failover that follows is not included (see rehearse failover)", c.ID)
	}
	r.checkBrokerIDs()
	return distinct
}

// checkStalledMoves warns of the moves in progress that need a broker that is gone.
func (r *rehearsal) checkStalledMoves(gone []kafka.BrokerID) {
	for _, tp := range r.state().MovingPartitions() {
		p := r.state().Partition(tp)
		for _, id := range gone {
			if p != nil && slices.Contains(p.Assignment.Target(), id) {
				r.warn("never-completes", tp.String(), "the reassignment in progress would not end until "+humanize.Broker(id)+" is back", "wait for the reassignment, or cancel it")
			}
		}
	}
}

// blame calls remove and reports the partitions that it leaves without a leader.
func (r *rehearsal) blame(severity report.Severity, until string, remove func(), ids ...kafka.BrokerID) {
	known := len(r.report.Windows)
	remove()
	lost := stillLeaderless(r.report.Windows[known:])
	if len(lost) == 0 || r.halted() {
		return
	}
	says := fmt.Sprintf("%s would have no leader%s: %s", humanize.Counted(len(lost), "partition"), until, humanize.List(lost))
	for _, id := range ids {
		r.add(finding{"would-lose-leader", severity, says, replicateFirst}, humanize.Broker(id))
	}
}

// shutDown stops a broker even if it still leads partitions, as Kafka's does
// once its retries are used up.
func (r *rehearsal) shutDown(id kafka.BrokerID) {
	r.request("ControlledShutdown", events.ControlledShutdown{Broker: id, BrokerEpoch: r.brokers[id].Epoch,
		Reply: func(kafka.ErrorCode, []kafka.TopicPartition) {}})
	r.unregister(id)
}

func (r *rehearsal) unregister(ids ...kafka.BrokerID) {
	if r.halted() {
		return
	}
	r.touchReplicas(ids...)
	for _, id := range ids {
		delete(r.brokers, id)
		r.write(zkpaths.Write{Op: zkpaths.Delete, Path: zkpaths.BrokerPath(id), Version: zkpaths.AnyVersion})
	}
	r.settle()
}

// register starts brokers at the same moment.
func (r *rehearsal) register(ids ...kafka.BrokerID) {
	r.touchReplicas(ids...)
	for _, id := range ids {
		r.admin.Reconnect() // each broker has its own session
		create := zkpaths.Write{Op: zkpaths.CreateEphemeral, Path: zkpaths.BrokerPath(id), Data: r.registration(id)}
		set := zkpaths.Write{Op: zkpaths.Set, Path: create.Path, Data: create.Data} // a broker learns its epoch from this
		if r.halted() || !r.write(create, set) {
			return
		}
		r.startBroker(id)
	}
	r.settle()
}

// registration returns the payload that a broker had, or one that stands in for it.
func (r *rehearsal) registration(id kafka.BrokerID) []byte {
	if z, ok := r.tree.Get(zkpaths.BrokerPath(id)); ok {
		return registration.StandardRegistration(z.Data)
	}
	b := kafka.Broker{ID: id, Endpoints: []kafka.Endpoint{{Listener: "PLAINTEXT", Host: "rehearsal.invalid", Port: 9092}}}
	if len(r.cluster.Brokers) > 0 { // without the cluster's features it would count as dead
		b.Features = r.cluster.Brokers[0].Payload.Features
	}
	return zkpaths.EncodeBroker(zkpaths.Registration{Broker: b, JMXPort: -1})
}

func (r *rehearsal) touchReplicas(ids ...kafka.BrokerID) {
	for _, replica := range r.state().ReplicasOn(ids) {
		r.touch(replica.TopicPartition)
	}
}
