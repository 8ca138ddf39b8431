package dispatch

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// backlog returns batches of requests that all differ, and of which some can be merged.
func backlog(b kafka.Broker) (all []control.Request) {
	live := []kafka.Broker{{ID: 1}, {ID: 2}}
	for n := range int32(8) {
		p := state("orders", n%3, kafka.BrokerID(1+n%2), n)
		all = append(all, lisr(b, p), umr(b, &control.Metadata{Partitions: []*control.PartitionState{p}, LiveBrokers: live}))
		if n%4 == 3 {
			all = append(all, sr(b, control.StopPartition{TopicPartition: p.TopicPartition, LeaderEpoch: n, Delete: true}))
		}
	}
	return all
}

// slowBroker answers each request after 10 ms, or closes the connection instead.
type slowBroker struct {
	cuts func(n int) bool // by the request's number, from 0

	mu                 sync.Mutex
	received, answered []control.Request
}

func (s *slowBroker) handle(_ context.Context, r *wire.Request) {
	time.Sleep(10 * time.Millisecond)
	s.mu.Lock()
	defer s.mu.Unlock()
	n := len(s.received)
	s.received = append(s.received, r.Control)
	if s.cuts(n) {
		r.Hangup()
		return
	}
	s.answered = append(s.answered, r.Control)
	r.ReplyControl(success(r.Control))
}

func (s *slowBroker) requests() (received, answered []control.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.received), slices.Clone(s.answered)
}

func encodings(requests []control.Request) (all []string) {
	for _, r := range requests {
		all = append(all, fmt.Sprintf("%s %x", r.Kind(), wire.AppendRequest(nil, r, wire.MaxVersion(r.Kind()))))
	}
	return all
}

func stateAfter(requests []control.Request) *model {
	m := newModel()
	for _, r := range requests {
		m.apply(r)
	}
	return m
}

// C-147, I-16: the connection breaks twice, at each request of a queue that is long enough to be
// coalesced. The broker gets that request again, unchanged and before any other, and ends as if it
// had got every request once. Told waits for all of it.
func TestCutWhileRequestsWait(t *testing.T) {
	const afterMerging = 12
	for at := range afterMerging {
		synctest.Test(t, func(t *testing.T) {
			broker := &slowBroker{cuts: func(n int) bool { return n == at || n == at+1 }}
			d, b, q, _ := limitedBroker(t, testSizes.max, broker.handle)
			sent := backlog(b)
			for _, r := range sent {
				d.Send(1, r)
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if d.Told(ctx); ctx.Err() != nil {
				t.Fatalf("cut at %d: Told has not returned", at)
			}
			received, answered := broker.requests()
			if len(answered) <= at || len(answered) >= len(sent) || len(q) != len(answered) {
				t.Fatalf("cut at %d: %d requests queued, %d answered, %d events", at, len(sent), len(answered), len(q))
			}
			want := slices.Insert(slices.Clone(answered), at, answered[at], answered[at])
			if diff := cmp.Diff(encodings(want), encodings(received)); diff != "" {
				t.Errorf("cut at %d: requests (-want +got):\n%s", at, diff)
			}
			if diff := cmp.Diff(stateAfter(sent), stateAfter(answered)); diff != "" {
				t.Errorf("cut at %d: the broker's state (-want +got):\n%s", at, diff)
			}
		})
	}
}

// A broker registers again while its connections keep breaking. Nothing of the old queue follows
// a request of the new one, and those who waited for the old queue go on.
func TestBounceWhileRequestsWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		broker := &slowBroker{cuts: func(n int) bool { return n < 5 }}
		d, b, q, _ := limitedBroker(t, testSizes.max, broker.handle)
		for _, r := range backlog(b) {
			d.Send(1, r)
		}
		told := make(chan struct{})
		go func() { d.Told(t.Context()); close(told) }()
		time.Sleep(25 * time.Millisecond)
		b.Epoch++
		d.Add(b)
		receive(t, "Told to return", told)
		sent := backlog(b)[:3]
		for _, r := range sent {
			d.Send(1, r)
		}
		time.Sleep(time.Minute)
		_, answered := broker.requests()
		if diff := cmp.Diff(encodings(sent), encodings(answered)); diff != "" || len(q) != len(sent) {
			t.Errorf("%d events; requests (-want +got):\n%s", len(q), diff)
		}
	})
}
