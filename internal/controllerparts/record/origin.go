package record

import "github.com/zkcontroller/zkcontroller/internal/rules/transition"

// Origin says why a state machine took a step.
type Origin struct {
	Event string
	Znode string // whose watch queued the event, or ""
}

// TransitionSink gets every transition, whereas a TransitionObserver gets only counts for most of a large event.
type TransitionSink func(transition.Step, Origin)

// SetSink installs a sink. The origins are empty unless the Recorder is observed.
func (l *StateChangeLogger) SetSink(sink TransitionSink) { l.sink = sink }

// OnBehalfOf attributes the next transitions to an event whose work was postponed, until end is called.
// Otherwise their origin would depend on which event happens to catch up on that work.
func (l *StateChangeLogger) OnBehalfOf(postponed Origin) (end func()) {
	l.postponed = postponed
	return func() { l.postponed = Origin{} }
}

func (l *StateChangeLogger) origin() Origin {
	if l.postponed != (Origin{}) {
		return l.postponed
	}
	o := Origin{Event: l.rec.now.Event}
	if why := l.rec.now.Cause; why != nil {
		o.Znode = why.Path
	}
	return o
}
