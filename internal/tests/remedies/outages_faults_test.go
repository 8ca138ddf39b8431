package remedies

import (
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
	if m.kind == powerFails {
		s.losePower()
		return
	}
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

// losePower ends all brokers at once, while each leader has a record that its followers lack. The network restarts too.
func (s *site) losePower() {
	for _, id := range s.live() {
		s.fault(id, "pause")
	}
	for _, tp := range s.busyPartitions() {
		s.leaveInFlight(tp)
	}
	for _, id := range s.machines() {
		s.endProcess(id, "crash")
	}
	s.repairLinks(s.machines())
}
