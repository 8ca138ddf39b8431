package main

import (
	"errors"
	"maps"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/sim"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// configFollower follows /config/changes for one broker, with the emulated brokers' code.
type configFollower struct {
	feed  adminzk.NotificationListener
	store *sim.Store
	due   bool // its watch has fired, or is not set
}

// followConfigChanges lets each live broker handle its pending change notifications.
func (p *player) followConfigChanges() {
	for _, id := range slices.Sorted(maps.Keys(p.w.Brokers)) {
		session := p.w.Brokers[id].Session
		if session == 0 {
			continue
		}
		f := p.followers[session]
		if f == nil {
			f = &configFollower{due: true}
			f.store = sim.NewStore(p.w.ZK, func(zkpaths.Notice) { f.due = true })
			p.followers[session] = f
		}
		if !f.due {
			continue
		}
		f.due = false
		// These brokers keep no logs, so there is nothing to apply a configuration to.
		err := f.feed.Poll(p.ctx, f.store, p.w.ZK.Time(), func([]zkpaths.ConfigChange) error { return nil })
		if errors.Is(err, adminzk.ErrNoParent) {
			f.due = true
		} else if err != nil {
			p.fail("broker %d: %v", id, err)
		}
	}
}
