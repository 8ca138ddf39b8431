package remedies

import (
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// untilNoticed outlasts a ZooKeeper session and replica.lag.time.max.ms.
const untilNoticed = 50 * time.Second

// sufferFaults lets the outage happen, up to the moment when the operator runs doctor.
func (s *site) sufferFaults() {
	move := s.plan.move
	if move != nil {
		s.beginMove(*move)
	}
	for i, m := range s.plan.faults {
		s.tell("fault: %v", m)
		s.suffer(m)
		time.Sleep(untilNoticed)
		if i == 0 && s.plan.deletion != "" {
			s.put(zkpaths.DeleteTopicPath(doomedTopic), "") // as kafka-topics.sh does
			s.deleted = append(s.deleted, doomedTopic)
			s.settle()
		}
		_ = s.clientsWrite()
	}
	if move != nil {
		s.fault(s.id(move.slow), "resume")
	}
	s.settle()
}

func (s *site) beginMove(m outageMove) {
	tp := kafka.TopicPartition{Topic: m.topic}
	s.fault(s.id(m.slow), "pause", tp.String())
	var flags []string
	if m.throttled {
		flags = []string{"--throttle", "1MB"}
	}
	s.reassign([]zkpaths.Reassignment{{Partition: tp, Replicas: s.ids(m.to)}}, flags...)
}

func (s *site) reassign(moves []zkpaths.Reassignment, flags ...string) {
	s.tell("reassign %v %v", moves, flags)
	args := append([]string{"reassign", "execute", "-", "--bootstrap-server", addressOf(s.live()[0])}, flags...)
	if stdout, stderr, code := s.call(zkpaths.EncodeReassignments(moves), args...); code != 0 {
		s.t.Fatalf("the reassignment does not begin:\n%s%s", stdout, stderr)
	}
	s.settle()
}

// reassignLeaderless puts a spare broker, where there is one, in a broker's place in each partition without a leader.
func (s *site) reassignLeaderless(id kafka.BrokerID) {
	var moves []zkpaths.Reassignment
	for _, tp := range s.partitions() {
		target := s.assignment(tp)
		place, spare := slices.Index(target, id), kafka.Without(s.live(), target)
		held := s.leaderOf(tp) == kafka.NoLeader && tp.Topic != doomedTopic
		if held && place >= 0 && len(spare) > 0 {
			target[place] = spare[0]
			moves = append(moves, zkpaths.Reassignment{Partition: tp, Replicas: target})
		}
	}
	if moves != nil {
		s.reassign(moves)
	}
}

func addressOf(id kafka.BrokerID) string { return hostName(id) + ":9092" }

func (s *site) suffer(m outageFault) {
	switch m.kind {
	case powerFails:
		s.losePower()
	case runStops:
		s.withoutLoss(s.stopRun)
	case runCrashes:
		s.withoutLoss(s.killRun)
	case runIsReplaced:
		s.withoutLoss(s.takeOver)
	case uncleanAllowed:
		s.withoutLoss(func() { s.do("topics", "alter", s.plan.topics[0].name, "--set", "unclean.leader.election.enable=true") })
	default:
		s.sufferOnBroker(m)
	}
}

// withoutLoss fails if a controller erases what the guard has saved, during a change or after it.
func (s *site) withoutLoss(change func()) {
	s.writeOff()
	change()
	time.Sleep(untilNoticed)
	if lost := s.forfeited(); lost != nil {
		s.t.Fatalf("%s: controller %d has erased %s of %s", lostRecord, s.controllerID(), lost[0].value, lost[0].TopicPartition)
	}
}

func (s *site) sufferOnBroker(m outageFault) {
	id := s.id(m.victim)
	switch h := s.hosts[id]; m.kind {
	case upgradedPinned, upgradedUnpinned:
		s.shutDown(id)
		h.options.Broker.Release, h.options.OffersRelease = kafka.V3_9IV0, true
		// Unlike Kafka's, an emulated follower lowers its fetches to its leader's version. But an old
		// controller refuses the ISR changes of the upgraded broker, as Kafka's does.
		if m.kind == upgradedUnpinned {
			h.options.Broker.Version = kafka.V3_9IV0
		}
		s.boot(id)
	case stopsForPatching:
		s.shutDown(id)
	case crashes:
		s.endProcess(id, "crash")
	case crashesWithTail:
		s.crashWithTail(id)
	case isReassigned:
		s.withoutLoss(func() { s.reassignLeaderless(id) })
	case freezes:
		s.hang(id)
		s.cutFromZooKeeper(id)
	case stalls:
		s.hang(id)
	case losesZooKeeper:
		s.loseZooKeeper(id)
	case fillsLogDir, losesLogDir:
		s.failLogDir(id, m.kind == losesLogDir)
	case goneForGood, losesDisks:
		s.endProcess(id, "crash")
		s.wipe(id)
		h.gone = m.kind == goneForGood
	case returnsEmpty:
		s.shutDown(id)
		s.wipe(id)
		s.boot(id)
	case returnsUnmounted:
		s.shutDown(id)
		s.unmount(id)
		s.boot(id)
	case returns:
		s.boot(id)
	case isDeposed:
		s.depose(id)
	case newIDOldDisks, newIDEmptyDisks:
		s.endProcess(id, "crash")
		time.Sleep(untilNoticed)
		if m.kind == newIDEmptyDisks {
			s.wipe(id)
		}
		s.giveID(id, id+10)
		s.hosts[id+10].origin = id
	}
}

// loseZooKeeper leaves a broker that still takes itself for a leader, and clients that believe it.
func (s *site) loseZooKeeper(id kafka.BrokerID) {
	led := slicesx.Filter(s.busyPartitions(), func(tp kafka.TopicPartition) bool { return s.leaderOf(tp) == id })
	s.cutFromZooKeeper(id)
	time.Sleep(untilNoticed)
	for _, tp := range led {
		_ = s.produceAt(id, tp)
	}
}

// depose takes a partition from a leader that has lost its session. Nobody tells it, since it is no replica at its return.
func (s *site) depose(id kafka.BrokerID) {
	tp := slicesx.Filter(s.busyPartitions(), func(tp kafka.TopicPartition) bool { return s.leaderOf(tp) == id })[0]
	s.loseZooKeeper(id)
	target := kafka.Without(s.brokers, ids{id})[:len(s.assignment(tp))]
	s.put(zkpaths.ReassignPartitions, string(zkpaths.EncodeReassignments([]zkpaths.Reassignment{{Partition: tp, Replicas: target}})))
	time.Sleep(untilNoticed)
	s.repairLinks(ids{id})
	time.Sleep(untilNoticed)
	if !slices.Contains(s.falseLeaders(tp), id) {
		s.t.Fatalf("broker %d has given up %s by itself", id, tp)
	}
}

// crashWithTail ends a leader whose logs have records that nobody has fetched. Those of the topics stay longer than its successor's.
func (s *site) crashWithTail(id kafka.BrokerID) {
	const tail = 5
	time.Sleep(s.checkpoints) // until its high watermarks are stored
	followers := kafka.Without(s.live(), ids{id})
	for _, follower := range followers {
		s.fault(follower, "pause")
	}
	if s.leaderOf(s.groupPartition()) == id {
		_ = s.commitOffset() // it times out
	}
	for _, tp := range slices.Repeat(s.busyPartitions(), tail) {
		_ = s.leaveInFlight(id, tp)
	}
	s.endProcess(id, "crash")
	for _, follower := range followers {
		s.fault(follower, "resume")
	}
}

// losePower ends all brokers at once, while each leader has a record that its followers lack. The network restarts too.
func (s *site) losePower() {
	for _, id := range s.live() {
		s.fault(id, "pause")
	}
	for _, tp := range s.busyPartitions() {
		_ = s.leaveInFlight(s.leaderOf(tp), tp)
	}
	for _, id := range s.machines() {
		s.endProcess(id, "crash")
	}
	s.repairLinks(s.machines())
}
