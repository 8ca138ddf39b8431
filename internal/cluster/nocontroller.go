package cluster

import (
	"context"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/znodes"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// /controller is missing for a moment in every election, so only several looks in a
// row show that there is no controller.
const (
	vacancyLooks    = 4
	vacancyInterval = 250 * time.Millisecond
)

// mindController serves brokers that depend on a controller elsewhere. It warns if there
// is none at their start, and ends a controlled shutdown that nobody can answer.
// serving ends when the brokers are asked to stop, life when they have stopped.
func (b *Brokers) mindController(serving, life context.Context) {
	if len(b.processes()) > 0 {
		return
	}
	if b.vacant(life) && serving.Err() == nil {
		b.o.Log.Warn("the cluster has no controller, so no topic can be created and no partition gets a leader; " +
			`start "zkcontroller run" beside the brokers, or use "broker --config FILE --controller"`)
	}
	select {
	case <-serving.Done():
	case <-life.Done():
	}
	for life.Err() == nil {
		if b.vacant(life) {
			b.o.Log.Info("there is no controller; stopping without a controlled shutdown")
			b.host.Stop() // a broker that is asked twice leaves at once
			return
		}
	}
}

// vacant reports whether /controller stays missing.
func (b *Brokers) vacant(ctx context.Context) bool {
	for range vacancyLooks {
		select {
		case <-ctx.Done():
			return false
		case <-time.After(vacancyInterval):
		}
		if !b.controllerMissing(ctx) {
			return false
		}
	}
	return true
}

// controllerMissing asks through the first broker whose session works.
func (b *Brokers) controllerMissing(ctx context.Context) bool {
	for _, e := range b.running {
		e.mu.Lock()
		session := e.session
		e.mu.Unlock()
		if session == nil {
			continue
		}
		if _, exists, err := znodes.Get(ctx, session, zkpaths.Controller); err == nil {
			return !exists
		}
	}
	return false
}
