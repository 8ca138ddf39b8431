package remedies

import (
	"bytes"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// These are the histories by which the rule for an empty leader is measured (doctor/emptied.go). Broker b is down in all.

// afterPlainTitle follows the title of a start that has no check.
const afterPlainTitle = `If a broker has run with its disk unmounted, do NOT start it yet: follow "A leader came back empty" in docs/lost-disks.md. If it exits`

const plainStart = `Do this: start broker 12, and run doctor again. ` + afterPlainTitle

// inDoubt matches the check of broker b's files, for exactly these partitions.
func inDoubt(partitions string) string {
	return `Check whether the .log files of ` + partitions + ` are empty on broker 12, .*do NOT start broker 12 yet, .*"A leader came back empty"`
}

const (
	unusedPartitions = "unused-0, unused-1, unused-2"
	allPartitions    = "t1-0, t1-1, t1-2, " + unusedPartitions
)

type history struct {
	name  string
	cause func(scene)
	want  string // in doctor's text
}

func runHistories(t *testing.T, histories []history) {
	for _, h := range histories {
		t.Run(h.name, func(t *testing.T) {
			onThreeReplicas(t, func(s scene) {
				h.cause(s)
				s.says("doctor --probe", 1, h.want)
			})
		})
	}
}

// createUsed creates a topic whose one partition has a record.
func (s scene) createUsed(topic, replicas string) {
	s.create(topic, replicas)
	s.settle()
	s.must(s.produce(kafka.TopicPartition{Topic: topic}))
}

// emptyOneOfTwo leaves the last copy of pair-0 on b. The other partitions keep their records on a.
func (s scene) emptyOneOfTwo() {
	s.halt(s.id('b'))
	s.halt(s.id('c'))
	s.wipe(s.id('c'))
	s.start(s.id('c'))
	time.Sleep(time.Minute)
}

func TestEmptyLeaderIsFound(t *testing.T) {
	runHistories(t, []history{
		{"it is alone in the ISR", func(s scene) {
			s.createUsed("pair", "cb")
			s.emptyOneOfTwo()
		}, inDoubt("pair-0")},
		{"it is alone, and has new records", func(s scene) {
			s.createUsed("pair", "cb")
			s.emptyOneOfTwo()
			s.produceAll()
		}, inDoubt("pair-0")},
		{"the other brokers have restarted before", func(s scene) {
			s.createUsed("pair", "cb")
			s.restartInTurn()
			time.Sleep(time.Hour)
			s.emptyOneOfTwo()
		}, inDoubt("pair-0, " + unusedPartitions)},
		{"a follower has joined", scene.emptyTwoOfThree, inDoubt(allPartitions)},
		{"a follower has joined, and a producer was waiting", func(s scene) {
			s.emptyTwoOfThree()
			s.produceAll()
		}, inDoubt(allPartitions)},
		{"only another topic has new records", func(s scene) {
			s.emptyTwoOfThree()
			s.must(s.produce(kafka.TopicPartition{Topic: "unused"}))
		}, inDoubt(allPartitions)},
		{"another partition has kept its records", func(s scene) {
			s.createUsed("intact", "ab")
			s.emptyTwoOfThree()
		}, inDoubt(allPartitions)},
		{"it has copied records from a broker that kept running", func(s scene) {
			s.start(s.id('d'))
			s.createUsed("other", "dc")
			s.emptyTwoOfThree()
		}, inDoubt(allPartitions)},
	})
}

// docs/lost-disks.md names these limits. From outside, each looks like a healthy history below.
func TestEmptyLeaderIsMissed(t *testing.T) {
	runHistories(t, []history{
		{"new records, and then a preferred election", func(s scene) {
			s.emptyTwoOfThree()
			s.produceAll()
			s.do("elect", "preferred", "t1-0")
		}, inDoubt("t1-1, t1-2, unused-0, unused-1, unused-2")},
		{"new records, and then the follower restarts", func(s scene) {
			s.emptyTwoOfThree()
			s.produceAll()
			s.restart(s.id('a'))
		}, plainStart},
		{"a stuck follower is stopped last", func(s scene) {
			s.createUsed("pair", "cb")
			s.fault(s.id('b'), "pause")
			s.produceAll()
			time.Sleep(time.Minute)
			s.halt(s.id('c'))
			s.wipe(s.id('c'))
			s.start(s.id('c'))
			s.halt(s.id('b'))
		}, plainStart},
		{"the follower registers, and dies before it truncates", func(s scene) {
			s.createUsed("pair", "cb")
			s.emptyOneOfTwo()
			s.put("/brokers/ids/12", s.zk.Data("/brokers/ids/11"))
			s.remove("/brokers/ids/12")
			s.settle()
		}, plainStart},
		{"a broker without replicas leaves later", func(s scene) {
			s.start(s.id('d'))
			s.emptyTwoOfThree()
			s.halt(s.id('d'))
		}, plainStart},
	})
}

func TestHealthyLeaderGetsAPlainStart(t *testing.T) {
	runHistories(t, []history{
		{"one crash", func(s scene) { s.kill(s.id('b')) }, plainStart},
		{"a rolling restart with an unused topic", func(s scene) {
			s.create("spare", "ab")
			s.settle()
			s.restart(s.id('a'))
			s.kill(s.id('b'))
		}, plainStart},
		{"a crash after a rolling restart", func(s scene) {
			s.start(s.id('d'))
			s.create("idle", "dcb,dab") // so that d has no record at all
			s.settle()
			s.restartInTurn()
			s.do("elect", "preferred", "--all")
			s.kill(s.id('b'))
		}, plainStart},
		{"a restart while all partitions have records", func(s scene) {
			s.produceAll()
			s.restartInTurn()
			s.kill(s.id('b'))
			s.restart(s.id('a'))
		}, plainStart},
		{"a restart beside a broker that has kept running", func(s scene) {
			s.kill(s.id('b'))
			s.restart(s.id('a'))
		}, plainStart},
	})
}

// These partitions look like emptied ones. For an unused one, the check costs one listing of files.
func TestHealthyLeaderGetsANeedlessCheck(t *testing.T) {
	runHistories(t, []history{
		{"a full restart", func(s scene) {
			for _, id := range s.ids("bac") {
				s.halt(id)
			}
			s.start(s.id('c'), s.id('a'))
		}, inDoubt(unusedPartitions)},
		{"a restart while another broker is down", func(s scene) {
			s.restartInTurn()
			s.kill(s.id('b'))
			s.restart(s.id('a'))
		}, inDoubt(unusedPartitions)},
		{"the last replica of an unused topic restarts", func(s scene) {
			s.create("spare", "ab")
			s.settle()
			s.kill(s.id('b'))
			s.restart(s.id('a'))
		}, inDoubt("spare-0")},
		{"a follower fell behind in the epoch of the first record", func(s scene) {
			late := kafka.TopicPartition{Topic: "late"}
			s.produceAll()
			s.create(late.Topic, "ab")
			s.settle()
			s.restartInTurn()
			s.do("elect", "preferred", "--all")
			s.settle()
			s.must(s.produce(late))
			s.fault(s.id('b'), "pause")
			s.produceAll()
			time.Sleep(time.Minute)
			s.kill(s.id('b'))
			s.restart(s.id('c'))
			// Its file is not empty. The guide's steps would drop records, so its comparison must stop the reader.
			if kept := s.log(s.id('b'), late); len(kept) == 0 || !bytes.HasPrefix(s.log(s.id('a'), late), kept) {
				s.t.Errorf("the leader does not begin with the follower's %d bytes", len(kept))
			}
		}, inDoubt("late-0")},
	})
}
