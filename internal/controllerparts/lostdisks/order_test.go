package lostdisks_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/rules/diskcheck"
	"github.com/zkcontroller/zkcontroller/internal/tests/choices"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// disk is what a broker really has of the partition.
type disk int

const (
	noFolder disk = iota
	emptyFolder
	records
)

// world has one partition on brokers 1 to 3, and plays the controller around the Inquiry. The ISR is the last leader.
type world struct {
	*fixture
	p     partition
	disks [4]disk // by broker
	// answers are on their way. Each shows the disk at the time of the question, which is the worst case.
	answers [4]*diskcheck.DiskAnswer
	err     error
}

var replicas = ids{1, 2, 3}

// newWorld starts when broker 1, the last member of the ISR, has returned without its folder.
func newWorld(third disk) *world {
	w := &world{fixture: newFixture(2, 3), disks: [4]disk{2: emptyFolder, 3: third}}
	w.p = w.addPartition("t", 0, replicas, none, 1)
	w.restart(1, noFolder)
	w.answer(1)
	return w
}

func (w *world) fail(format string, args ...any) {
	if w.err == nil {
		w.err = fmt.Errorf(format, args...)
	}
}

func (w *world) ask(id kafka.BrokerID, lacking bool) {
	answer := diskcheck.DiskAnswer{Broker: id}
	if lacking {
		answer = lacks(id, w.p)
	}
	w.answers[id] = &answer
}

func (w *world) stop(id kafka.BrokerID) {
	w.remove(id)
	w.answers[id] = nil
	if w.p.Leader == id {
		lead(w.p, none, id)
	}
	w.endEvent()
}

func (w *world) restart(id kafka.BrokerID, d disk) {
	w.disks[id] = d
	if w.p.Leader == id {
		lead(w.p, none, id)
	}
	if w.register(id) {
		w.ask(id, d == noFolder)
	}
	w.endEvent()
}

func (w *world) answer(id kafka.BrokerID) {
	answer := *w.answers[id]
	w.answers[id] = nil
	if _, open := w.RecordQuestion(id); open {
		w.SetRecords(id, answer)
	} else if about, open := w.FolderQuestion(id); open {
		w.SetFolders(id, about, answer)
	} else {
		w.fail("broker %d was asked, but nobody takes its answer", id)
	}
	w.endEvent()
}

// electThird is an unclean election, after which broker 3 accepts records and broker 2 copies them if it can.
func (w *world) electThird() {
	lead(w.p, 3, 3)
	w.disks[3] = records
	w.endEvent()
	if w.state.Verified(w.p, 2) {
		w.disks[2] = records
	}
}

func (w *world) anyRecords() bool { return slices.Contains(w.disks[:], records) }

// endEvent elects and releases what it can, and checks the rule against the real disks.
func (w *world) endEvent() {
	last := w.p.ISR[0]
	if w.p.Leader == none && w.state.Verified(w.p, last) {
		lead(w.p, last, last)
	}
	o := w.review()
	for _, id := range o.asked {
		if w.answers[id] != nil || !w.state.Registered(id) {
			w.fail("broker %d is asked while it is down, or has yet to answer", id)
		}
		w.ask(id, w.disks[id] != records)
	}
	for _, r := range o.released {
		startsEmpty := slices.Contains(o.startEmpty, r)
		switch {
		case w.disks[r.Broker] != noFolder || startsEmpty != (r.Broker == last):
			w.fail("broker %d is released with its folder, or in the wrong role", r.Broker)
		case startsEmpty && w.anyRecords():
			w.fail("broker %d starts empty, and erases the records of others", r.Broker)
		case !startsEmpty && w.p.Leader == none:
			w.fail("broker %d gets a folder although nobody leads", r.Broker)
		}
		w.disks[r.Broker] = emptyFolder
	}
	if len(o.startEmpty) > 0 && w.err == nil {
		w.endEvent()
	}
	for _, id := range w.state.BrokerIDs() {
		if w.disks[id] == noFolder && !w.state.Withheld(w.p, id) {
			w.fail("broker %d has no folder, but would get a LeaderAndIsr", id)
		}
	}
}

// settle starts all brokers and delivers all answers. Then the guard may hold the partition only for a reason.
func (w *world) settle() {
	for _, id := range replicas {
		if !w.state.Registered(id) {
			w.restart(id, w.disks[id])
		}
	}
	for range 3 { // folders, a question that is out of date, and a new one
		for _, id := range replicas {
			if w.answers[id] != nil {
				w.answer(id)
			}
		}
	}
	mustWait := w.disks[w.p.ISR[0]] == noFolder && w.anyRecords()
	if (w.p.Leader == none) != mustWait {
		w.fail("in the end the leader is %d, and the disks are %v", w.p.Leader, w.disks[1:])
	}
	for _, id := range replicas {
		if w.answers[id] != nil || w.state.Withheld(w.p, id) != (mustWait && w.disks[id] == noFolder) {
			w.fail("in the end broker %d is still asked, or wrongly withheld", id)
		}
	}
}

type step struct {
	name     string
	possible func(*world) bool
	take     func(*world)
}

func answerOf(id kafka.BrokerID) step {
	return step{fmt.Sprint(id, " answers"), func(w *world) bool { return w.answers[id] != nil }, func(w *world) { w.answer(id) }}
}

var steps = []step{
	answerOf(1),
	answerOf(2),
	answerOf(3),
	{"2 stops", func(w *world) bool { return w.state.Registered(2) }, func(w *world) { w.stop(2) }},
	{"2 restarts with a disk that has records", func(w *world) bool { return w.disks[2] != records }, func(w *world) { w.restart(2, records) }},
	{"3 restarts with a new disk", func(*world) bool { return true }, func(w *world) { w.restart(3, noFolder) }},
	{"1 restarts", func(w *world) bool { return w.answers[1] == nil }, func(w *world) { w.restart(1, w.disks[1]) }},
	{"3 is elected", func(w *world) bool { return w.p.Leader == none && w.state.Verified(w.p, 3) }, (*world).electThird},
}

// An empty replica never leads while another has records, whatever its broker has said earlier. Once a folder can do
// no harm, it is released.
func TestAFolderIsReleasedExactlyWhenItIsHarmlessInEveryOrder(t *testing.T) {
	t.Parallel()
	for _, start := range []struct {
		third disk
		depth int
	}{{emptyFolder, 5}, {records, 3}} {
		for path := range choices.All() {
			w := newWorld(start.third)
			var names []string
			for range start.depth {
				possible := slicesx.Filter(steps, func(s step) bool { return s.possible(w) })
				s := possible[path.Pick(len(possible))]
				names = append(names, s.name)
				s.take(w)
			}
			w.settle()
			if w.err != nil {
				t.Fatalf("broker 3 has records: %t; after %q: %v", start.third == records, names, w.err)
			}
		}
	}
}
