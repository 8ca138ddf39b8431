package controller_test

import (
	"cmp"
	"fmt"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// simulated is a cluster whose brokers 1 to 3 have the topics "kept" and "gone", under controller 100.
type simulated struct {
	*sim.World
	t *testing.T
}

func newSimulated(t *testing.T, o controller.Options) simulated {
	o.Version, o.DeleteTopics = cmp.Or(o.Version, kafka.V3_9IV0), true
	w, err := sim.NewWorld(1, o)
	s := simulated{w, t}
	s.must(err)
	replicas := []kafka.BrokerID{1, 2, 3}
	for _, id := range replicas {
		s.must(w.Start(id, nil))
	}
	for _, name := range []string{"kept", "gone"} {
		s.create(zkpaths.TopicPath(name), zkpaths.EncodeTopic(zkpaths.Topic{Version: 2,
			Partitions: []zkpaths.PartitionAssignment{{ReplicaAssignment: kafka.ReplicaAssignment{Replicas: replicas}}}}))
	}
	w.Candidate(100).Put(events.Startup{})
	s.must(w.Stabilize())
	return s
}

func (s simulated) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s simulated) create(path string, data []byte) {
	s.ZK.Write(s.Admin, zkserver.Op{Path: path, Data: data, ACL: zkserver.OpenACL()})
}

func (s simulated) deleted() bool {
	_, _, code := s.ZK.Tree.GetData(zkserver.Who{}, zkpaths.TopicPath("gone"))
	return code == zkserver.NoNode
}

func (s simulated) wantRest() {
	s.t.Helper()
	if bad := append(s.Final(), s.Violations()...); len(bad) > 0 {
		s.t.Fatal(bad)
	}
}

// wantAt moves the clock to due, and checks that something happens exactly then.
func (s simulated) wantAt(due time.Duration, what string, happened func() bool) {
	s.t.Helper()
	for _, at := range []time.Duration{due - time.Millisecond, due} {
		s.Advance(at - s.ZK.Now)
		s.must(s.Stabilize())
		if got := happened(); got != (at == due) {
			s.t.Fatalf("%s is due at %s; at %s, happened=%t", what, due, at, got)
		}
	}
}

// A controller takes over at any step of a deletion and of a broker's return, and nothing else
// happens. Its own timers must restore the preferred leader and finish the deletion.
func TestSilenceAfterAFailover(t *testing.T) {
	const firstCheck, linger, check = 5 * time.Second, 30 * time.Second, time.Minute
	for name, takeOver := range map[string]func(simulated){
		"another process": func(s simulated) {
			s.Crash(100)
			s.Candidate(101).Put(events.Startup{})
		},
		"the same process": simulated.reelect,
	} {
		for steps, more := 0, true; more; steps++ {
			more = false // also if the subtest is filtered out
			t.Run(fmt.Sprintf("%s after step %d", name, steps), func(t *testing.T) {
				s := newSimulated(t, controller.Options{AutoRebalance: true, ImbalanceCheck: check, DeletionLinger: linger})
				loseLeadership := func() {
					s.Kill(1)
					s.must(s.Stabilize())
					s.must(s.Start(1, nil))
				}
				preferred := func() bool {
					l, _ := s.Leadership(kafka.TopicPartition{Topic: "kept"})
					return l.Leader == 1
				}
				loseLeadership()
				s.create(zkpaths.DeleteTopicPath("gone"), nil)
				more = true
				for range steps {
					more = s.Shuffle()
				}
				s.Advance(time.Second) // so that a timer of the old term would be early
				takeOver(s)
				s.must(s.Stabilize())
				began := s.ZK.Now
				s.wantAt(began+firstCheck, "the first balance check", preferred)
				s.wantAt(began+linger, "the deletion", s.deleted)
				loseLeadership()
				s.must(s.Stabilize())
				s.wantAt(began+firstCheck+check, "the second balance check", preferred)
				s.wantRest()
			})
		}
	}
}
