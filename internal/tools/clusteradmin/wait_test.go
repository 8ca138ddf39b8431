package clusteradmin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/catchup"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func TestAssess(t *testing.T) {
	on := func(leader kafka.BrokerID, replicas, isr idList) []Partition {
		return []Partition{{Leader: leader, Replicas: replicas, ISR: isr}}
	}
	for want, tc := range map[string]struct {
		broker kafka.BrokerID // 0 is all
		topic  Topic
	}{
		"1 of 1 partition in sync":                           {0, Topic{Partitions: on(1, idList{1, 2}, idList{2, 1})}},
		"0 of 1 partition in sync; not in sync: t-0":         {0, Topic{Partitions: []Partition{{Leader: 1, Replicas: idList{1, 2}, Adding: idList{2}, ISR: idList{1}}}}},
		"0 of 1 partition in sync; not registered: broker 4": {0, Topic{Partitions: on(1, idList{1, 4}, idList{1, 4})}},
		"0 of 1 partition in sync; without a leader: t-0":    {0, Topic{Partitions: on(-1, idList{1}, idList{1})}},
		"0 of 0 partitions in sync":                          {0, Topic{Deleting: true, Partitions: on(-1, idList{1, 4}, idList{1})}},
		"cannot tell whether topic t is in sync: bad":        {0, Topic{Error: "bad"}},
		"cannot tell whether t-0 is in sync: bad":            {1, Topic{Partitions: []Partition{{Leader: -1, Replicas: idList{1}, Error: "bad"}}}},

		"broker 1: 1 of 1 partition in sync":                   {1, Topic{Error: "only its configuration is damaged", Partitions: on(1, idList{1, 4}, idList{1})}},
		"broker 2: 0 of 1 partition in sync; not in sync: t-0": {2, Topic{Deleting: true, Partitions: on(1, idList{1, 2}, idList{1})}},
		"broker 3: 0 of 0 partitions in sync":                  {3, Topic{Partitions: []Partition{{Leader: -1, Replicas: idList{1}, Error: "bad"}}}},

		"broker 9 is not registered and has no replicas; is the id right? The registered brokers are [1,2,3]": {9, Topic{Partitions: on(1, idList{1}, idList{1})}},
	} {
		var w Wait
		if tc.broker != 0 {
			w.Broker = &tc.broker
		}
		tc.topic.Name = "t"
		s, err := w.assess([]Topic{tc.topic}, idList{1, 2, 3})
		got := s.String()
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
	if s, _ := (Wait{}).assess(nil, nil); s.WaitingFor == "" {
		t.Error("metadata without brokers counts as in sync")
	}
}

func TestWaitNamesTheUsersTopicsFirst(t *testing.T) {
	behind := make([]Partition, 50)
	for i := range behind {
		behind[i] = Partition{Partition: int32(i), Leader: 1, Replicas: idList{1, 2}, ISR: idList{1}}
	}
	s, err := Wait{}.assess([]Topic{{Name: kafka.OffsetsTopic, Partitions: behind}, {Name: "orders", Partitions: behind[:1]}}, idList{1, 2})
	if want := "not in sync: orders-0, and 50 partitions of __consumer_offsets"; err != nil || s.WaitingFor != want {
		t.Errorf("got %q and %v, want %q", s.WaitingFor, err, want)
	}
}

func TestMissingSizesAreReportedOnceIfTheyStayMissing(t *testing.T) {
	var p Pace
	silent := errors.New("no sizes from broker 2")
	for i, err := range []error{silent, nil, silent, silent, silent} {
		if note := p.news(catchup.Outlook{}, 0, err); (note != "") != (i == 3) {
			t.Errorf("reading %d gives the note %q", i, note)
		}
	}
}

// scripted answers checks in turn: a digit is a good one with that broker epoch, "w" has something
// to wait for, and "x" loses the connection. The last answer repeats.
type scripted struct {
	Admin
	answers string
	checks  int
}

func (a *scripted) syncState(context.Context, Wait) (SyncState, error) {
	answer := a.answers[min(a.checks, len(a.answers)-1)]
	a.checks++
	switch answer {
	case 'w':
		return SyncState{WaitingFor: "something"}, nil
	case 'x':
		return SyncState{}, io.EOF
	}
	return SyncState{epochs: map[kafka.BrokerID]int64{1: int64(answer)}}, nil
}

func (a *scripted) step(ctx context.Context, do func(context.Context, Admin) error) error {
	return do(ctx, a)
}

func TestWaitNeedsTwoGoodChecksInARow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, answers := range []string{"11", "xw11", "1w11", "1x11", "122"} {
			a := &scripted{answers: answers}
			if s, err := (Wait{Step: a.step, Notes: io.Discard}).Run(t.Context()); err != nil || !s.Done || a.checks != len(answers) {
				t.Errorf("%s: %+v after %d checks: %v", answers, s, a.checks, err)
			}
		}
	})
}

func TestWaitOutlastsASession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var notes strings.Builder
		began, a := time.Now(), &scripted{answers: "1"}
		if s, err := (Wait{Step: a.step, Notes: &notes, SessionTimeout: 18 * time.Second}).Run(t.Context()); err != nil || !s.Done || time.Since(began) < 27*time.Second {
			t.Errorf("%+v after %v: %v", s, time.Since(began), err)
		}
		if notes.String() != "the brokers must stay registered for 27s\n" {
			t.Error(&notes)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		a = &scripted{answers: "1111111111w"} // the session ends
		if s, err := (Wait{Step: a.step, Notes: &notes, SessionTimeout: 18 * time.Second}).Run(ctx); !errors.Is(err, context.DeadlineExceeded) || s.Done || s.WaitingFor != "something" {
			t.Errorf("%+v: %v", s, err)
		}
	})
}

func TestWaitDoesNotTrustOneBrokersMetadata(t *testing.T) {
	good := []Partition{{Leader: 1, Replicas: idList{1, 2}, ISR: idList{1, 2}}}
	k := &fakeKafka{live: idList{1, 2, 3}, partitions: []Partition{{Leader: 1, Replicas: idList{1, 2}, ISR: idList{1}}}, stale: map[kafka.BrokerID][]Partition{2: good, 3: good}}
	admin := k.start(t)
	for range 5 { // the client asks its brokers in turn
		s, err := admin.syncState(t.Context(), Wait{Broker: new(kafka.BrokerID(2)), Probe: brokermeta.Client{Timeout: time.Minute}})
		if got := fmt.Sprint(s, err); !strings.Contains(got, "not in sync: t-0") {
			t.Fatal(got)
		}
	}
}

// The fake lists no log directories, which is how Kafka refuses that request.
func TestWaitRefusesIfTopicsMayBeHidden(t *testing.T) {
	k := &fakeKafka{live: idList{1}}
	if _, err := k.start(t).syncState(t.Context(), Wait{Probe: brokermeta.Client{Timeout: time.Minute}}); errkind.Of(err) != errkind.Refused || !NotAuthorized(err) {
		t.Error(err)
	}
}
