package brokers_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/isrnotify"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// A follower leaves at the first check that comes more than the lag time after it has caught up, and a check runs every
// half of that time (spec/broker.md §3.1). Here it has caught up at +0, and the broker's lag time is 100 s. At +7.5 s,
// t-0 gets one of 30 s, and the checks count from then.
func TestOwnLagTimeDecidesWhenTheISRShrinks(t *testing.T) {
	const ownLag = 30 * time.Second
	other := kafka.TopicPartition{Topic: "a"}
	for _, tc := range []struct {
		name    string
		then    brokers.Event // at +17.5 s
		at      time.Duration // of the first shrink
		shrinks []kafka.TopicPartition
	}{
		{"it stays", nil, 37500 * time.Millisecond, []kafka.TopicPartition{t0}},
		{"it is set again", brokers.OwnLagTime(t0, ownLag), 37500 * time.Millisecond, []kafka.TopicPartition{t0}},
		{"one is set for a partition that is not hosted", brokers.OwnLagTime(kafka.TopicPartition{Topic: "x"}, time.Second),
			37500 * time.Millisecond, []kafka.TopicPartition{t0}},
		{"it is removed", brokers.OwnLagTime(t0, 0), 107500 * time.Millisecond, []kafka.TopicPartition{other, t0}},
		{"its partition is deleted", deletion(new(0)), 107500 * time.Millisecond, []kafka.TopicPartition{other}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			c := batchCase{release: kafka.V2_6IV0, shrinks: true}
			l := newBatchLeader(t, c, brokers.Options{Version: c.release}, []kafka.TopicPartition{other, t0})
			caughtUpAt := l.now.Add(-7500 * time.Millisecond)
			l.step(brokers.OwnLagTime(t0, ownLag))
			l.pass(10 * time.Second)
			if tc.then != nil {
				l.step(tc.then)
			}
			for l.now.Sub(caughtUpAt) < tc.at {
				l.wantSent()
				l.pass(500 * time.Millisecond)
			}
			l.wantSent(tc.shrinks...)
		})
	}
}

func TestStoryLeavesAloneABrokerThatHasNotStarted(t *testing.T) {
	o := brokers.Options{ID: 1, Version: kafka.V2_6IV0, Endpoints: []kafka.Endpoint{{Listener: "PLAINTEXT", Host: "h", Port: 1}}}
	b, err := brokers.New(o, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	if effects := b.Step(time.UnixMilli(1_000_000), brokers.RetimeBatching(isrnotify.Options{})); len(effects) > 0 {
		t.Errorf("the broker has the effects %v", effects)
	}
}

type silentTracer struct{}

func (silentTracer) Changed(time.Time)                        {}
func (silentTracer) Checked(time.Time)                        {}
func (silentTracer) Announced(time.Time, int, isrnotify.Rule) {}

// Without a story, a change is announced after more than 5 s, and at most 7.5 s (spec/broker.md §6.3).
func TestStoryShortensTheLingerUntilItEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newClusterWith(t, kafka.V2_6IV0, &brokers.LogOptions{}, nil)
		wantAnnouncements := func(when string, want int) {
			t.Helper()
			if got := c.children(zkpaths.ISRNotifications); len(got) != want {
				t.Errorf("%s, the announcements are %v, want %d", when, got, want)
			}
		}
		leader := c.host.Node(1)
		leader.TraceBatching(isrnotify.Options{Linger: time.Second, CheckPeriod: 500 * time.Millisecond}, silentTracer{})
		c.lead(t, 1, 6, 1, 2) // broker 3 joins again
		time.Sleep(4 * time.Second)
		wantAnnouncements("4 s after the first change", 1)

		leader.EndBatchingTrace()
		c.lead(t, 1, 7, 1, 2)
		time.Sleep(5 * time.Second)
		wantAnnouncements("5 s after the second", 1)
		time.Sleep(5 * time.Second)
		wantAnnouncements("10 s after the second", 2)
		c.end(t)
	})
}

// The broker's own lag time, which is 10 s, would keep the follower in the ISR.
func TestStoryShortensTheLagTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, kafka.V2_6IV0)
		c.host.Node(1).SetLagTime(t0, 2*time.Second)
		time.Sleep(time.Minute)
		wantISR(t, c, 1, 2, 3)
		fault(t, c.host.Node(2), "pause")
		time.Sleep(4 * time.Second)
		wantISR(t, c, 1, 3)
		c.end(t)
	})
}
