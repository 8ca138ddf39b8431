package replay

import (
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// broker is what is known of one broker. Each fact has one source: /brokers/ids says whether it is registered, the
// faults say what its process does, and the requests and its own lines say what it knows. Whether a follower is in
// sync is no fact about a broker: only the state znode says that.
type broker struct {
	unregistered bool
	lived        bool      // a registration or a fault has shown that the id is no typo
	joined       time.Time // when the controller last found a new registration
	started      time.Time // when a fault began its present process; endProcess clears it
	process      process
	paused       string // the words of the fault that keeps it from fetching the followed partition

	registeredEarly bool // its fetching has shown a registration whose BrokerChange is still to come

	// Of the followed partition.
	knows            *timeline.State
	stopped, deleted bool
	isNew            bool                // its replica has entered NewReplica
	hasFolder        bool                // it has had a replica, and was not told to delete it
	proposal         *eventlog.ISRChange // that is unconfirmed

	announces bool // it is known to announce its ISR changes
	batch     []kafka.TopicPartition
	clocks    *eventlog.Clocks // nil while the batch is empty
}

// process is what a fault has done to a broker's process. It lasts until the broker registers again.
type process uint8

const (
	asRegistered process = iota // it runs if it is registered, which is all that is known of a real broker
	dead                        // though it may still be registered
	starting                    // a registration is still that of its predecessor
	restarting                  // it runs until it leaves, and is starting from then on
	outlasting                  // it goes on without its session
)

// isDown reports whether the process is known, or must be taken, to have ended.
func (b *broker) isDown() bool {
	return b.process == dead || b.process == asRegistered && b.unregistered
}

// learn notes that a broker has a replica, with a state that may be unknown.
func (b *broker) learn(s *timeline.State) {
	b.knows, b.hasFolder, b.stopped, b.deleted = s, true, false, false
}

// endProcess forgets all but the disk.
func (b *broker) endProcess(next process) {
	*b = broker{unregistered: b.unregistered, lived: true, joined: b.joined, process: next, hasFolder: b.hasFolder}
}

// leave applies the end of a registration.
func (b *broker) leave() {
	b.unregistered = true
	switch b.process {
	case restarting:
		b.endProcess(starting)
	case asRegistered, dead, starting:
		b.endProcess(b.process)
	case outlasting:
	}
}

// register applies a new registration.
func (b *broker) register() {
	if b.process != outlasting && !b.registeredEarly {
		b.endProcess(asRegistered)
	}
	b.unregistered, b.registeredEarly, b.process = false, false, asRegistered
}

// applyFault applies a fault.
func (w *clusterState) applyFault(note *timeline.Event) {
	if note.Name != timeline.FaultEvent || note.Fault == nil {
		return
	}
	some := note.Fault.Partitions
	hitsFollowed := len(some) == 0 || w.follows != nil && slices.Contains(some, w.follows.String())
	for _, id := range note.Brokers {
		switch b, op := w.broker(id), note.Fault.Op; {
		case note.Time.Before(b.joined): // the note of another process has come after the fault's effects
		case op == "kill", op == "crash":
			b.endProcess(dead)
		case op == "start", op == "bounce", op == "restart" && b.isDown():
			b.endProcess(starting)
			b.started = note.Time
		case op == "restart":
			b.process = restarting
		case op == "stop":
			b.process = asRegistered
		case op == "expire-session", op == "cut-zookeeper":
			b.process = outlasting
		case op == "pause" && hitsFollowed:
			b.paused = note.Because
		case op == "resume" && hitsFollowed:
			b.paused = ""
		}
	}
}
