package incidents

import (
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// faults is what the steps of a round have done, and to whom.
type faults struct {
	replicas map[kafka.TopicPartition][]kafka.BrokerID // at any time in the round

	cutOff        []kafka.BrokerID // from "run"
	apart         []link           // the broken links between brokers
	hung          []kafka.BrokerID
	failed        []kafka.BrokerID // down, or cut off from ZooKeeper
	stopping      []kafka.BrokerID // at present
	troubledStops []kafka.BrokerID // were shutting down while the controller that Kafka would have had could not serve them

	noWitness        bool // all brokers that reached ZooKeeper hung or were cut off from "run"
	allFailed        bool // no broker ran and reached ZooKeeper
	recovering       bool // after that, one did again
	failedAgain      bool // and then none
	roleLostAfterAll bool // after all had failed, "run" was stopped, deposed or cut off from ZooKeeper
	longestSession   time.Duration
	// denialWait is how long a failure may have waited, because a broker ran without ZooKeeper while the others denied
	// the question for a witness.
	denialWait time.Duration
}

func including[T comparable](set []T, members ...T) []T {
	for _, m := range members {
		if !slices.Contains(set, m) {
			set = append(set, m)
		}
	}
	return set
}

// noteTroubles follows every step.
func (p *play) noteTroubles(words []string) {
	p.notePermissions(words)
	f := &p.round.Faults
	f.longestSession = p.script.longestSession() + tickTime
	if f.replicas == nil {
		f.replicas = map[kafka.TopicPartition][]kafka.BrokerID{}
	}
	for tp, assigned := range p.replicas {
		f.replicas[tp] = including(f.replicas[tp], assigned...)
	}
	switch words[0] {
	case "stop":
		f.stopping = including(f.stopping, p.brokers(words[1])...)
	case "finish":
		f.stopping = kafka.Without(f.stopping, p.brokers(words[1]))
	}
	anySurvives, anyAnswers := false, false
	anyAway := p.zkDown || p.links[runToZooKeeper] != open
	for _, id := range p.script.ids() {
		p.noteBroker(id)
		reachesZooKeeper := p.links[linkOf(id, zooKeeperID)] == open
		survives := p.running[id] && reachesZooKeeper
		anySurvives = anySurvives || survives
		anyAnswers = anyAnswers || survives && !p.hung[id] && p.links[linkOf(id, ourID)] == open
		anyAway = anyAway || !reachesZooKeeper || !p.running[id] && !slices.Contains(f.stopping, id)
	}
	if anyAway {
		f.troubledStops = including(f.troubledStops, f.stopping...)
	}
	hitsRun := slices.Contains([]string{"power-off", "kill-controller", "crash-controller", "hand-back", "depose"}, words[0])
	losesRole := hitsRun || p.links[runToZooKeeper] != open
	f.noWitness = f.noWitness || anySurvives && !anyAnswers
	f.roleLostAfterAll = f.roleLostAfterAll || f.allFailed && losesRole
	f.failedAgain = f.failedAgain || f.recovering && !anySurvives
	f.recovering = f.recovering || f.allFailed && anySurvives
	f.allFailed = f.allFailed || !anySurvives
}

func (p *play) noteBroker(id kafka.BrokerID) {
	f := &p.round.Faults
	if p.links[linkOf(id, ourID)] != open {
		f.cutOff = including(f.cutOff, id)
	}
	if p.hung[id] {
		f.hung = including(f.hung, id)
	}
	if !p.running[id] || p.links[linkOf(id, zooKeeperID)] != open {
		f.failed = including(f.failed, id)
	}
	if p.script.LeastRights && p.running[id] && p.links[linkOf(id, zooKeeperID)] != open {
		f.denialWait = p.script.longestGrant() + tickTime
	}
	for _, other := range p.script.ids() {
		if l := linkOf(id, other); p.links[l] != open {
			f.apart = including(f.apart, l)
		}
	}
}

// outageWait is how much longer a partition may pause because all brokers have failed.
func (f faults) outageWait() time.Duration {
	if f.allFailed {
		return f.longestSession
	}
	return 0
}

// hit reports whether one of the brokers had a replica of the partition.
func (f faults) hit(tp kafka.TopicPartition, brokers []kafka.BrokerID) bool {
	return slices.ContainsFunc(f.replicas[tp], func(id kafka.BrokerID) bool { return slices.Contains(brokers, id) })
}

// failedWhileApart reports whether a replica of the partition has failed, and one was cut off from another broker.
func (f faults) failedWhileApart(tp kafka.TopicPartition) bool {
	isApart := slices.ContainsFunc(f.apart, func(l link) bool { return f.hit(tp, []kafka.BrokerID{l.low, l.high}) })
	return isApart && f.hit(tp, f.failed)
}

// anyReplicasApart reports whether a link between two replicas of some partition was broken.
func (f faults) anyReplicasApart() bool {
	for _, replicas := range f.replicas {
		joinsThem := func(l link) bool { return slices.Contains(replicas, l.low) && slices.Contains(replicas, l.high) }
		if slices.ContainsFunc(f.apart, joinsThem) {
			return true
		}
	}
	return false
}
