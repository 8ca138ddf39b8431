package transactions

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// silenceConfig keeps the number of periodic checks in a test small.
var silenceConfig = Config{IDExpiration: 10 * time.Minute, AbortCheck: 10 * time.Second, ExpiryCheck: time.Minute}

// silenceStory returns steps in which one transaction commits, one aborts and one times out.
func silenceStory() []func(*rig) {
	send := func(req kmsg.Request) func(*rig) { return func(r *rig) { r.send(req) } }
	pass := func(d time.Duration) func(*rig) { return func(r *rig) { r.pass(d) } }
	appended := func(r *rig) { r.appended(kafka.NoError) }
	marked := func(r *rig) { r.answer(kafka.NoError) }
	return []func(*rig){
		send(initBy(0)), appended, send(initBy(1)), appended, send(initBy(2)), appended,
		send(addBy(0, 0, 1)), appended, pass(13 * time.Second), send(addBy(1, 1)), send(addBy(2, 2)), appended, appended,
		pass(22 * time.Second), send(addBy(2, 0)), appended,
		send(endBy(0, true)), appended, marked, func(r *rig) { r.answer(kafka.NotLeaderOrFollower) }, pass(time.Second), marked,
		func(r *rig) { r.appended(kafka.NotEnoughReplicas) }, pass(time.Second), appended,
		send(endBy(1, false)), appended, marked, appended,
		pass(44 * time.Second), appended, marked, marked, appended,
		pass(5 * time.Minute),
	}
}

// takeOver has a coordinator load the log, which has all appends that were in flight.
func (r *rig) takeOver(sameBroker bool, loading time.Duration) {
	for _, a := range r.appends {
		r.log = append(r.log, a.Batch...)
	}
	r.appends = nil
	epoch := r.partitions[0].epoch + 1
	r.Resign(r.now, 0, epoch)
	for len(r.requests) > 0 {
		r.answer(kafka.RequestTimedOut)
	}
	if !sameBroker {
		r.Coordinator = New(silenceConfig, r)
	}
	r.Lead(r.now, 0, epoch)
	if err := r.Load(0, r.log); err != nil {
		r.t.Fatal(err)
	}
	r.pass(loading)
	r.Loaded(r.now, 0, true)
	r.take()
}

// staySilent lets writes succeed and time pass until no id is left. It checks that each id changes
// when it is due or at the next periodic check, and returns the last state of each and all markers.
func (r *rig) staySilent() string {
	r.t.Helper()
	began, last := r.now.UnixMilli(), map[string]string{}
	r.finish()
	for ids := replayed(r.t, r.log); len(ids) > 0; {
		at, ok := r.Deadline()
		if !ok {
			r.t.Fatal("ids are left, but no timer runs")
		}
		r.pass(at.Sub(r.now))
		r.finish()
		now, next := r.now.UnixMilli(), replayed(r.t, r.log)
		for id, t := range ids {
			due, check := t.updated+silenceConfig.IDExpiration.Milliseconds(), silenceConfig.ExpiryCheck
			switch {
			case t.state == ongoing:
				due, check = t.started+int64(t.timeoutMillis)+1, silenceConfig.AbortCheck
			case t.state.prepared():
				due, check = began, lastRetry
			}
			changed := next[id] == nil || next[id].state != t.state
			if changed && now < due || now > max(due, began)+check.Milliseconds() {
				r.t.Fatalf("id %s in state %s is due at %+d ms; at %+d ms, changed=%t", id, t.state, due-began, now-began, changed)
			}
			last[id] = fmt.Sprintf("%s %d/%d", t.state, t.producerID, t.epoch)
		}
		ids = next
	}
	if left := r.partitions[0].ids; len(left) > 0 {
		r.t.Errorf("the log is empty, but %d ids are in memory", len(left))
	}
	return fmt.Sprint(last, r.markedPartitions())
}

// markedPartitions returns the markers written, without repetitions and whoever sent them.
func (r *rig) markedPartitions() []string {
	set := map[string]bool{}
	for _, mark := range r.marks {
		mark, _, _ = strings.Cut(mark, " coordinator=")
		set[mark] = true
	}
	return slices.Sorted(maps.Keys(set))
}

// A coordinator takes over at any step of a story, and no producer speaks again. Decided
// transactions are completed, open ones are aborted and idle ids expire, each on time, with the same
// outcomes and markers as without the interruption.
func TestSilenceAfterATakeover(t *testing.T) {
	story := silenceStory()
	play := func(t *testing.T, steps int) *rig {
		r := newRig(t)
		r.Coordinator = New(silenceConfig, r)
		r.Lead(r.now, 0, 7)
		r.Loaded(r.now, 0, true)
		for _, step := range story[:steps] {
			step(r)
		}
		return r
	}
	for steps := range len(story) + 1 {
		want := play(t, steps).staySilent()
		for name, interrupt := range map[string]func(*rig){
			"another broker":  func(r *rig) { r.takeOver(false, 0) },
			"the same broker": func(r *rig) { r.takeOver(true, 0) },
			"a slow load":     func(r *rig) { r.takeOver(false, 75*time.Second) },
			"twice":           func(r *rig) { r.takeOver(false, 0); r.takeOver(true, 0) },
		} {
			t.Run(fmt.Sprintf("%s after step %d", name, steps), func(t *testing.T) {
				r := play(t, steps)
				interrupt(r)
				r.want(r.staySilent(), want)
			})
		}
	}
}

// A coordinator that takes over waits for metadata about a partition that it does not know. If none
// arrives, only its own timer can complete the transaction.
func TestSilenceAboutADeletedPartition(t *testing.T) {
	r := newRig(t, record(prepareCommit, 3, tp(9)))
	r.pass(metadataGrace - time.Millisecond)
	r.finish()
	r.wantState("PrepareCommit 5/3 [t-9]")
	r.pass(lastRetry + time.Millisecond)
	r.finish()
	r.wantState("CompleteCommit 5/3 []")
}
