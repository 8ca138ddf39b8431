package pending

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/tests/choices"
)

// request is a LeaderAndIsr to broker 1.
type request struct {
	answer  events.LeaderAndISRResponse
	ofNow   bool // it went to the present registration
	settled bool // it was answered, or nobody waits for that any more
}

// removal is a replica of broker 1 that waits to leave its topic znode.
type removal struct {
	after DemotionRequest
	needs *request // nil if no request can have demoted it
}

// demotionWorld follows each request to broker 1, where Demotions only counts.
type demotionWorld struct {
	*cluster
	unanswered   []*request // in order, also those to earlier registrations
	lastDemoting *request
	removals     []removal
	silence      time.Duration // for how long a removal has waited without any answer
}

func (w *demotionWorld) isUp() bool { return w.state.Registered(1) }

func (w *demotionWorld) sendRequest(demotes bool) {
	if demotes {
		w.Expect(1)
	}
	r := &request{answer: w.send(1), ofNow: true}
	w.unanswered = append(w.unanswered, r)
	if first := w.lastDemoting == nil; first || demotes {
		w.lastDemoting = r
	}
}

func (w *demotionWorld) answer() {
	r := w.unanswered[0]
	w.unanswered = w.unanswered[1:]
	w.Answered(r.answer)
	r.settled = true
	if r.ofNow {
		w.silence = 0
	}
}

func (w *demotionWorld) giveUp() {
	for _, r := range w.unanswered {
		r.settled = true
	}
	w.silence = 0
}

func (w *demotionWorld) endRegistration() {
	w.state.RemoveBroker(1)
	w.giveUp()
	for _, r := range w.unanswered {
		r.ofNow = false
	}
	w.lastDemoting = nil
}

func (w *demotionWorld) passTime() {
	w.now = w.now.Add(5 * time.Second)
	w.silence += 5 * time.Second
	if w.silence == 10*time.Second {
		w.giveUp()
	}
}

// check asks about each removal, as the controller does after every event.
func (w *demotionWorld) check() error {
	var waiting []removal
	for i, r := range w.removals {
		want := r.needs != nil && !r.needs.settled
		if got := w.Awaits(1, r.after, w.now); got != want {
			return fmt.Errorf("removal %d waits: %t, want %t", i, got, want)
		}
		if want {
			waiting = append(waiting, r)
		}
	}
	w.removals = waiting
	if w.lastDemoting == nil {
		return nil // the counts of an ended registration may linger, which costs the controller only a needless check
	}
	if want := !w.lastDemoting.settled; w.AnyUnanswered() != want {
		return fmt.Errorf("AnyUnanswered is not %t", want)
	}
	left, ok := w.NextDeadline(w.now)
	if ok != (len(waiting) > 0) || ok && left != 10*time.Second-w.silence {
		return fmt.Errorf("NextDeadline is %v, %t after %d removals have waited for %v", left, ok, len(waiting), w.silence)
	}
	return nil
}

type demotionStep struct {
	name     string
	possible func(*demotionWorld) bool
	take     func(*demotionWorld)
}

var demotionSteps = []demotionStep{
	{"request", (*demotionWorld).isUp, func(w *demotionWorld) { w.sendRequest(false) }},
	{"demoting request", (*demotionWorld).isUp, func(w *demotionWorld) { w.sendRequest(true) }},
	{"answer", func(w *demotionWorld) bool { return len(w.unanswered) > 0 }, (*demotionWorld).answer},
	{"removal", func(w *demotionWorld) bool { return len(w.removals) < 2 }, func(w *demotionWorld) {
		w.removals = append(w.removals, removal{w.Last(1), w.lastDemoting})
	}},
	{"5 s", func(w *demotionWorld) bool { return len(w.removals) > 0 }, (*demotionWorld).passTime},
	{"death", (*demotionWorld).isUp, (*demotionWorld).endRegistration},
	{"restart", func(*demotionWorld) bool { return true }, func(w *demotionWorld) {
		w.endRegistration()
		w.register(1)
	}},
}

// A removed replica waits exactly until its broker has answered the last request that may have demoted it, has been
// silent for 10 s, or has lost its registration.
func TestARemovedReplicaWaitsForItsDemotionInEveryOrder(t *testing.T) {
	t.Parallel()
	const depth = 5
	log := logging.Discard(logrus.PanicLevel)
	for _, start := range [][]string{nil, {"request", "demoting request", "removal", "5 s"}} {
		for path := range choices.All() {
			w := &demotionWorld{cluster: newCluster(log, 1)}
			var names []string
			for i := range len(start) + depth {
				possible := slices.DeleteFunc(slices.Clone(demotionSteps), func(s demotionStep) bool {
					return !s.possible(w) || i < len(start) && s.name != start[i]
				})
				s := possible[path.Pick(len(possible))]
				names = append(names, s.name)
				s.take(w)
				if err := w.check(); err != nil {
					t.Fatalf("after %q: %v", names, err)
				}
			}
		}
	}
}
