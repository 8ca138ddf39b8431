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

// randomScene is a scene in which chance decides what somebody does without doctor's advice. Unlike a trouble, it is written
// for no rule, and tells the operator nothing.
type randomScene struct {
	scene
	rng *rand.Rand
}

func oneOf[T any](rng *rand.Rand, from ...T) T { return from[rng.Intn(len(from))] }

// randomChange is a manual edit of znodes, or a failure of brokers or disks.
type randomChange struct {
	name string
	do   func(randomScene)
}

var (
	edits = []randomChange{
		{"a field of a state is edited", randomScene.editStateField},
		{"a field of an assignment is edited", randomScene.editAssignmentField},
		{"a deletion is called off", randomScene.callOffDeletion},
		{"a reassignment is called off", randomScene.callOffReassignment},
		{"znodes are put back", randomScene.putBackZnodes},
		{"ZooKeeper is restored", randomScene.restoreZooKeeper},
	}
	outages = []randomChange{
		{"brokers stop", randomScene.stopSome},
		{"a disk is lost", randomScene.loseDisk},
	}
)

// trouble fixes the chances, so that the seed of a trial decides them.
func (w randomChange) trouble(rng *rand.Rand) trouble {
	seed := rng.Int63()
	return trouble{name: w.name, replicas: oneOf(rng, "ab", "abc", "ab,ca", "abc,bca"),
		cause: func(s scene) { w.do(randomScene{s, rand.New(rand.NewSource(seed))}) }}
}

// letters returns some of the scene's brokers, in any order.
func (h randomScene) letters(least, most int) string {
	return string(slicesx.Map(h.rng.Perm(4)[:least+h.rng.Intn(most-least+1)], func(i int) rune { return rune('a' + i) }))
}

// stopSome leaves the logs with different lengths.
func (h randomScene) stopSome() {
	stopped := h.letters(1, 3)
	h.down(stopped)
	h.start(slicesx.Filter(h.ids(stopped), func(kafka.BrokerID) bool { return h.rng.Intn(3) == 0 })...)
	h.produceAll()
}

// loseDisk empties the disks of a stopped broker, of which the operator knows nothing.
func (h randomScene) loseDisk() {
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

func (h randomScene) editStateField() {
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

func (h randomScene) editAssignmentField() {
	h.editTopic(func(t *zkpaths.Topic) {
		a := &t.Partitions[0].ReplicaAssignment
		*oneOf(h.rng, &a.Replicas, &a.Replicas, &a.Adding, &a.Removing) = h.ids(h.letters(1, 3))
	})
}

// callOffDeletion removes the marker while the deletion waits for a replica that is down.
func (h randomScene) callOffDeletion() {
	h.down(oneOf(h.rng, "a", "b", "c", "ab", "cb"))
	h.put(zkpaths.DeleteTopicPath(h.topic), "")
	time.Sleep(5 * time.Second)
	h.remove(zkpaths.DeleteTopicPath(h.topic))
}

// callOffReassignment removes the request while a new replica is down, and may write the old list back.
func (h randomScene) callOffReassignment() {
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
func (h randomScene) goOn() {
	if h.rng.Intn(3) == 0 {
		h.ask(h.letters(1, 2), "")
		h.produceAll()
	}
	h.stopSome()
}

// putBackZnodes writes old payloads into the running ZooKeeper: one state, or all of a topic.
func (h randomScene) putBackZnodes() {
	paths := h.zk.Paths(oneOf(h.rng, h.statePath(), h.path()))
	payloads := slicesx.Map(paths, h.zk.Data)
	h.goOn()
	for i, path := range paths {
		if h.zk.Exists(path) && h.zk.Data(path) != payloads[i] {
			h.put(path, payloads[i])
		}
	}
}

func (h randomScene) restoreZooKeeper() {
	restore := h.backUpZooKeeper()
	h.goOn()
	restore(h.rng.Intn(2) == 0)
}

// failPower ends all brokers at once, so that the ISRs stay as they are. One may lose its disks.
func (h randomScene) failPower() {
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
	work := []randomChange{oneOf(rng, slices.Concat(edits, outages)...), oneOf(rng, outages...), oneOf(rng, edits...)}[:1+rng.Intn(3)]
	// The other troubles need a broker that runs, and those with a hung controller come last.
	if rng.Intn(6) == 0 && !slices.ContainsFunc(roles, func(r role) bool { return r.hung }) {
		work = append(work, randomChange{"the power fails", randomScene.failPower})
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
