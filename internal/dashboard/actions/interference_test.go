package actions_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/actions"
)

// settled returns the story's progress after a second of virtual time.
func (r *rig) settled() actions.Progress {
	time.Sleep(time.Second)
	p, _ := r.Progress()
	return p
}

func TestInterferenceEndsAStoryAtOnce(t *testing.T) {
	do := func(action, query string) func(*rig) { return func(r *rig) { r.do(action, query) } }
	mend := func(r *rig) { must(r.cluster.Fault(r.Context(), brokers.FaultRequest{Broker: 8, Op: "mend"})) }
	for _, c := range []struct {
		story     string
		after     int
		interfere func(*rig)
		want      string
	}{
		{"deletion", 1, do("start", "broker=20"), "broker 20 was started"},
		{"lost-records", 2, do("start", "broker=8"), "broker 8 was started"},
		{"min-isr", 2, do("resume", "broker=20"), "the fault of broker 20 was ended"},
		{"replaced-leader", 1, mend, "the fault of broker 8 was ended"},
		{"leader-dies", 1, do("stop-load", ""), "the producer was stopped or replaced"},
		{"min-isr", 2, do("load", "topic=story-min-isr&acks=1"), "the producer was stopped or replaced"},
		{"lagging-follower", 0, do("delete-topic", "topic=story-isr"), "the topic story-isr was deleted"},
	} {
		t.Run(c.story+"/"+c.want, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := inMemory(t, "2.6", time.Second)
				r.reach(c.story, c.after)
				r.await(seen)
				c.interfere(r)
				r.settled()
				r.check(r.Next(c.after))
				p := r.settled()
				if !strings.HasPrefix(p.Failed, c.want) {
					t.Errorf("the story has failed with %q, and waits for %q", p.Failed, p.Waiting)
				}
				r.check(r.Leave(t.Context()))
				r.expectClean(p.Topic)
			})
		})
	}
}

func TestInterferenceEndsAStepThatWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := inMemory(t, "2.6", 0)
		r.reach("lagging-follower", 2)
		synctest.Wait() // the follower is paused, and has the lag time left
		r.do("stop-load", "")
		if p := r.settled(); !strings.Contains(p.Failed, "producer was stopped") {
			t.Errorf("the story has failed with %q, and waits for %q", p.Failed, p.Waiting)
		}
	})
}

func TestStoryFinishesWhenItsTopicGoesLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := inMemory(t, "2.6", time.Second)
		r.reach("leader-dies", 3)
		r.await(seen)
		r.do("kill", "broker=20")
		r.settled()
		r.check(r.Next(3))
		time.Sleep(3 * time.Minute) // longer than any call may take
		if p := r.settled(); p.Finished || !strings.Contains(p.Failed, "goes when broker 20 is started") {
			t.Fatalf("finished: %t; failed with %q", p.Finished, p.Failed)
		}
		r.do("start", "broker=20")
		if p := r.settled(); !p.Finished || p.Failed != "" {
			t.Errorf("finished: %t; failed with %q", p.Finished, p.Failed)
		}
	})
}
