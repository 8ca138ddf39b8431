package sim

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// actionKind is something that the outside world does to the cluster. Its value is its name in a written path.
type actionKind string

// Faults are limited in number.
const (
	crashBroker       actionKind = "crash"   // it stays registered until expireSession
	loseDisk          actionKind = "wipe"    // of a broker that is down
	cutLink           actionKind = "cut"     // between a broker and the controller
	moveToBroker      actionKind = "move"    // a reassignment that keeps only this broker's replica; once per path
	restartController actionKind = "restart" // which loses its memory and its unsent requests
)

// Repairs and the passing of time are free.
const (
	mendLink      actionKind = "mend"
	expireSession actionKind = "expire"
	startBroker   actionKind = "start"
	passTime      actionKind = "time"
)

var (
	faultKinds  = []actionKind{crashBroker, loseDisk, cutLink, moveToBroker, restartController}
	repairKinds = []actionKind{mendLink, expireSession, startBroker} // in the order in which heal applies them
)

// action is one element of a path.
type action struct {
	kind   actionKind
	broker kafka.BrokerID // 0 for restartController and passTime
	// An early action does not wait for the cluster to come to rest. It follows the previous one after afterSteps steps.
	early      bool
	afterSteps int
}

func (a action) isRepair() bool { return slices.Contains(repairKinds, a.kind) }

// faults returns what an action costs. Being early is a fault of its own.
func (a action) faults() (n int) {
	if slices.Contains(faultKinds, a.kind) {
		n++
	}
	if a.early {
		n++
	}
	return n
}

// possibleActions returns all that can happen next. Steps do not change it.
func (w *searchWorld) possibleActions() []action {
	all := []action{{kind: passTime}, {kind: restartController}}
	for _, id := range searchBrokers {
		add := func(kind actionKind) { all = append(all, action{kind: kind, broker: id}) }
		switch {
		case w.up(id):
			add(crashBroker)
		case w.deadButRegistered(id):
			add(expireSession)
		default:
			add(startBroker)
		}
		if w.mode.lostDisks && !w.up(id) && w.machines[id].hasFolder {
			add(loseDisk)
		}
		if w.machines[id].cutOff {
			add(mendLink)
		} else {
			add(cutLink)
		}
		if w.move.target == 0 {
			add(moveToBroker)
		}
	}
	return all
}

// apply carries out an action, and takes no step.
func (w *searchWorld) apply(a action) {
	w.Add(a)
	id, m := a.broker, &w.machines[a.broker]
	switch a.kind {
	case crashBroker:
		m.expire = w.powerOff(id)
		m.isr = &isrChanges{}
	case expireSession:
		m.expire()
		m.expire = nil
		w.witnesses.sessionEnded(id)
	case startBroker:
		w.startBroker(id)
	case loseDisk:
		m.hasFolder, m.lostDiskAfter = false, w.Brokers[id].Epoch
		w.records.emptyLog(id) // no controller can save a record that was only here
	case cutLink:
		m.cutOff = true
	case mendLink:
		m.cutOff = false
	case moveToBroker:
		w.move.target = id
		plan := []zkpaths.Reassignment{{Partition: searchPartition, Replicas: []kafka.BrokerID{id}}}
		w.createZnode(zkpaths.ReassignPartitions, zkpaths.EncodeReassignments(plan))
	case restartController:
		w.restartController()
	case passTime:
		w.passTime()
	}
}

func (w *searchWorld) restartController() {
	w.Crash(dedicated)
	w.witnesses.Withdraw()
	w.disks.dropQuestions()
	for _, id := range searchBrokers {
		w.machines[id].isr.inFlight = false
	}
	w.noteRestartDuringMove()
	w.Candidate(dedicated).Put(events.Startup{})
}

// passTime lets more time pass than any timer of the controller, or a leader's patience with its followers.
func (w *searchWorld) passTime() {
	w.Advance(35 * time.Second)
	w.witnesses.timePassed()
	for _, id := range searchBrokers {
		w.machines[id].isr.refused = false
		w.shrinkISR(id)
	}
}

// waitsForTime reports whether passTime could change more than the clock.
func (w *searchWorld) waitsForTime() bool {
	timerPending := slices.ContainsFunc(w.timers, func(t *timer) bool { return !t.done })
	leaderWaits := slices.ContainsFunc(searchBrokers, func(id kafka.BrokerID) bool {
		return w.machines[id].isr.refused || len(w.laggingFollowers(id)) > 0
	})
	return timerPending || leaderWaits || w.witnesses.waitsForTime()
}

// actionPath leads from the healthy cluster to a state. In "cut:1,move:2,restart@3", the restart comes early, three
// steps after the move was requested.
type actionPath []action

func (p actionPath) String() string { return strings.Join(slicesx.Map(p, action.String), ",") }

func (a action) String() string {
	text := string(a.kind)
	if a.broker != 0 {
		text += fmt.Sprintf(":%d", a.broker)
	}
	if a.early {
		text += fmt.Sprintf("@%d", a.afterSteps)
	}
	return text
}

// parseActionPath is the inverse of actionPath.String. Whether an action is possible shows only when it is played.
func parseActionPath(text string) (actionPath, error) {
	var path actionPath
	for word := range strings.SplitSeq(text, ",") {
		what, steps, early := strings.Cut(word, "@")
		kind, broker, _ := strings.Cut(what, ":")
		// A number that is missing or malformed becomes 0. The comparison below rejects the malformed ones.
		id, _ := strconv.Atoi(broker)
		afterSteps, _ := strconv.Atoi(steps)
		a := action{kind: actionKind(kind), broker: kafka.BrokerID(id), early: early, afterSteps: afterSteps}
		if a.String() != word {
			return nil, fmt.Errorf("%q is not of the form kind[:broker][@steps]", word)
		}
		path = append(path, a)
	}
	return path, nil
}
