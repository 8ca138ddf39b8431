package playback

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/dashboard/history"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/tests/sampling"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// After each of 50 reassignments, every view of the event log ends with the leader and the ISR that ZooKeeper has.
func TestViewsAgreeWithZooKeeperAfterReassignments(t *testing.T) {
	for seed := range sampling.Seeds(1) {
		for _, profile := range []string{"2.6", "3.9"} {
			for _, skew := range []time.Duration{-3 * time.Second, 0, 3 * time.Second} {
				t.Run(fmt.Sprintf("%d/%s/%v", seed, profile, skew), func(t *testing.T) {
					t.Parallel()
					synctest.Test(t, func(t *testing.T) { startStory(t, profile).reassignOften(rand.New(rand.NewPCG(seed, 0)), skew) })
				})
			}
		}
	}
}

func (s *story) reassignOften(random *rand.Rand, skew time.Duration) {
	for id := range kafka.BrokerID(2) { // broker 3 keeps the controller's time
		_, err := s.Fault(s.Context(), brokers.FaultRequest{Broker: id + 1, Op: "skew", DelayMS: skew.Milliseconds()})
		must(s, err)
	}
	s.create(zkpaths.TopicPath("a"), []byte(`{"version":2,"partitions":{"0":[1,2]}}`))
	time.Sleep(time.Second)
	replicas := []kafka.BrokerID{1, 2}
	for range 50 {
		replicas = []kafka.BrokerID{replicas[random.IntN(2)], kafka.Without([]kafka.BrokerID{1, 2, 3}, replicas)[0]}
		s.create(zkpaths.ReassignPartitions, fmt.Appendf(nil, `{"version":1,"partitions":[{"topic":"a","partition":0,"replicas":%s}]}`, humanize.BrokerList(replicas)))
		time.Sleep([]time.Duration{time.Second, 8 * time.Second}[random.IntN(2)]) // the linger ends only in the longer pause
		s.checkViews(kafka.TopicPartition{Topic: "a"}, replicas)
	}
}

func (s *story) checkViews(tp kafka.TopicPartition, replicas []kafka.BrokerID) {
	s.Helper()
	live := s.live()
	want := live.Topic(tp.Topic).Partitions[0].State.Payload
	if !sameSet(want.ISR, replicas) {
		s.Fatalf("the reassignment to %v has not ended: %s", replicas, mapOf(live))
	}
	r := open(s, s.record)
	if got := mapAt(s, r, never); got != mapOf(live) {
		s.Fatalf("the map has\n%s\nwant\n%s", got, mapOf(live))
	}
	chronicle := history.New(r.Events())
	periods := chronicle.History(tp, never, replicas, func(kafka.BrokerID) bool { return false }).Periods
	if got := periods[len(periods)-1].State; got.Leader != want.Leader || !sameSet(got.ISR, want.ISR) {
		s.Fatalf("the history ends with %+v, want %+v", got, want)
	}
	x := chronicle.Explain(tp, never, "")
	if x.Leader != want.Leader || !sameSet(x.ISR.Members, want.ISR) || strings.Contains(fmt.Sprint(x.Source.Limits), "may be missing") {
		s.Fatalf("the explanation is %+v, want %+v", x, want)
	}
	var versions []int32 // that the events begin with
	for k := range r.Events().Back(never) {
		for c := range k.Changes(timeline.ScopeOf(tp)) {
			version := c.To.Version
			if line := k.Head().ISR; line != nil {
				version = line.Proposal.Version + 1
			}
			versions = append(versions, version)
			break
		}
	}
	if slices.Reverse(versions); !slices.IsSorted(versions) {
		s.Fatalf("the events have the versions %v", versions)
	}
}
