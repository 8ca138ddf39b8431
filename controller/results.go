package controller

import "github.com/zkcontroller/zkcontroller/events"

// Every event that a watch causes ends with an error, a problem or a Result, so that no write goes unanswered. Its
// handler must return one of the values below, or an error. A problem that it has reported takes the Result's place.

var (
	done = Result{Outcome: Done}

	// held means that package witness queues the event again later. It is recorded as a problem.
	held = Result{Outcome: Waits}

	// stillUnusable is for a znode that package damage has. That reports a mistake only once, however often it is written.
	stillUnusable = needless("the znode still cannot be used")
)

// nothingToDo is for a watch that the controller's own write may have fired, or whose work an earlier event has done.
func nothingToDo(reason string) Result { return Result{Outcome: NothingToDo, Reason: reason} }

// needless is nothingToDo for a write of another client, who would otherwise look for its effect in vain.
func needless(reason string) Result {
	return Result{Outcome: NothingToDo, Reason: reason, Notable: true}
}

// recordResult adds a handler's result to the record of ev, unless the event has an error or a problem.
func (c *Controller) recordResult(ev events.Event, result Result, err error) {
	if err != nil || !c.rec.observed() || !handlerOf(ev).ofWatch || c.problems.AnyRecorded() {
		return
	}
	if result == held { // a lasting problem has a row only in the first event that it holds up
		c.problems.Record(Problem{Subject: ev.Name(), Outcome: Waits, Reason: "the controller has yet to hear from a broker",
			Remedy: "check that the brokers run, and reach ZooKeeper and this controller"})
		return
	}
	// Any event may carry on with postponed work, of which its handler does not know.
	acted := c.stateLog.anyTransition() || c.rec.anyRequest()
	if acted && !result.Notable {
		result = done
	}
	c.rec.result(result)
}
