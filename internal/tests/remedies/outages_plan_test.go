package remedies

import (
	"fmt"
	"math/rand"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// outage holds every choice that a seed makes. Brokers are the letters of a scene, and a is the first controller.
type outage struct {
	version   kafka.ProtocolVersion
	brokers   int
	topics    []outageTopic // the consumer group reads the first partition of the first
	offsets   string        // the replicas of __consumer_offsets
	rolled    bool          // there was a rolling restart
	move      *outageMove   // in progress when the faults begin
	deletion  string        // the replicas of a topic that is deleted after the first fault, or ""
	faults    []outageFault
	standing  func(scene) // causes a warning that the operator lives with, or is nil
	mayRemain string      // a finding whose advice is to leave things as they are, or ""

	underRun bool // "zkcontroller run" takes over before the first topic is created
	readsLog bool // the operator follows the remedies in the log of run before those of doctor

	sparesHealthy bool          // no step may stop a broker that has nothing wrong with it
	checkpoints   time.Duration // how often brokers store their high watermarks; by default too rarely for a crash to find one

	probe       bool // doctor asks the brokers from the start
	defaultText bool // the operator follows the default text in its order, and --all only when it says so
}

type outageTopic struct {
	name, replicas string
	config         string  // KEY=VALUE, or ""
	empty          []int32 // partitions that nobody writes to
}

const twoInSync = "min.insync.replicas=2"

// outageMove reassigns the first partition of a topic.
type outageMove struct {
	topic, to string
	slow      rune // the new replica, which copies nothing until the faults are over
	throttled bool
}

type outageFault struct {
	kind   faultKind
	victim rune // 0 if the fault is not that of one broker
}

type faultKind string

const (
	upgradedPinned   faultKind = "is upgraded with its protocol version pinned"
	upgradedUnpinned faultKind = "is upgraded without a pinned protocol version"
	stopsForPatching faultKind = "is stopped for patching"
	crashes          faultKind = "crashes"
	freezes          faultKind = "hangs"
	stalls           faultKind = "hangs, but keeps its session"
	losesZooKeeper   faultKind = "loses its link to ZooKeeper"
	fillsLogDir      faultKind = "fills a log directory"
	losesLogDir      faultKind = "loses a log directory"
	powerFails       faultKind = "the power fails"
	goneForGood      faultKind = "is gone for good"
	losesDisks       faultKind = "goes down, and loses its disks unnoticed"
	returnsEmpty     faultKind = "goes down, and is started without its disks"
	newIDOldDisks    faultKind = "is replaced under a new id, with its disks"
	newIDEmptyDisks  faultKind = "is replaced under a new id, with empty disks"

	// outageOf never chooses these.
	crashesWithTail  faultKind = "crashes with records that its followers lack"
	isReassigned     faultKind = "is replaced by a reassignment in its partitions without a leader"
	uncleanAllowed   faultKind = "unclean elections are allowed"
	returnsUnmounted faultKind = "goes down, and is started with its disks unmounted"
	returns          faultKind = "is started"
	isDeposed        faultKind = "loses its session, and registers again after its first partition was reassigned"
	runStops         faultKind = "run gets SIGTERM"
	runCrashes       faultKind = "run gets SIGKILL"
	runIsReplaced    faultKind = "another run takes over"
)

func (m outageFault) String() string {
	if m.victim == 0 {
		return string(m.kind)
	}
	return fmt.Sprintf("%c %s", m.victim, m.kind)
}

func (n outage) String() string {
	return fmt.Sprintf("%v; Kafka %s, %d brokers, rolled=%v, move=%v, deletion=%v, probe=%v, defaultText=%v, underRun=%v, readsLog=%v",
		n.faults, n.version, n.brokers, n.rolled, n.move != nil, n.deletion != "", n.probe, n.defaultText, n.underRun, n.readsLog)
}

// The faults to choose from. Those that are listed twice are twice as likely.
var (
	upgrades         = []faultKind{upgradedPinned, upgradedUnpinned}
	whileRunning     = []faultKind{crashes, crashes, freezes, stalls, losesZooKeeper, fillsLogDir, losesLogDir}
	powerFailures    = []faultKind{powerFails, powerFails}
	lossesOfMachines = []faultKind{goneForGood, losesDisks, newIDOldDisks, newIDEmptyDisks}
)

// outageOf returns the outage of a seed.
func outageOf(seed int64) outage {
	rng := rand.New(rand.NewSource(seed))
	n := outage{version: oneOf(rng, kafka.V3_9IV0, kafka.V3_9IV0, oldRelease), brokers: 3 + rng.Intn(2)}
	n.rolled, n.probe, n.defaultText = rng.Intn(4) == 0, rng.Intn(2) == 0, seed%2 == 0

	// The first topic gives each broker a replica in both log directories.
	n.topics = []outageTopic{{name: "pay", replicas: n.spread(rng, n.brokers, 2+rng.Intn(2))}}
	for i := range 1 + rng.Intn(2) {
		n.topics = append(n.topics, outageTopic{name: fmt.Sprint("t", i+1), replicas: n.spread(rng, 2+rng.Intn(2), 1+rng.Intn(3))})
	}
	for i := range n.topics {
		n.topics[i].vary(rng)
	}
	n.offsets = n.spread(rng, 4, oneOf(rng, 3, 3, 3, 3, 2, 1))

	switch rng.Intn(8) {
	case 0, 1:
		n.move = n.someMove(rng)
	case 2:
		n.deletion = n.spread(rng, 2, 2)
	case 3:
		n.move, n.deletion = n.someMove(rng), n.spread(rng, 2, 2)
	}
	n.faults = n.someFaults(rng)
	if slices.Contains(upgrades, n.faults[0].kind) {
		n.version = oldRelease
	}
	return n
}

// shuffled returns the letters of all brokers.
func (n outage) shuffled(rng *rand.Rand) []rune {
	return slicesx.Map(rng.Perm(n.brokers), func(i int) rune { return rune('a' + i) })
}

// spread assigns replicas in turn, as Kafka does.
func (n outage) spread(rng *rand.Rand, partitions, factor int) string {
	ring := slices.Repeat(n.shuffled(rng), 3)
	var lists []string
	for first := range partitions {
		lists = append(lists, string(ring[first:first+factor]))
	}
	return strings.Join(lists, ",")
}

func (t *outageTopic) vary(rng *rand.Rand) {
	lists := strings.Split(t.replicas, ",")
	switch chance := rng.Intn(12); {
	case len(lists[0]) == 1:
	case chance < 4:
		t.config = twoInSync
	case chance == 4:
		t.config = "unclean.leader.election.enable=true"
	}
	if rng.Intn(2) == 0 {
		t.empty = []int32{int32(len(lists) - 1)}
	}
}

// someMove replaces one replica. It returns nil if the partition is on all brokers.
func (n outage) someMove(rng *rand.Rand) *outageMove {
	topic := n.topics[1]
	from, _, _ := strings.Cut(topic.replicas, ",")
	spare := slicesx.Filter(n.shuffled(rng), func(letter rune) bool { return !strings.ContainsRune(from, letter) })
	if spare == nil {
		return nil
	}
	to := []rune(from)
	to[rng.Intn(len(to))] = spare[0]
	return &outageMove{topic: topic.name, to: string(to), slow: spare[0], throttled: rng.Intn(2) == 0}
}

// someFaults returns one or two, which happen to different brokers.
func (n outage) someFaults(rng *rand.Rand) []outageFault {
	victims := n.shuffled(rng)
	if rng.Intn(12) == 0 {
		return []outageFault{{stopsForPatching, victims[0]}, {kind: powerFails}}
	}
	pool := slices.Concat(upgrades, whileRunning, powerFailures, lossesOfMachines)
	kinds := []faultKind{oneOf(rng, pool...)}
	second := oneOf(rng, pool...)
	repeats := second == powerFails && kinds[0] == powerFails
	if rng.Intn(3) > 0 && !repeats {
		kinds = append(kinds, second)
	}
	// An upgrade comes first, and only a lost machine can follow a power failure.
	if slices.Contains(kinds, powerFails) || slices.Contains(upgrades, second) {
		slices.SortStableFunc(kinds, func(a, b faultKind) int { return slices.Index(pool, a) - slices.Index(pool, b) })
	}
	var all []outageFault
	for i, kind := range kinds {
		all = append(all, outageFault{kind, victims[i]})
	}
	return all
}

// holdPartitions replaces the faults by some after which the guard holds the first partition, and by what can happen meanwhile.
func (n *outage) holdPartitions(rng *rand.Rand) {
	list, _, _ := strings.Cut(n.topics[0].replicas, ",")
	replicas := []rune(list)
	others, last := replicas[:len(replicas)-1], replicas[len(replicas)-1]

	// An only replica leads without its disk, and doctor cannot cure that: see "A leader came back empty" in docs/lost-disks.md.
	loss := oneOf(rng, returnsUnmounted, returnsUnmounted, returnsEmpty)
	if n.hasOnlyReplica(last) {
		loss = returnsEmpty
	}
	n.faults = nil
	for _, letter := range others {
		n.faults = append(n.faults, outageFault{oneOf(rng, crashesWithTail, crashesWithTail, stopsForPatching), letter})
	}
	n.faults = append(n.faults, outageFault{loss, last})
	for _, letter := range others {
		n.faults = append(n.faults, outageFault{returns, letter})
	}

	meanwhile := [][]outageFault{{{isReassigned, oneOf(rng, replicas...)}}, {{kind: runIsReplaced}}, {{kind: runStops}, {kind: runIsReplaced}}}
	for _, i := range rng.Perm(len(meanwhile))[:1+rng.Intn(2)] {
		n.faults = append(n.faults, meanwhile[i]...)
	}
	n.move = nil // the commands refuse to replace the reassignment of a held partition
	n.sparesHealthy, n.checkpoints = true, oneOf(rng, 0, time.Minute)
}

func (n outage) hasOnlyReplica(broker rune) bool {
	lists := strings.Split(n.offsets, ",")
	for _, t := range n.topics {
		lists = append(lists, strings.Split(t.replicas, ",")...)
	}
	return slices.Contains(lists, string(broker))
}
