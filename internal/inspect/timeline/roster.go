package timeline

import (
	"maps"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// roster follows the registered brokers from event to event.
type roster struct {
	brokers map[kafka.BrokerID]int64 // their epochs, or 0; nil if unknown
	epoch   int32                    // of the controller that listed them
	at      time.Time
}

// listsBrokers reports whether an event lists the brokers: a BrokerChange, or the first after a controller epoch.
func listsBrokers(rec *controller.Record, epoch int32) bool {
	return rec.Active && (rec.Epoch != epoch || rec.Event == events.BrokerChange{}.Name())
}

// update notes in e how the brokers and the controller have changed.
func (r *roster) update(e *Event, now map[kafka.BrokerID]int64) {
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
	e.TookOver = e.Name != events.BrokerChange{}.Name()
	*r = roster{now, e.Epoch, e.Time}
}
