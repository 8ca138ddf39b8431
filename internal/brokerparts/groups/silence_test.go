package groups_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	shortRetention = 2 * time.Minute
	retentionCheck = 5 * time.Second
)

// silenceStory takes group g through all its states. The sessions are shorter than the rebalance
// timeout, so they alone decide when a silent member is removed.
var silenceStory = []string{
	"join A v=3 session=10s",
	"sync A assign=A:1",
	"commit A t-0=1",
	"advance by=7s",
	"join B instance=b session=25s",
	"join A",
	"sync B",
	"sync A assign=A:1,B:2",
	"advance by=4s",
	"join B restart",
	"join C session=15s", // is only given its id
	"leave A",
	"join B",
	"advance by=16s",
	"sync B assign=B:3",
	"leave B",
	"advance by=50s",
}

var silenceSessions = map[string]time.Duration{"A": 10 * time.Second, "B": 25 * time.Second}

// interruptions are the ways in which a coordinator comes to load a log.
var interruptions = map[string][]string{
	"another broker":  {"failover"},
	"the same broker": {"resign", "lead", "load"},
	"a slow load":     {"resign", "lead", "load unfinished", "advance by=40s", "loaded"},
	"twice":           {"failover", "advance by=3s", "failover"},
}

func newRetainingWorld(t *testing.T, story []string) *world {
	w := newWorld(t)
	w.o.OffsetsRetention, w.o.RetentionCheck = shortRetention, retentionCheck
	w.run("failover")
	w.run(story...)
	return w
}

// members returns the client ids in group g. Asking is no sign of life, and runs no timer.
func (w *world) members() (names []string) {
	w.send(w.client("S"), &kmsg.DescribeGroupsRequest{Groups: []string{"g"}}, func(r kmsg.Response) {
		for _, m := range r.(*kmsg.DescribeGroupsResponse).Groups[0].Members {
			names = append(names, m.ClientID)
		}
	})
	return names
}

func (w *world) advanceTo(at time.Time) { w.advance(at.Sub(w.now)) }

// wantOffsetUntil checks that the offset of t-0 lasts until due, and no longer than the next check.
func (w *world) wantOffsetUntil(due time.Time) {
	w.t.Helper()
	w.advanceTo(due.Add(-time.Millisecond))
	if w.offsetOfT0(false) < 0 {
		w.t.Fatalf("the offset is gone before +%s", due.Sub(start))
	}
	w.advanceTo(due.Add(retentionCheck))
	if w.offsetOfT0(false) >= 0 {
		w.t.Fatalf("the offset outlasts +%s", due.Sub(start))
	}
}

// A coordinator takes over at any step of a story, and no client speaks again. Each member has one
// full session from the end of the load, the offsets last for their retention, and in the end memory
// and log are as without the interruption.
func TestSilenceAfterATakeover(t *testing.T) {
	end := func(w *world) string {
		w.advance(time.Hour)
		if w.waiting != 0 {
			w.t.Errorf("%d requests are not answered", w.waiting)
		}
		return w.run("list S", "fetch S t-0=0") + loadLog(w.t, w.log).run("list S", "fetch S t-0=0")
	}
	for name, interruption := range interruptions {
		t.Run(name, func(t *testing.T) {
			for steps := range len(silenceStory) + 1 {
				t.Run(fmt.Sprint(steps), func(t *testing.T) {
					story := silenceStory[:steps]
					w := newRetainingWorld(t, nil)
					var stored []string // the members at the last record of the group
					emptied := w.now
					for _, line := range story {
						if strings.Contains(w.run(line), "log group") {
							stored, emptied = w.members(), w.now
						}
					}
					w.run(interruption...)
					if got := w.members(); fmt.Sprint(got) != fmt.Sprint(stored) {
						t.Fatalf("the members are %v, want %v", got, stored)
					}
					loaded := w.now
					for i, name := range stored { // A before B, like their sessions
						emptied = loaded.Add(silenceSessions[name])
						w.advanceTo(emptied.Add(-time.Millisecond))
						before := len(w.members())
						w.advanceTo(emptied)
						if after := len(w.members()); before != len(stored)-i || after != before-1 {
							t.Fatalf("of %v, %d are members just before the session of %s ends, and %d then", stored, before, name, after)
						}
					}
					if steps > 2 {
						w.wantOffsetUntil(emptied.Add(shortRetention))
					}
					if got, want := end(w), end(newRetainingWorld(t, story)); got != want {
						t.Errorf("%swithout the interruption:\n%s", got, want)
					}
				})
			}
		})
	}
}

// These times are in the log or follow from it, so a takeover must neither restart nor drop them.
func TestOffsetsExpireOnTimeAfterATakeover(t *testing.T) {
	for _, tc := range []struct {
		name  string
		story []string
		due   time.Duration
	}{
		{"no members", []string{"commit S t-0=1"}, shortRetention},
		{"the client's retention", []string{"commit S v=2 retention-ms=200000 t-0=1"}, 200 * time.Second},
		{"a transaction", []string{"txn-commit P t-0=1", "marker commit"}, shortRetention},
		{"a topic that a live member does not read", []string{"join A v=3 session=20m protocols=range:other", "sync A assign=A:1", "commit A t-0=1"}, shortRetention},
	} {
		for name, interruption := range interruptions {
			t.Run(tc.name+"/"+name, func(t *testing.T) {
				w := newRetainingWorld(t, tc.story)
				w.advance(31 * time.Second)
				w.run(interruption...)
				w.wantOffsetUntil(start.Add(tc.due))
			})
		}
	}
}

// A group that is too large for its new coordinator rebalances, and the rebalance has a timeout too.
func TestSilenceInARebalanceThatALoadBegins(t *testing.T) {
	w := newRetainingWorld(t, []string{"join A v=3 session=5m", "join B v=3 session=5m", "join A", "sync A assign=A:1,B:2"})
	w.run("options max-size=1", "failover")
	w.advance(time.Minute - time.Millisecond)
	before := w.members()
	w.advance(time.Millisecond)
	if after := w.members(); len(before) != 2 || len(after) != 0 {
		t.Errorf("the members are %v just before the rebalance timeout, and %v then", before, after)
	}
}
