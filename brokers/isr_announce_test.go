package brokers_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestEachAnnouncementIsLogged(t *testing.T) {
	s := newStepper[brokers.Announce](t, brokers.Options{Version: kafka.V2_6IV0, ReplicaLagTimeMax: time.Hour})
	want := func(lines ...string) {
		t.Helper()
		var got []string
		for _, e := range s.log.AllEntries() {
			if e.Message == "announced ISR changes" {
				got = append(got, fmt.Sprint(e.Level, " ", e.Data["changes"], " ", e.Data["released_by"]))
			}
		}
		if !slices.Equal(got, lines) {
			t.Fatalf("logged %q, want %q", got, lines)
		}
	}
	t1 := kafka.TopicPartition{Topic: t0.Topic, Partition: 1}
	s.create(t1, 1, 2)
	s.lead(1, 2, 3, 4)
	both := firstFetch(2).(brokers.Fetch)
	both.Request.Rows = append(both.Request.Rows, brokers.FetchRow{Partition: t1, LeaderEpoch: -1, LastFetchedEpoch: -1})
	s.step(both)
	s.step(firstFetch(3)) // t-0 changes twice, and counts once
	s.pass(7500 * time.Millisecond)
	want() // the znode is not there yet
	s.step(s.performHeld())
	want("info 2 linger")

	s.pass(2 * time.Minute)
	s.step(firstFetch(4))
	s.pass(2500 * time.Millisecond)
	s.step(s.performHeld())
	want("info 2 linger", "info 1 max-delay")
}
