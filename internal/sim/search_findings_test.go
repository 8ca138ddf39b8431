package sim

import (
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// finding is a broken promise.
type finding struct {
	text      string
	exception exception // decided when it happens, while its cause can still be seen
}

func (w *searchWorld) report(text string, e exception) {
	w.findings = append(w.findings, finding{text, e})
	w.Add("finding: " + text)
}

// reportErasure notes that the last copy of an acknowledged record is gone. Only an unclean election may cause that.
func (w *searchWorld) reportErasure(by string, e exception) {
	if !w.unclean {
		w.report(by+" erases the last copy of an acknowledged record", e)
	}
}

// noteUncleanElection is called after each event, with the ISR and the controller's brokers from before it. A member
// that has stayed registered must prevent such an election, even if the guard has no answer from it yet.
func (w *searchWorld) noteUncleanElection(isr []kafka.BrokerID, brokers []kafka.Broker) {
	leader := w.leadership().Leader
	_, expands := w.candidate().handling.(events.AlterPartition) // a reassignment may then elect the new member
	if expands || len(isr) == 0 || leader == kafka.NoLeader || slices.Contains(isr, leader) {
		return
	}
	w.unclean = true
	memberStayed := slices.ContainsFunc(brokers, func(before kafka.Broker) bool {
		now, registered := w.candidate().Controller().State().Broker(before.ID)
		return slices.Contains(isr, before.ID) && registered && now.Epoch == before.Epoch
	})
	if !w.mode.unclean || memberStayed {
		w.report("an election is unclean without need or permission", noException)
	}
}

// heal repairs everything, and reports a partition that does not recover.
func (w *searchWorld) heal() {
	w.Add("the faults end")
	for _, kind := range repairKinds {
		for _, a := range w.possibleActions() {
			if a.kind == kind {
				w.apply(a)
				w.settle()
			}
		}
	}
	const waits = 3 // one timer can start another
	for i := 0; i < waits && w.remainingTrouble() != ""; i++ {
		w.apply(action{kind: passTime})
		w.settle()
	}
	if trouble := w.remainingTrouble(); trouble != "" {
		w.report(trouble+" after all repairs", noException)
	}
}

// remainingTrouble says what is wrong with the partition of a cluster in which everything runs, or returns "".
func (w *searchWorld) remainingTrouble() string {
	l, a := w.leadership(), w.assignment()
	switch {
	case len(l.ISR) == 0 && slices.ContainsFunc(a.Replicas, w.records.anyOn):
		return "" // the guard has emptied the ISR, and rightly waits for an operator
	case l.Leader == kafka.NoLeader || w.ledBy(l.Leader) == nil:
		return "the partition has no leader"
	case len(l.ISR) != len(a.Replicas):
		return "the ISR lacks a replica"
	case a.Reassigning() || w.exists(zkpaths.ReassignPartitions):
		return "the reassignment has not ended"
	}
	return ""
}

// exception is a known limit of the controller, whose findings do not fail the search. TestSearchExceptionsStillShow
// has a path for each.
type exception string

const (
	noException exception = ""
	// A reassignment trusts a registered broker. If the replica that stays loses its disk before the controller can
	// know, or after the move has ended, the deletion of the other replica erases the last copy.
	remainingReplicaLosesDisk exception = "the remaining replica of a reassignment loses its disk"
	// A controller that restarts in the middle of a move ends it without waiting for an old leader that was cut off.
	// The guard withholds that broker's LeaderAndIsr until it has described its disks, so there is no answer to wait
	// for. The broker goes on acting as the leader, but can acknowledge nothing with acks=all.
	cutOffLeaderNotAwaited exception = "a restarted controller ends a reassignment without its cut-off old leader"
)

// moveHistory is what the exceptions need to know about the reassignment.
type moveHistory struct {
	target kafka.BrokerID // 0 until the move is requested
	ended  bool           // in the controller's memory
	// endedInGoodFaith means that the controller knew the target by a registration from before any loss of its disk.
	endedInGoodFaith bool
	// cutOffAtRestart has the brokers that were cut off when the controller last restarted, if the target was the
	// leader by then and the topic znode still showed the move.
	cutOffAtRestart perBroker[bool]
}

// noteEndOfMove is called after each event of the controller.
func (w *searchWorld) noteEndOfMove() {
	state := w.candidate().Controller().State()
	p := state.Partition(searchPartition)
	if w.move.ended || p == nil || !slices.Equal(p.Assignment.Replicas, []kafka.BrokerID{w.move.target}) {
		return
	}
	known, registered := state.Broker(w.move.target)
	lostDiskAfter := w.machines[w.move.target].lostDiskAfter
	returnedEmpty := lostDiskAfter != 0 && known.Epoch > lostDiskAfter
	w.move.ended = true
	w.move.endedInGoodFaith = registered && !returnedEmpty
}

// noteRestartDuringMove forgets an end that the topic znode does not show, since the next controller decides anew.
func (w *searchWorld) noteRestartDuringMove() {
	if !w.assignment().Reassigning() {
		return
	}
	w.move = moveHistory{target: w.move.target}
	if w.leadership().Leader == w.move.target {
		for _, id := range searchBrokers {
			w.move.cutOffAtRestart[id] = w.machines[id].cutOff
		}
	}
}

// exceptionForDeletion returns the exception, if any, for a deletion that has just erased a record.
func (w *searchWorld) exceptionForDeletion(id kafka.BrokerID) exception {
	if id != w.move.target && w.move.endedInGoodFaith && w.machines[w.move.target].lostDiskAfter != 0 {
		return remainingReplicaLosesDisk
	}
	return noException
}

// exceptionForViolation returns the exception, if any, for an invariant that the last step has violated.
func (w *searchWorld) exceptionForViolation(violation string) exception {
	for _, id := range searchBrokers {
		forgotten := violation == fmt.Sprintf("%s: the topic znode forgets replica %d, which still acts as the leader", searchPartition, id)
		unverified := w.candidate().Controller().State().Unverified(id)
		if forgotten && w.move.cutOffAtRestart[id] && unverified {
			return cutOffLeaderNotAwaited
		}
	}
	return noException
}
