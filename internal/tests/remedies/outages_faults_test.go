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
	args := []string{"reassign", "execute", "-", "--bootstrap-server", addressOf(s.brokers[0])}
	if m.throttled {
		args = append(args, "--throttle", "1MB")
	}
	s.tell("reassign %s to %v; throttled: %v", tp, s.ids(m.to), m.throttled)
	plan := zkpaths.EncodeReassignments([]zkpaths.Reassignment{{Partition: tp, Replicas: s.ids(m.to)}})
	if stdout, stderr, code := s.call(plan, args...); code != 0 {
		s.t.Fatalf("the reassignment does not begin:\n%s%s", stdout, stderr)
	}
	s.settle()
}

func addressOf(id kafka.BrokerID) string { return hostName(id) + ":9092" }

func (s *site) suffer(m outageFault) {
	switch m.kind {
	case powerFails:
		s.losePower()
	case runStops:
		s.endTermOfRun(s.stopRun)
	case runCrashes:
		s.endTermOfRun(s.killRun)
	case runIsReplaced:
		s.endTermOfRun(s.takeOver)
	default:
		s.sufferOnBroker(m)
	}
}

// endTermOfRun fails if the next controller erases what the guard has saved.
func (s *site) endTermOfRun(end func()) {
	s.writeOff()
	end()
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
