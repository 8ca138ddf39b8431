package remedies

import (
	"fmt"
	"math/rand"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// hand is a scene in which chance decides what somebody does without doctor's advice. Unlike a trouble, it is written
// for no rule, and tells the operator nothing.
type hand struct {
	scene
	rng *rand.Rand
}

func oneOf[T any](rng *rand.Rand, from ...T) T { return from[rng.Intn(len(from))] }

type handiwork struct {
	name string
	do   func(hand)
}

var (
	edits = []handiwork{
		{"a field of a state is edited", hand.editStateField},
		{"a field of an assignment is edited", hand.editAssignmentField},
		{"a deletion is called off", hand.callOffDeletion},
		{"a reassignment is called off", hand.callOffReassignment},
		{"znodes are put back", hand.putBackZnodes},
		{"ZooKeeper is restored", hand.restoreZooKeeper},
	}
	outages = []handiwork{
		{"brokers stop", hand.stopSome},
		{"a disk is lost", hand.loseDisk},
	}
)

// trouble fixes the chances, so that the seed of a trial decides them.
func (w handiwork) trouble(rng *rand.Rand) trouble {
	seed := rng.Int63()
	return trouble{name: w.name, replicas: oneOf(rng, "ab", "abc", "ab,ca", "abc,bca"),
		cause: func(s scene) { w.do(hand{s, rand.New(rand.NewSource(seed))}) }}
}

// letters returns some of the scene's brokers, in any order.
func (h hand) letters(least, most int) string {
	return string(slicesx.Map(h.rng.Perm(4)[:least+h.rng.Intn(most-least+1)], func(i int) rune { return rune('a' + i) }))
}

// stopSome leaves the logs with different lengths.
func (h hand) stopSome() {
	stopped := h.letters(1, 3)
	h.down(stopped)
	h.start(slicesx.Filter(h.ids(stopped), func(kafka.BrokerID) bool { return h.rng.Intn(3) == 0 })...)
	h.produceAll()
}

// loseDisk empties the disks of a stopped broker, of which the operator knows nothing.
func (h hand) loseDisk() {
	stopped := h.letters(1, 3)
	h.down(stopped)
	last := rune(stopped[len(stopped)-1])
	id := h.id(last)
	if h.up(id) || h.successor(id) != 0 {
		return
	}
	h.wipe(id)
	switch h.rng.Intn(4) {
	case 0:
		h.comeBackAsNew(last, true)
	case 1:
		h.start(id)
	}
	if h.rng.Intn(2) == 0 {
		h.start(h.ids(stopped[:len(stopped)-1])...)
	}
}

func (h hand) editStateField() {
	h.editState(func(l *kafka.Leadership) {
		switch h.rng.Intn(6) {
		case 0:
			l.Leader = kafka.NoLeader
		case 1:
			l.Leader = h.ids(h.letters(1, 1))[0]
		case 2, 3:
			l.ISR = h.ids(h.letters(1, 2))
		case 4:
			l.LeaderEpoch = oneOf(h.rng, 0, l.LeaderEpoch+1, l.LeaderEpoch+10)
		case 5:
			l.ControllerEpoch = oneOf(h.rng, 0, l.ControllerEpoch+10)
		}
	})
}

func (h hand) editAssignmentField() {
	h.editTopic(func(t *zkpaths.Topic) {
		a := &t.Partitions[0].ReplicaAssignment
		*oneOf(h.rng, &a.Replicas, &a.Replicas, &a.Adding, &a.Removing) = h.ids(h.letters(1, 3))
	})
}

// callOffDeletion removes the marker while the deletion waits for a replica that is down.
func (h hand) callOffDeletion() {
	h.down(oneOf(h.rng, "a", "b", "c", "ab", "cb"))
	h.put(zkpaths.DeleteTopicPath(h.topic), "")
	time.Sleep(5 * time.Second)
	h.remove(zkpaths.DeleteTopicPath(h.topic))
}

// callOffReassignment removes the request while a new replica is down, and may write the old list back.
func (h hand) callOffReassignment() {
	before := h.assignment(h.first())
	h.down("d")
	h.ask(oneOf(h.rng, "d", "ad", "dc", "dx"), "")
	h.produceAll()
	h.remove(zkpaths.ReassignPartitions)
	if before != nil && h.rng.Intn(3) > 0 {
		h.editTopic(func(t *zkpaths.Topic) { t.Partitions[0].Replicas = before })
	}
}

// goOn changes leaders, ISRs or replicas, so that a backup is out of date.
func (h hand) goOn() {
	if h.rng.Intn(3) == 0 {
		h.ask(h.letters(1, 2), "")
		h.produceAll()
	}
	h.stopSome()
}

// putBackZnodes writes old payloads into the running ZooKeeper: one state, or all of a topic.
func (h hand) putBackZnodes() {
	paths := h.zk.Paths(oneOf(h.rng, h.statePath(), h.path()))
	payloads := slicesx.Map(paths, h.zk.Data)
	h.goOn()
	for i, path := range paths {
		if h.zk.Exists(path) && h.zk.Data(path) != payloads[i] {
			h.put(path, payloads[i])
		}
	}
}

func (h hand) restoreZooKeeper() {
	restore := h.backUpZooKeeper()
	h.goOn()
	restore(h.rng.Intn(2) == 0)
}

// failPower ends all brokers at once, so that the ISRs stay as they are. One may lose its disks.
func (h hand) failPower() {
	for _, id := range h.live() {
		h.fault(id, "crash")
	}
	for _, id := range h.live() {
		h.hosts[id].stop()
		h.hosts[id].process, h.hosts[id].offline = nil, nil
	}
	if id := h.ids(h.letters(1, 1))[0]; h.rng.Intn(3) > 0 {
		h.wipe(id)
	}
}

// randomFaults returns up to two troubles and what people and disks add to them, often on the same topic.
func randomFaults(rng *rand.Rand) (circumstances, []role) {
	how, roles := combination(rng)
	how.lost &= rng.Intn(16)
	how.probe = rng.Intn(3) > 0
	roles = roles[:rng.Intn(3)]
	work := []handiwork{oneOf(rng, slices.Concat(edits, outages)...), oneOf(rng, outages...), oneOf(rng, edits...)}[:1+rng.Intn(3)]
	// The other troubles need a broker that runs, and those with a hung controller come last.
	if rng.Intn(6) == 0 && !slices.ContainsFunc(roles, func(r role) bool { return r.hung }) {
		work = append(work, handiwork{"the power fails", hand.failPower})
	}
	for _, w := range work {
		how.durable = how.durable || w.name == "ZooKeeper is restored"
		r := role{w.trouble(rng), fmt.Sprint("t", len(roles)+1), slicesx.Map(rng.Perm(len(brokerIDs)), func(i int) kafka.BrokerID { return brokerIDs[i] })}
		if len(roles) > 0 && rng.Intn(2) == 0 {
			other := oneOf(rng, roles...)
			r.topic, r.brokers = other.topic, other.brokers
		}
		roles = append(roles, r)
	}
	return how, roles
}
