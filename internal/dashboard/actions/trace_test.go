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
)

// traceOf plays a story beside another topic, and lets each step come to rest.
func traceOf(t *testing.T, profile, story string, step int) actions.Trace {
	r := inMemory(t, profile, 0)
	r.check(r.in.CreateTopic(t.Context(), cluster.Topic{Name: "orders", Partitions: 3, Replication: 3}))
	time.Sleep(time.Second)
	r.check(r.Begin(story))
	for i := 0; ; i++ {
		r.await(seen)
		time.Sleep(10 * time.Second)
		if i == step {
			return r.await(seen).Trace()
		}
		r.check(r.Next(i))
	}
}

func TestTraceHasWhatTraveledInTheStep(t *testing.T) {
	for _, tc := range []struct {
		profile, story string
		step           int
		want           []string // the first message of each hop
	}{
		{"2.6", "leader-dies", 0, []string{"watch 7 /brokers/topics", "written 7 state", "request"}},
		{"2.6", "leader-dies", 1, nil},
		{"2.6", "leader-dies", 2, []string{"watch 7 /brokers/ids", "written 7 state", "request"}},
		// The ISRs of the other topic grow too, and are left out.
		{"3.9", "leader-dies", 3, []string{"watch 7 /brokers/ids", "request", "report 20 AlterPartition", "written 7 state", "request"}},
		{"2.6", "lagging-follower", 2, []string{"isrwrite 8 state", "watch 7 /isr_change_notification", "request"}},
		{"3.9", "lagging-follower", 2, []string{"report 8 AlterPartition", "written 7 state", "request"}},
		{"2.6", "reassignment", 2, []string{"watch 7 /admin/reassign_partitions", "written 7 state", "request"}},
		{"2.6", "controller-failover", 2, []string{"refused 7 /controller_epoch"}},
	} {
		t.Run(fmt.Sprint(tc.story, "/", tc.profile, "/", tc.step), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var got []string
				for _, hop := range traceOf(t, tc.profile, tc.story, tc.step).Hops {
					switch m := hop.Messages[0]; {
					case m.Kind == actions.Request:
						got = append(got, "request")
					case strings.HasSuffix(m.What, "/partitions/0/state"):
						got = append(got, fmt.Sprintf("%s %d state", m.Kind, m.Peer))
					default:
						got = append(got, fmt.Sprintf("%s %d %s", m.Kind, m.Peer, m.What))
					}
				}
				if !slices.Equal(got, tc.want) {
					t.Errorf("got %q, want %q", got, tc.want)
				}
			})
		})
	}
}

func TestTraceHasBothControllers(t *testing.T) {
	for step, resigned := range map[int]bool{1: false, 2: true} {
		synctest.Test(t, func(t *testing.T) {
			got := traceOf(t, "2.6", "controller-failover", step).Controllers
			if len(got) != 2 || got[0] != (actions.Controller{ID: 7, Epoch: 1, Resigned: resigned}) || got[1].Epoch != 2 || got[1].Resigned {
				t.Errorf("step %d has the controllers %+v", step, got)
			}
		})
	}
}
