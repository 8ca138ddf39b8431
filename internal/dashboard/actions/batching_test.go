package actions_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/dashboard/actions"
	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/isrnotify"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// notifications returns how many znodes were ever created or deleted below /isr_change_notification.
func (r *rig) notifications() (n int32) {
	r.server.Look(func(t *zkserver.Tree) {
		stat, _ := t.Exists(zkserver.Who{}, zkpaths.ISRNotifications)
		n = stat.Cversion
	})
	return n
}

// Each step keeps its promise, however long the reader takes.
func TestBatchingStoryShowsBothRules(t *testing.T) {
	for _, reading := range []time.Duration{0, 2 * time.Second, 6 * time.Second} {
		t.Run(reading.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := inMemory(t, "2.6", 0)
				r.check(r.Begin("batching"))
				total := 0
				for i, step := range []struct {
					changes int
					shows   func(actions.Announcement) bool
				}{
					{0, nil},
					{20, func(n actions.Announcement) bool { return n.By == isrnotify.ByMaxDelay && n.Changes == 20 }},
					{4, func(n actions.Announcement) bool { return n.By == isrnotify.ByLinger && n.Changes == 3 }},
					{16, func(n actions.Announcement) bool { return n.By == isrnotify.ByMaxDelay && n.Changes > 3 }},
				} {
					p := r.await(seen)
					a, _ := p.Axis()
					t.Log(p.Saw, a.Changes)
					announced := 0
					for _, n := range a.Announcements {
						announced += n.Changes
						if !slices.Contains(a.Checks, n.At) {
							t.Errorf("step %d: %+v came with none of the checks %v", i+1, n, a.Checks)
						}
					}
					if len(a.Changes) != step.changes || announced != step.changes || step.shows != nil && !slices.ContainsFunc(a.Announcements, step.shows) {
						t.Errorf("step %d: %+v", i+1, a)
					}
					total += len(a.Announcements)
					time.Sleep(reading)
					if later, _ := p.Axis(); later.End != a.End {
						t.Errorf("step %d: the axis has grown from %s to %s after its end", i+1, a.End, later.End)
					}
					r.check(r.Next(i))
				}
				r.await(func(p actions.Progress) bool { return p.Finished })
				if got := r.notifications(); int(got) != 2*total {
					t.Errorf("the axes have %d announcements, but ZooKeeper saw %d creations and deletions", total, got)
				}
			})
		})
	}
}

func TestLeavingTheBatchingStoryRestoresTheTimes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := inMemory(t, "2.6", 0)
		r.reach("batching", 3)
		time.Sleep(time.Second)
		began := time.Now()
		if r.check(r.Leave(t.Context())); time.Since(began) > time.Second {
			t.Errorf("leaving took %s", time.Since(began))
		}
		time.Sleep(10 * time.Second) // what still waited is announced
		r.reach("lagging-follower", 2)
		r.await(seen)
		before := r.notifications()
		if time.Sleep(4 * time.Second); r.notifications() != before {
			t.Error("a change was announced before Kafka's linger was over")
		}
		if time.Sleep(4 * time.Second); r.notifications() == before {
			t.Error("a change was not announced after Kafka's linger")
		}
	})
}

func TestBatchingStoryNeedsAnnouncements(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := inMemory(t, "2.7", 0)
		err := r.Begin("batching")
		if _, begun := r.Progress(); begun || !strings.Contains(fmt.Sprint(err), "--profile 2.6") {
			t.Errorf("begun: %t, %v", begun, err)
		}
	})
}

func TestStoriesNameTheBatchingTimesInForce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := inMemory(t, "2.6", 0, func(o *cluster.ClusterOptions) {
			for i := range o.Brokers {
				o.Brokers[i].Broker.Announcements.Linger = 1500 * time.Millisecond
			}
		})
		r.check(r.Begin("lagging-follower"))
		text := r.await(seen).Story.Steps[2].Text
		if !strings.Contains(text, "changed for 1.5 s, or its latest notification is 60 s old. It checks that every 2.5 s.") {
			t.Error(text)
		}
	})
}
