package sim

import (
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// diskSet is a set of brokers' disks.
type diskSet = perBroker[bool]

// ackedRecords has a set of disks if some acknowledged record is on exactly those disks. Records on the same disks
// share their fate, so counting them would only make the number of states infinite.
type ackedRecords map[diskSet]bool

func (r ackedRecords) anyOn(id kafka.BrokerID) bool {
	for disks := range r {
		if disks[id] {
			return true
		}
	}
	return false
}

// rewriteLog decides for each record whether a disk has it from now on. It reports whether one has lost its last copy.
func (r ackedRecords) rewriteLog(id kafka.BrokerID, has func(diskSet) bool) (lost bool) {
	before := slices.Collect(maps.Keys(r))
	clear(r)
	for _, disks := range before {
		disks[id] = has(disks)
		if disks == (diskSet{}) {
			lost = true
		} else {
			r[disks] = true
		}
	}
	return lost
}

// copyLog makes a follower's log equal to its leader's, by truncating and fetching.
func (r ackedRecords) copyLog(follower, leader kafka.BrokerID) (lost bool) {
	return r.rewriteLog(follower, func(disks diskSet) bool { return disks[leader] })
}

func (r ackedRecords) emptyLog(id kafka.BrokerID) (lost bool) {
	return r.rewriteLog(id, func(diskSet) bool { return false })
}

// deleteLog carries out the controller's request to delete a replica.
func (w *searchWorld) deleteLog(id kafka.BrokerID) {
	w.machines[id].hasFolder = false
	if w.records.emptyLog(id) {
		w.reportErasure("a deletion", w.exceptionForDeletion(id))
	}
}

// isrChanges is what a broker process remembers about its changes of the ISR.
type isrChanges struct {
	inFlight bool             // an AlterPartition has no answer yet
	refused  bool             // it tries again only after some time, or in a new leader epoch
	joining  []kafka.BrokerID // followers that it has proposed, and already waits for, as Kafka's leader does
}

// ledBy returns a broker's replica if the broker runs and believes that it leads, or else nil.
func (w *searchWorld) ledBy(id kafka.BrokerID) *Hosted {
	hosted := w.Brokers[id].Hosted[searchPartition]
	if hosted == nil || hosted.Leader != id || !w.up(id) {
		return nil
	}
	return hosted
}

// caughtUp returns a leader and the followers that fetch from it.
func (w *searchWorld) caughtUp(leader kafka.BrokerID, hosted *Hosted) []kafka.BrokerID {
	replicas := []kafka.BrokerID{leader}
	for _, id := range hosted.Replicas {
		if id != leader && w.follows(id, leader, searchPartition, hosted.LeaderEpoch) {
			replicas = append(replicas, id)
		}
	}
	return replicas
}

// serveAsLeader lets a leader's followers fetch, and acknowledges a record with acks=all if it can. If that changes
// nothing, it expands the ISR. It reports whether anything happened.
func (w *searchWorld) serveAsLeader(id kafka.BrokerID) bool {
	hosted := w.ledBy(id)
	if hosted == nil {
		return false
	}
	before, caughtUp := maps.Clone(w.records), w.caughtUp(id, hosted)
	var written diskSet
	for _, replica := range caughtUp {
		written[replica] = true
		if replica != id && w.records.copyLog(replica, id) {
			w.reportErasure("a truncation", noException)
		}
	}
	awaited := slices.Concat(hosted.ISR, w.machines[id].isr.joining)
	if len(kafka.Without(awaited, caughtUp)) == 0 {
		w.records[written] = true
	}
	if !maps.Equal(w.records, before) {
		return true
	}
	joining := kafka.Without(caughtUp, hosted.ISR)
	return len(joining) > 0 && w.changeISR(id, hosted, slices.Concat(hosted.ISR, joining))
}

// laggingFollowers returns the members of a leader's ISR that do not fetch from it. Other brokers have none.
func (w *searchWorld) laggingFollowers(id kafka.BrokerID) []kafka.BrokerID {
	hosted := w.ledBy(id)
	if hosted == nil {
		return nil
	}
	return kafka.Without(hosted.ISR, w.caughtUp(id, hosted))
}

func (w *searchWorld) shrinkISR(id kafka.BrokerID) {
	if lagging := w.laggingFollowers(id); len(lagging) > 0 {
		hosted := w.ledBy(id)
		w.changeISR(id, hosted, kafka.Without(hosted.ISR, lagging))
	}
}

// changeISR lets a leader write or propose an ISR, and reports whether it tried. Unlike World.ChangeISR, it sends one
// request at a time, and none while the broker is cut off.
func (w *searchWorld) changeISR(id kafka.BrokerID, hosted *Hosted, isr []kafka.BrokerID) bool {
	broker, own := w.Brokers[id], w.machines[id].isr
	if own.inFlight || own.refused {
		return false
	}
	joining := kafka.Without(isr, hosted.ISR)
	w.check.fetched(searchPartition, id, joining)
	if w.mode.version.Less(kafka.V2_7IV2) {
		own.refused = !w.writeISR(broker, hosted, searchPartition, isr)
		return true
	}
	if !w.reachable(id) {
		return false
	}
	own.inFlight = true
	own.joining = append(own.joining, kafka.Without(joining, own.joining)...)
	row := events.AlterPartitionRow{Topic: searchPartition.Topic, LeaderEpoch: hosted.LeaderEpoch, ISR: isr, ZKVersion: hosted.ZKVersion}
	reply := func(code kafka.ErrorCode, results []events.AlterPartitionResult) {
		own.inFlight = false
		if broker.Hosted[searchPartition] != hosted || hosted.LeaderEpoch != row.LeaderEpoch {
			return
		}
		own.refused = code != kafka.NoError || results[0].Error != kafka.NoError
		if !own.refused {
			hosted.ISR, hosted.ZKVersion = slices.Clone(results[0].ISR), results[0].ZKVersion
			own.joining = nil
			own.refused = len(hosted.ISR) < len(isr) // a broker that is not live was left out
		}
	}
	w.candidate().Put(events.AlterPartition{Broker: id, BrokerEpoch: broker.Epoch, Version: alterPartitionVersion(w.mode.version),
		Partitions: []events.AlterPartitionRow{row}, Reply: reply})
	return true
}
