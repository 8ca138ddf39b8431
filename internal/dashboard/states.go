package dashboard

import (
	"context"
	"sync"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/rules/transition"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// States asks the controller of a process where a partition is in its state machines. It returns nil if the controller
// is not active, or is still busy when the context ends.
type States func(context.Context, kafka.TopicPartition) *transition.States

// statesLast is how long the controller may take, and how long its answer is drawn although events have followed it.
const statesLast = 2 * time.Second

// inspected has the controller's answers for the partitions whose transitions the timeline lacks, as it does after a
// large event. A page never waits for one: it leaves its question, and the answer raises a beat.
type inspected struct {
	questions chan kafka.TopicPartition

	mu      sync.Mutex
	answers map[kafka.TopicPartition]inspection
}

type inspection struct {
	states *transition.States
	after  uint64 // the ring's last event before the question
	at     time.Time
}

// statesOf returns nil while the states are unknown.
func (s *Server) statesOf(tp kafka.TopicPartition) *transition.States {
	known, current := s.inspection(tp)
	if !current {
		select {
		case s.inspected.questions <- tp:
		default: // the answers to the others bring this page back
		}
	}
	if current || time.Since(known.at) < statesLast {
		return known.states
	}
	return nil
}

// inspection returns the last answer for a partition, and whether no event has followed it.
func (s *Server) inspection(tp kafka.TopicPartition) (known inspection, current bool) {
	last, _ := s.o.Events.Extent()
	s.inspected.mu.Lock()
	defer s.inspected.mu.Unlock()
	known, asked := s.inspected.answers[tp]
	return known, asked && known.after == last
}

// inspect answers the pages' questions until ctx ends.
func (s *Server) inspect(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case tp := <-s.inspected.questions:
			if _, current := s.inspection(tp); !current {
				s.askController(ctx, tp)
				_ = ctxtime.Sleep(ctx, quickestBeat) // the select sees the end
			}
		}
	}
}

func (s *Server) askController(ctx context.Context, tp kafka.TopicPartition) {
	ctx, cancel := context.WithTimeout(ctx, statesLast)
	defer cancel()
	last, _ := s.o.Events.Extent()
	states := s.o.States(ctx, tp)
	defer s.derived.raise()
	if states == nil && ctx.Err() != nil {
		return // the next page asks again
	}
	s.inspected.mu.Lock()
	defer s.inspected.mu.Unlock()
	if s.inspected.answers == nil || len(s.inspected.answers) == drawnPartitions {
		s.inspected.answers = map[kafka.TopicPartition]inspection{}
	}
	s.inspected.answers[tp] = inspection{states, last, time.Now()}
}
