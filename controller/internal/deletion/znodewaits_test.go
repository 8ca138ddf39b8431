package deletion

import (
	"maps"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/tests/choices"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

var (
	start   = time.Unix(1000, 0)
	topics  = []string{"a", "b"}
	brokers = []kafka.BrokerID{1, 2}
)

func at(d time.Duration) func() time.Time { return func() time.Time { return start.Add(d) } }

// answer is a broker's answer to an UpdateMetadata that gives two partitions of each topic a leader.
func answer(broker, leader kafka.BrokerID, topics ...string) events.UpdateMetadataResponse {
	metadata := &control.Metadata{}
	for _, topic := range topics {
		for n := range int32(2) {
			p := &control.PartitionState{TopicPartition: kafka.TopicPartition{Topic: topic, Partition: n}}
			p.Leader = leader
			metadata.Partitions = append(metadata.Partitions, p)
		}
	}
	return events.UpdateMetadataResponse{Broker: broker, Request: &control.UpdateMetadataRequest{Metadata: metadata}}
}

// waitingTopic is what has happened to a topic whose replicas are all deleted.
type waitingTopic struct {
	announced time.Duration
	silent    []kafka.BrokerID // may still have it in their metadata
	failed    bool
}

type world struct {
	t         *testing.T
	waits     *znodeWaits
	now       time.Duration
	deletions [2]waitingTopic // of topics
	steps     []string
}

func (w *world) failf(format string, args ...any) {
	w.t.Helper()
	w.t.Fatalf("after %q: "+format, append([]any{w.steps}, args...)...)
}

// announce sends the UpdateMetadata for the first n topics.
func (w *world) announce(n int) {
	w.waits.Expect(topics[:n], brokers, start.Add(w.now))
	for i := range n {
		d := &w.deletions[i]
		if repeated := len(d.silent) > 0 && d.announced == w.now; !repeated {
			d.announced, d.silent = w.now, slices.Clone(brokers)
		}
	}
}

// release notes that the first n topics no longer wait for some brokers. The controller resumes deletions only if
// anyDone is true.
func (w *world) release(anyDone bool, n int, ids ...kafka.BrokerID) {
	want := false
	for i := range n {
		d := &w.deletions[i]
		waited := len(d.silent) > 0
		d.silent = slices.DeleteFunc(d.silent, func(id kafka.BrokerID) bool { return slices.Contains(ids, id) })
		want = want || (waited && len(d.silent) == 0)
	}
	if anyDone != want {
		w.failf("some wait has ended: got %t", anyDone)
	}
}

func (w *world) expireAfter(pause time.Duration) {
	w.now += pause
	var want []overdueTopic
	remain := false
	for i, topic := range topics {
		d := &w.deletions[i]
		if len(d.silent) > 0 && w.now-d.announced >= time.Second {
			want = append(want, overdueTopic{Topic: topic, Silent: d.silent})
			d.silent = nil
		}
		remain = remain || len(d.silent) > 0
	}
	got, othersRemain := w.waits.Expire(start.Add(w.now))
	same := slices.EqualFunc(got, want, func(a, b overdueTopic) bool {
		return a.Topic == b.Topic && slices.Equal(a.Silent, b.Silent)
	})
	if !same || othersRemain != remain {
		w.failf("Expire returns %v, %t; want %v, %t", got, othersRemain, want, remain)
	}
}

func (w *world) retry() {
	w.waits.Retry()
	for i := range w.deletions {
		w.deletions[i].failed = false
	}
}

func (w *world) checkDue() {
	due, next := w.waits.Due(topics, 0, nil)
	for i, d := range w.deletions {
		if want := len(d.silent) == 0 && !d.failed; slices.Contains(due, topics[i]) != want || next != 0 {
			w.failf("Due returns %q, %v, but %s has %+v", due, next, topics[i], d)
		}
	}
}

var (
	oneConfirmsA    = answer(1, kafka.LeaderDuringDelete, "a")
	twoConfirmsBoth = answer(2, kafka.LeaderDuringDelete, "a", "b")
)

var steps = map[string]func(*world){
	"announce a":      func(w *world) { w.announce(1) },
	"announce both":   func(w *world) { w.announce(2) },
	"1 confirms a":    func(w *world) { w.release(w.waits.Confirm(oneConfirmsA), 1, 1) },
	"2 confirms both": func(w *world) { w.release(w.waits.Confirm(twoConfirmsBoth), 2, 2) },
	"1 leaves":        func(w *world) { w.release(w.waits.BrokersGone([]kafka.BrokerID{1}), 2, 1) },
	"2 and 3 leave":   func(w *world) { w.release(w.waits.BrokersGone([]kafka.BrokerID{2, 3}), 2, 2) },
	"half a second":   func(w *world) { w.expireAfter(time.Second / 2) },
	"retry":           (*world).retry,
	"a fails": func(w *world) {
		w.waits.Failed("a")
		w.deletions[0].failed = true
	},
	"a is gone": func(w *world) {
		w.waits.Forget("a")
		w.deletions[0] = waitingTopic{}
	},
}

// In every order of four steps after the announcement, and at the latest once MetadataPatience and the pause are over.
func TestTopicIsDueExactlyWhenNothingHoldsItUp(t *testing.T) {
	names := slices.Sorted(maps.Keys(steps))
	for path := range choices.All() {
		w := &world{t: t, waits: newZnodeWaits()}
		w.announce(2)
		for range 4 {
			name := names[path.Pick(len(names))]
			w.steps = append(w.steps, name)
			steps[name](w)
			w.checkDue()
		}
		w.expireAfter(MetadataPatience)
		w.retry()
		if due, _ := w.waits.Due(topics, 0, nil); !slices.Equal(due, topics) {
			w.failf("in the end only %q are due", due)
		}
	}
}

func TestOnlyTheAnswerToTheDeletionConfirmsIt(t *testing.T) {
	waits := newZnodeWaits()
	waits.Expect([]string{"a"}, []kafka.BrokerID{1}, start)
	for name, e := range map[string]events.UpdateMetadataResponse{
		"no request":       {Broker: 1},
		"earlier leader":   answer(1, 2, "a"),
		"earlier outage":   answer(1, kafka.NoLeader, "a"),
		"another topic":    answer(1, kafka.LeaderDuringDelete, "b"),
		"a broker unasked": answer(3, kafka.LeaderDuringDelete, "a"),
	} {
		if waits.Confirm(e) {
			t.Errorf("%s: it has ended the wait", name)
		}
	}
	if !waits.Confirm(oneConfirmsA) {
		t.Error("the right answer has not ended the wait")
	}
}

func TestPatienceLastsASecondAndTheOverdueAreSorted(t *testing.T) {
	waits := newZnodeWaits()
	waits.Expect([]string{"c", "b", "a"}, []kafka.BrokerID{3, 2, 1}, start)
	if overdue, remain := waits.Expire(start.Add(time.Second - 1)); len(overdue) > 0 || !remain {
		t.Errorf("just before: got %v, %t", overdue, remain)
	}
	all := []kafka.BrokerID{1, 2, 3}
	want := []overdueTopic{{Topic: "a", Silent: all}, {Topic: "b", Silent: all}, {Topic: "c", Silent: all}}
	if overdue, remain := waits.Expire(start.Add(time.Second)); !reflect.DeepEqual(overdue, want) || remain {
		t.Errorf("got %v, %t", overdue, remain)
	}
}

func TestTopicLingersFromTheMomentNothingElseHoldsItUp(t *testing.T) {
	const linger = 10 * time.Second
	waits := newZnodeWaits()
	check := func(second time.Duration, wantNext time.Duration, wantDue ...string) {
		t.Helper()
		due, next := waits.Due(topics, linger, at(second*time.Second))
		if !slices.Equal(due, wantDue) || next != wantNext*time.Second {
			t.Errorf("at second %d: got %q, and the next in %v", second, due, next)
		}
	}
	waits.Failed("a")
	waits.Expect([]string{"b"}, brokers, start)
	// The event log has each reading of the clock, so Due reads it only if some topic lingers.
	if due, next := waits.Due(topics, linger, nil); len(due) > 0 || next != 0 {
		t.Errorf("while both wait: got %q, %v", due, next)
	}
	waits.BrokersGone(brokers)
	check(1, 10)
	waits.Retry()
	check(4, 7) // b is first, although a is listed first
	check(11, 3, "b")

	waits.Forget("b") // the next topic of this name starts anew
	check(12, 2)
	check(14, 8, "a")
	check(23, 0, "a", "b")
}

// An UpdateMetadata has no row for a partition without leadership, so no answer could confirm such a topic.
func TestOnlyTopicsThatHadALeaderAreAnnounced(t *testing.T) {
	state := statemachine.NewContext(statemachine.Options{Deletion: true})
	for name, led := range map[string][]bool{"a": {true, true}, "b": {false, false}, "c": {false, true, true}, "d": {true}} {
		for n, hasLeader := range led {
			p := state.SetAssignment(state.AddTopic(name), int32(n), kafka.ReplicaAssignment{})
			if hasLeader {
				p.SetLeadership(kafka.Leadership{})
			}
		}
	}
	var ps []*statemachine.Partition
	state.EachPartition(func(p *statemachine.Partition) { ps = append(ps, p) })
	if got, want := announcedTopics(ps), []string{"a", "c", "d"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
