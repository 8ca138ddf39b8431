package pending

import (
	"fmt"
	"slices"
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/tests/choices"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// removed is a replica that a reassignment has removed, and what has happened since.
type removed struct {
	Deletion
	leader    kafka.BrokerID // at that time
	anyDown   bool           // its broker, or one of the partition
	reelected bool           // even if the first leader is back
	awaited   bool           // the present controller has sent the request, and the broker may still answer
}

// world follows the history of partition t-0, where Owed has only a zxid and a leader. Reassignments remove the replica
// of broker 3, and then that of broker 4.
type world struct {
	*fixture
	removed []*removed
	err     error
}

func (w *world) endReassignment() {
	w.p.LeaderEpoch++
	r := &removed{Deletion: deletionOf(w.p, kafka.BrokerID(3+len(w.removed))), leader: w.p.Leader}
	w.removed = append(w.removed, r)
	b, up := w.state.Broker(r.Broker)
	r.anyDown = !up || !w.state.Registered(2)
	if w.WorthNoting(r.Deletion, b.Epoch) {
		w.note(r.Deletion)
	}
	r.awaited = w.MayDelete(r.PartitionReplica, b.Epoch)
	if r.awaited != up {
		w.err = fmt.Errorf("broker %d is up: %t, but gets the request: %t", r.Broker, up, r.awaited)
	}
}

func (w *world) stop(id kafka.BrokerID) {
	w.state.RemoveBroker(id)
	w.BrokerGone(id)
	for _, r := range w.removed {
		r.anyDown = r.anyDown || id == r.Broker || id == 2
		r.awaited = r.awaited && id != r.Broker
	}
}

func (w *world) firstAwaited() int {
	return slices.IndexFunc(w.removed, func(r *removed) bool { return r.awaited })
}

func (w *world) answer() {
	r := w.removed[w.firstAwaited()]
	w.Confirm(answerTo(r.Deletion))
	r.awaited = false
}

// succeed checks the rule. It leaves two cases open: a deletion that was answered may be repeated, and one may be given
// up although its leader has returned.
func (w *world) succeed() {
	repeats := w.failover().Repeat
	for _, r := range w.removed {
		repeated := slices.Contains(repeats, r.Deletion)
		switch {
		case repeated && (r.anyDown || r.leader != w.p.Leader):
			w.err = fmt.Errorf("%+v is repeated, and may be the last copy", *r)
		case !repeated && r.awaited && !r.anyDown && !r.reelected:
			w.err = fmt.Errorf("%+v is not repeated, and stays as a stray replica", *r)
		}
		r.awaited = repeated
		repeats = slicesx.Filter(repeats, func(d Deletion) bool { return d != r.Deletion })
	}
	if len(repeats) > 0 {
		w.err = fmt.Errorf("%v was never owed", repeats)
	}
}

func (w *world) take(s step) {
	s.take(w)
	w.endEvent()
	if w.firstAwaited() < 0 && len(w.zk) > 0 {
		w.err = fmt.Errorf("nothing is owed, but ZooKeeper has %q", w.zk.paths())
	}
}

type step struct {
	name     string
	possible func(*world) bool
	take     func(*world)
}

func stopOrStart(id kafka.BrokerID) step {
	return step{fmt.Sprint(id, " stops or starts"), func(*world) bool { return true }, func(w *world) {
		if w.state.Registered(id) {
			w.stop(id)
		} else {
			w.register(id)
		}
	}}
}

func (w *world) anyNote() bool { return len(w.zk) > 0 }

var (
	failover = step{"failover", (*world).anyNote, (*world).succeed}
	steps    = []step{
		{"a reassignment ends", func(w *world) bool { return len(w.removed) < 2 }, (*world).endReassignment},
		{"answer", func(w *world) bool { return w.firstAwaited() >= 0 }, (*world).answer},
		stopOrStart(2),
		stopOrStart(3),
		{"the other replica is elected", (*world).anyNote, func(w *world) {
			w.elect(3 - w.p.Leader)
			for _, r := range w.removed {
				r.reelected = true
			}
		}},
		failover,
	}
)

// A successor repeats an unanswered deletion if no broker of the partition has been down and the leader is the same,
// and repeats none otherwise. When nothing is owed any more, no znode is left.
func TestADeletionIsRepeatedExactlyWhileItIsSafeInEveryOrder(t *testing.T) {
	t.Parallel()
	const depth = 5
	for path := range choices.All() {
		w := &world{fixture: newFixture(quiet)}
		var names []string
		for i := range depth + 1 {
			s := failover // shows what the last step has left
			if i < depth {
				possible := slicesx.Filter(steps, func(s step) bool { return s.possible(w) })
				s = possible[path.Pick(len(possible))]
			}
			names = append(names, s.name)
			w.take(s)
			if w.err != nil {
				t.Fatalf("after %q: %v", names, w.err)
			}
		}
	}
}
