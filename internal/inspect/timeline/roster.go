package timeline

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Roster follows the registered brokers from event to event. The controllers of a process share one, so that
// a new controller knows which brokers left with its predecessor.
type Roster struct {
	mu       sync.Mutex
	brokers  map[kafka.BrokerID]int64 // their epochs, or 0; nil if unknown
	epoch    int32                    // of the controller that listed them
	at       time.Time
	stopping map[kafka.BrokerID]bool // that have asked for a controlled shutdown
}

// listsBrokers reports whether an event lists the brokers: a BrokerChange, or the first after a controller epoch.
// If the change waits for a witness, a later BrokerChange acts on the list.
func listsBrokers(rec *record.Record, epoch int32) bool {
	held := rec.NoBrokerAnswered && len(rec.Requests)+len(rec.Writes) == 0
	return rec.Active && (rec.Epoch != epoch || rec.Event == events.BrokerChange{}.Name() && !held)
}

// update notes in e how the brokers and the controller have changed.
func (r *Roster) update(e *Event, now map[kafka.BrokerID]int64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	note := func(among map[kafka.BrokerID]int64, is func(kafka.BrokerID) bool) (ids []kafka.BrokerID) {
		for _, id := range slices.Sorted(maps.Keys(among)) {
			if is(id) {
				ids = append(ids, id)
			}
		}
		e.Brokers = append(e.Brokers, ids...)
		return ids
	}
	if r.brokers != nil && !e.Time.Before(r.at) && (e.Epoch == r.epoch || e.Epoch == r.epoch+1) {
		e.Left = note(r.brokers, func(id kafka.BrokerID) bool { _, ok := now[id]; return !ok })
		e.Joined = note(now, func(id kafka.BrokerID) bool { _, ok := r.brokers[id]; return !ok })
		note(now, func(id kafka.BrokerID) bool { return r.brokers[id] > 0 && now[id] > r.brokers[id] }) // restarted
	}
	e.Orderly = len(e.Brokers) > 0 && len(e.Joined) == 0 && !slices.ContainsFunc(e.Brokers, func(id kafka.BrokerID) bool { return !r.stopping[id] })
	for _, id := range e.Brokers {
		delete(r.stopping, id)
	}
	e.TookOver = e.Name != events.BrokerChange{}.Name()
	r.brokers, r.epoch, r.at = now, e.Epoch, e.Time
}

// noteShutdown marks a ControlledShutdown as orderly, and remembers who has asked. It also marks a BrokerChange that
// finds no witness because all brokers are shutting down.
func (r *Roster) noteShutdown(e *Event, rec *record.Record, asked []kafka.BrokerID) {
	isRequest, isHeld := e.Name == events.ControlledShutdown{}.Name(), rec.NoBrokerAnswered && e.Name == events.BrokerChange{}.Name()
	if !isRequest && !isHeld {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if isHeld {
		e.Orderly = e.Orderly || len(r.brokers) > 0 && len(r.stopping) >= len(r.brokers)
		return
	}
	if r.stopping == nil {
		r.stopping = map[kafka.BrokerID]bool{}
	}
	for _, id := range asked {
		r.stopping[id] = true
	}
	e.Orderly = true
}

// requestSender is the About of a broker's request.
type requestSender = struct {
	Broker      kafka.BrokerID
	BrokerEpoch int64
}

// Describer turns the records of one running controller into events. Use it only on the event loop.
type Describer struct {
	roster  *Roster
	run     string
	id      kafka.BrokerID
	brokers func() []kafka.Broker
	epoch   int32 // in which it was last active
}

// Describer returns the describer of one controller. It calls brokers for the registered brokers.
func (r *Roster) Describer(run string, id kafka.BrokerID, brokers func() []kafka.Broker) *Describer {
	return &Describer{roster: r, run: run, id: id, brokers: brokers}
}

// Event returns the event that has just ended, without its changes and Because. It must see every event that
// lists the brokers.
func (d *Describer) Event(rec *record.Record) Event {
	e := eventOf(rec, FromAdmin, d.run, d.id)
	if listsBrokers(rec, d.epoch) {
		d.epoch = rec.Epoch
		now := map[kafka.BrokerID]int64{}
		for _, b := range d.brokers() {
			now[b.ID] = int64(b.Epoch)
		}
		d.roster.update(&e, now)
	}
	if sender, ok := rec.About.(requestSender); ok && rec.Event == (events.ControlledShutdown{}).Name() {
		e.Brokers = append(e.Brokers, sender.Broker)
	}
	d.roster.noteShutdown(&e, rec, e.Brokers)
	return e
}
