package actions

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
)

// Load is a running producer. Rate is in records a second, Size in bytes.
type Load struct {
	Topic, Acks   string
	Rate, Size    int
	Acked, Failed int64
	LastError     string // stays when writes succeed again
}

// The brokers share this process, so a slip of the hand must not swamp it.
const (
	maxLoads          = 10
	maxRate           = 10_000
	maxRecordSize     = 100_000
	maxBytesPerSecond = 10_000_000
)

var errNoRecords = errors.New("these brokers keep no records; start dev without --records=false")

// Loads returns the running loads, a story's included, sorted by topic.
func (r *Runner) Loads() (all []Load) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, topic := range slices.Sorted(maps.Keys(r.loads)) {
		all = append(all, r.loads[topic].figures())
	}
	return all
}

// loadOn returns the figures of a topic's load, if it has one.
func (r *Runner) loadOn(topic string) (Load, bool) {
	if p := r.producerOn(topic); p != nil {
		return p.figures(), true
	}
	return Load{}, false
}

// producerOn returns a topic's producer, or nil.
func (r *Runner) producerOn(topic string) *load {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.loads[topic]
}

func (v *session) planLoad(ctx context.Context, f *form) (*Plan, error) {
	if !v.KeepsRecords() {
		return nil, errNoRecords
	}
	want := Load{Topic: f.topic(), Rate: f.number("rate", 1, maxRate), Acks: f.choice("acks"), Size: f.number("size", 1, maxRecordSize)}
	if f.err == nil && want.Rate*want.Size > maxBytesPerSecond {
		f.fail("rate", "give at most %d for records of %d bytes", maxBytesPerSecond/want.Size, want.Size)
	}
	if want.Topic == "__consumer_offsets" || want.Topic == "__transaction_state" {
		f.fail("topic", "only Kafka itself writes to %s; choose another", want.Topic)
	}
	if f.err != nil {
		return nil, f.err
	}
	if _, err := v.usableTopic(ctx, want.Topic); err != nil {
		return nil, err
	}
	p := v.loadPlan(want, v.LagTime()) // long enough for any follower that stays in the ISR
	p.Title = "Write records to " + want.Topic
	p.Says = fmt.Sprintf("A producer writes %d records of %d bytes a second with acks=%s, to all partitions in turn, until it is stopped.", want.Rate, want.Size, want.Acks)
	if _, running := v.runner.loadOn(want.Topic); running {
		p.Note = "It replaces the producer that writes to this topic now."
	}
	return p, nil
}

func (v *session) loadPlan(want Load, ackTimeout time.Duration) *Plan {
	return &Plan{
		Commands: v.perfTest(want),
		done:     fmt.Sprintf("A producer writes %d records a second to %s.", want.Rate, want.Topic),
		act: func(_ context.Context, v *session) error {
			return v.runner.startLoad(v.ClientAccess(), want, ackTimeout)
		},
	}
}

func (v *session) planStopLoad(_ context.Context, f *form) (*Plan, error) {
	var topics []string
	for _, running := range v.runner.Loads() {
		if only := f.text("topic"); only == "" || only == running.Topic {
			topics = append(topics, running.Topic)
		}
	}
	if len(topics) == 0 {
		return nil, errors.New("there is no such producer to stop; start one with \"Write records\"")
	}
	names := strings.Join(topics, ", ")
	return &Plan{
		Title: "Stop writing to " + names, Says: "The producer stops. What it has written stays.",
		Note: "In a terminal, Ctrl-C stops kafka-producer-perf-test.sh.",
		done: "The writing to " + names + " has stopped.",
		act: func(_ context.Context, v *session) error {
			for _, topic := range topics {
				v.runner.stopLoad(topic)
			}
			return nil
		},
	}, nil
}

// startLoad replaces the topic's load, if it has one.
func (r *Runner) startLoad(access cluster.ClientAccess, want Load, ackTimeout time.Duration) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	old := r.loads[want.Topic]
	switch {
	case r.ctx.Err() != nil:
		return errClosed
	case old == nil && len(r.loads) >= maxLoads:
		return fmt.Errorf("%d producers are running; stop one first", maxLoads)
	}
	client, err := newClient(access, producerOptions(want, ackTimeout)...)
	if err != nil {
		return err
	}
	if old != nil {
		old.stop()
	}
	ctx, stop := context.WithCancel(r.ctx)
	p := &load{state: want, stop: stop, done: make(chan struct{})}
	r.loads[want.Topic] = p
	r.tasks.Go(func() {
		defer close(p.done)
		defer client.Close()
		p.produce(ctx, client, func() { r.change(func() {}) })
	})
	r.announce()
	return nil
}

// stopLoad returns when the topic's producer, if there is one, has ended.
func (r *Runner) stopLoad(topic string) {
	var p *load
	r.change(func() {
		p = r.loads[topic]
		delete(r.loads, topic)
	})
	if p != nil {
		p.stop()
		<-p.done
	}
}
