package requestfault

import (
	"context"
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Hit says that a fault has acted on a request.
type Hit struct {
	Fault  Request
	Broker kafka.BrokerID
	API    string // of the request
}

func (h Hit) String() string {
	what := "lost the answer to its first"
	switch h.Fault.Op {
	case OpFail:
		what = "gave " + h.Fault.Error + " to its first"
	case OpKill:
		what = "kills the broker at its first"
	case OpDelay:
		what = "delayed its first"
	}
	which := "a fault"
	if h.Fault.Name != "" {
		which = "the fault " + h.Fault.Name
	}
	return fmt.Sprintf("broker %d: %s %s %s request%s", h.Broker, which, what, h.API, h.Fault.aimText())
}

func (s *Set) noteHit(f *fault, broker kafka.BrokerID, api string) {
	if f.hits == 0 && s.FirstHit != nil {
		s.FirstHit(Hit{f.clone(), broker, api})
	}
	f.hits++
	s.wake()
}

func (s *Set) wake() {
	if s.changed != nil {
		close(s.changed)
		s.changed = nil
	}
}

// awaitChange releases s.mu until the next wake, or until ctx ends.
func (s *Set) awaitChange(ctx context.Context) {
	if s.changed == nil {
		s.changed = make(chan struct{})
	}
	changed := s.changed
	s.mu.Unlock()
	defer s.mu.Lock()
	select {
	case <-changed:
	case <-ctx.Done():
	}
}

// remember adds a new fault to the history, which keeps those in force and at least maxFaults that have ended.
func (s *Set) remember(f *fault) {
	f.original = f.clone()
	if len(s.history) == 2*maxFaults {
		oldest := slices.IndexFunc(s.history, func(old *fault) bool { return !slices.Contains(s.faults, old) })
		s.history = slices.Delete(s.history, oldest, oldest+1)
	}
	s.history = append(s.history, f)
}

// Tally says how often a fault has acted on a request. Its JSON form is the admin port's answer.
type Tally struct {
	Hits  int    `json:"hits"`
	Fault string `json:"fault"` // a sentence
}

func (f *fault) tally() Tally {
	text := f.original.String()
	if skipped := f.original.Skip - f.Skip; f.hits == 0 && f.original.Skip > 0 {
		text += fmt.Sprintf(" (it has skipped %d)", skipped)
	}
	return Tally{f.hits, text}
}

// Missed describes each fault that has hit nothing, even if it has been cleared, oldest first. It is never nil.
func (s *Set) Missed() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	missed := []string{}
	for _, f := range s.history {
		if f.missed() {
			missed = append(missed, f.tally().Fault)
		}
	}
	return missed
}

// UnknownError says that no fault has a name.
type UnknownError struct{ error }

// OutOfReachError says that a fault cannot have as many hits as a caller would wait for.
type OutOfReachError struct{ error }

// latest returns the newest fault with a name or, if there is none, on the API of that name. Only the
// newest counts, so that the hits of an earlier test on a shared cluster end no wait.
func (s *Set) latest(name string) (*fault, error) {
	key, notAPI := parseAPI(name)
	for _, is := range []func(*fault) bool{
		func(f *fault) bool { return f.Name == name && name != "" },
		func(f *fault) bool { return f.key == key && notAPI == nil },
	} {
		for _, f := range slices.Backward(s.history) {
			if is(f) {
				return f, nil
			}
		}
	}
	var known []string
	for _, f := range s.history {
		known = append(known, f.API, f.Name)
	}
	known = slicesx.Filter(known, func(name string) bool { return name != "" })
	return nil, UnknownError{fmt.Errorf("no fault on requests has the name or the api %.200q; %s", name, suggest(name, known, "set it first"))}
}

// AwaitHits waits until the latest fault with a name or an API has hit at least n requests. Its error
// is an UnknownError, an OutOfReachError, or that of ctx.
func (s *Set) AwaitHits(ctx context.Context, name string, n int) (Tally, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f, err := s.latest(name)
	if err != nil {
		return Tally{}, err
	}
	f.counted = f.counted || n == 0
	if times := f.original.Times; times != nil && n > *times {
		return f.tally(), OutOfReachError{fmt.Errorf("the fault ends after %s, so it cannot have %d: %s", humanize.Counted(*times, "hit"), n, f.tally().Fault)}
	}
	for f.hits < n {
		if f.cleared {
			return f.tally(), OutOfReachError{fmt.Errorf("the fault was cleared after %s: %s", humanize.Counted(f.hits, "hit"), f.tally().Fault)}
		}
		if ctx.Err() != nil {
			return f.tally(), ctx.Err()
		}
		s.awaitChange(ctx)
	}
	return f.tally(), nil
}
