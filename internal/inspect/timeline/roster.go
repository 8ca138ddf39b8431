package timeline

import (
	"maps"
	"slices"
	"strings"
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
	var notes []string
	note := func(what string, among map[kafka.BrokerID]int64, is func(kafka.BrokerID) bool) []kafka.BrokerID {
		ids := slices.DeleteFunc(slices.Sorted(maps.Keys(among)), func(id kafka.BrokerID) bool { return !is(id) })
		if len(ids) > 0 {
			e.Brokers, notes = append(e.Brokers, ids...), append(notes, BrokersText(ids)+" "+what)
			return ids
		}
		return nil
	}
	if r.brokers != nil && !e.Time.Before(r.at) && (e.Epoch == r.epoch || e.Epoch == r.epoch+1) {
		e.Left = note("left", r.brokers, func(id kafka.BrokerID) bool { _, ok := now[id]; return !ok })
		e.Joined = note("joined", now, func(id kafka.BrokerID) bool { _, ok := r.brokers[id]; return !ok })
		note("restarted", now, func(id kafka.BrokerID) bool { return r.brokers[id] > 0 && now[id] > r.brokers[id] })
	}
	if e.Name != (events.BrokerChange{}).Name() {
		notes = append(notes, ControllerText(e.Controller)+" took over")
	}
	e.Because = strings.Join(notes, ", ")
	*r = roster{now, e.Epoch, e.Time}
}
