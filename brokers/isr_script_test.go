package brokers_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// notingScript is a Replication whose followers are in sync, and fetch as soon as they are watched.
type notingScript struct {
	scripted
	view    brokers.View
	leading []brokers.Leading
}

func (r *notingScript) Lead(_ time.Time, l brokers.Leading) { r.leading = append(r.leading, l) }

func (r *notingScript) Watch(_ time.Time, tp kafka.TopicPartition, id kafka.BrokerID) {
	r.due = append(r.due, kafka.PartitionReplica{TopicPartition: tp, Broker: id})
}

// newScriptedLeader leads t-0, whose follower 2 is outside the ISR. Its ISR writes are held.
func newScriptedLeader(t *testing.T, logs *brokers.LogOptions) (*stepper, *notingScript) {
	script := &notingScript{}
	s := newStepper[brokers.WriteISRs](t, brokers.Options{Version: kafka.V2_6IV0, Logs: logs,
		Replication: func(view brokers.View) brokers.Replication {
			script.view = view
			return script
		}})
	s.lead(1, 2)
	return s, script
}

// Only a fetch lets a follower join (spec/broker.md §4.1), so a new leader must watch those outside the ISR.
func TestNewLeaderWatchesItsScriptedFollowers(t *testing.T) {
	s, script := newScriptedLeader(t, nil)
	want := []brokers.Leading{{Partition: t0, ISR: []kafka.BrokerID{1}, Followers: []kafka.BrokerID{2}, NewLeader: true}}
	if fmt.Sprint(script.leading) != fmt.Sprint(want) {
		t.Errorf("the script is told %+v, want %+v", script.leading, want)
	}
	s.step(s.performHeld())
	if got := s.partition().ISR; !slices.Equal(got, []kafka.BrokerID{1, 2}) {
		t.Errorf("the ISR is %v, want [1 2]", got)
	}
}

// A broker outside the assignment cannot join (spec/broker.md §4.1), so to watch it again would never end.
func TestScriptedFetchOfAStrangerIsDropped(t *testing.T) {
	s, script := newScriptedLeader(t, nil)
	s.step(s.performHeld())
	script.due = []kafka.PartitionReplica{{TopicPartition: t0, Broker: 7}}
	s.step()
	if len(s.held) > 0 || len(script.due) > 0 {
		t.Errorf("the leader writes %v and watches %v, want neither", s.held, script.due)
	}
}

// A script knows no offsets, and could admit a follower that lacks committed records (spec/broker.md §4.1).
func TestBrokerWithRecordsIgnoresItsScript(t *testing.T) {
	s, script := newScriptedLeader(t, &brokers.LogOptions{})
	if len(s.held) > 0 || len(script.leading) > 0 {
		t.Fatalf("before any fetch, the leader writes %v and tells the script %v", s.held, script.leading)
	}
	s.step(firstFetch(2))
	s.step(s.performHeld())
	if got := s.partition().ISR; !slices.Equal(got, []kafka.BrokerID{1, 2}) {
		t.Errorf("after the fetch, the ISR is %v, want [1 2]", got)
	}
}

// A script derives the lag time and the time to catch up from its View.
func TestViewOfAFollowerThatHasNeverFetched(t *testing.T) {
	s, script := newScriptedLeader(t, nil)
	follower := kafka.BrokerID(2)
	leaderSees := func(op string) brokers.Event {
		return brokers.Fault{Request: brokers.FaultRequest{Broker: 1, Op: op, Follower: &follower}}
	}
	live := func(ids ...kafka.BrokerID) brokers.Event {
		metadata := &control.Metadata{}
		for _, id := range ids {
			metadata.LiveBrokers = append(metadata.LiveBrokers, kafka.Broker{ID: id})
		}
		return brokers.Control{Request: &control.UpdateMetadataRequest{Header: fromController, Metadata: metadata}, Reply: func(control.Response) {}}
	}
	after := func(d time.Duration) time.Time { return time.UnixMilli(1_000_000).Add(d) }
	for _, step := range []struct {
		name  string
		event brokers.Event
		want  brokers.FollowerView
	}{
		{"alive", live(1, 2), brokers.FollowerView{Fetching: true, Since: after(0)}},
		{"dead", live(1), brokers.FollowerView{}},
		{"back", live(1, 2), brokers.FollowerView{Fetching: true, Since: after(3 * time.Second)}},
		{"paused", leaderSees("pause"), brokers.FollowerView{Since: after(4 * time.Second)}},
		{"resumed", leaderSees("resume"), brokers.FollowerView{Fetching: true, Since: after(5 * time.Second)}},
	} {
		s.pass(time.Second)
		s.step(step.event)
		if got := script.view(t0, 0, follower); got.Fetching != step.want.Fetching || !got.Since.Equal(step.want.Since) {
			t.Errorf("%s: the view is %+v, want %+v", step.name, got, step.want)
		}
	}
}
