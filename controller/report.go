package controller

import (
	"time"

	"github.com/zkcontroller/zkcontroller/controller/internal/diskguard"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/explain"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/outcome"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
)

// What surrounds every handler in process: statistics, the event's record, and what lasts only as long as an event.

// beginEvent returns the time at which the event starts.
func (c *Controller) beginEvent(batch []events.Event) time.Time {
	start := c.stopwatch()
	c.stats.begin(batch[0].Kind())
	c.recorder.Begin(batch, start, c.stats.waiting)
	c.problems.BeginEvent(c.recorder.Observed())
	c.stateLog.BeginEvent()
	c.leaderLog.BeginEvent(batch[0].Name())
	c.witness.BeginEvent(batch[0].Name())
	return start
}

// endHandler drops what only the handler could use.
func (c *Controller) endHandler() {
	c.witness.EndEvent()
	c.session.ForgetReadAhead()
}

// reportEvent ends an event in the log, the record and the statistics. result and err are those of its handler.
func (c *Controller) reportEvent(ev events.Event, start time.Time, result outcome.Result, err error) {
	c.explainTopicWaits(ev)
	c.recordResult(ev, result, err)
	problems, omitted := c.problems.EndEvent()
	c.leaderLog.EndEvent(c.active)
	c.repeats.Flush(c.log)
	c.stateLog.EndEvent(ev.Name(), start, c.active)
	c.recorder.End(c.active, problems, omitted, err)
	c.stats.end(ev, c.stopwatch().Sub(start))
}

// explainTopicWaits reports the waits of topics that ev has begun, changed or ended.
func (c *Controller) explainTopicWaits(ev events.Event) {
	if !c.ready {
		return
	}
	facts := explain.Facts{AllHeld: c.witness.HoldsAll(), Policy: c.settings.Policy()}
	switch ev.(type) {
	case events.BrokerChange, events.BrokerModifications, diskguard.DisksDescribed:
		facts.BrokersChanged = true
	}
	c.explain.Waits(facts)
}

// recordResult adds a handler's result to the record of ev, unless the event has an error or a problem.
func (c *Controller) recordResult(ev events.Event, result outcome.Result, err error) {
	if err != nil || !c.recorder.Observed() || !handlerOf(ev).ofWatch || c.problems.AnyRecorded() {
		return
	}
	if result == outcome.Held { // a lasting problem has a row only in the first event that it holds up
		c.problems.Record(problem.Problem{Subject: ev.Name(), Outcome: problem.Waits, Reason: "the controller has yet to hear from a broker",
			Remedy: "check that the brokers run, and reach ZooKeeper and this controller"})
		return
	}
	// Any event may carry on with postponed work, of which its handler does not know.
	acted := c.stateLog.AnyTransition() || c.recorder.AnyRequest()
	if acted && !result.Notable {
		result = outcome.Done
	}
	c.recorder.Result(result)
}
