package witness

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Verdict says how a BrokerChange goes on.
type Verdict struct {
	// Waits means that it must change nothing. A later BrokerChange finds the same differences.
	Waits bool
	// FailuresFirst is nil in the ordinary case, in which Kafka's order applies. It is set if failures or the failover have
	// waited, or if no known broker stays registered, as in an empty cluster. It then has the failed brokers, in the groups
	// in which they were found.
	FailuresFirst [][]kafka.Broker
	// Released has the events that have waited for this one.
	Released Released
}

// CheckBrokerChange is Allows for a BrokerChange. Of the brokers in memory, those in gone have lost their registrations,
// and the dead ones among them have not registered again. Only one of the remaining brokers can be the witness.
func (w *Wait) CheckBrokerChange(gone, dead, remaining []kafka.Broker) Verdict {
	var v Verdict
	if len(gone) > 0 || w.open || w.failover || w.HoldsAny() {
		v = w.findForFailures(gone, dead, remaining)
	}
	if !v.Waits && (len(remaining) == 0 || w.failover) {
		v.FailuresFirst = [][]kafka.Broker{gone}
	}
	return v
}

func (w *Wait) findForFailures(gone, dead, remaining []kafka.Broker) Verdict {
	earlier := idsOf(slices.Concat(w.failures...))
	further := slicesx.Filter(gone, func(b kafka.Broker) bool { return !slices.Contains(earlier, b.ID) })
	if len(further) > 0 {
		w.failures = append(w.failures, further)
		if w.open {
			w.ask() // an answer to the old question may be older than this failure
		}
	}
	absent := idsOf(dead)
	if w.failover {
		absent = append(absent, allAbsentMembers(w.cfg.State)...)
	}
	if !w.find(remaining, absent) {
		if len(further) > 0 {
			w.reportSilence("a broker is gone, but leaders and ISRs stay as they are", remaining)
		}
		return Verdict{Waits: w.HoldsAll()}
	}

	var v Verdict
	if len(earlier) > 0 {
		v.FailuresFirst = w.failures
	}
	w.failures = nil
	if w.open {
		w.close()
	}
	v.Released = w.Release()
	return v
}

// close ends the wait for the open question, which was answered or needs no answer any more.
func (w *Wait) close() {
	if w.found {
		w.cfg.Log.Info("a broker has shown that it reaches ZooKeeper; going on")
		w.cleared = w.opener
	}
	w.open, w.opener = false, ""
	w.asked = true // so that EndEvent withdraws it
}

// CheckFailover suspends a failover that has no witness, if it would shrink ISRs or continue reassignments.
func (w *Wait) CheckFailover() {
	state := w.cfg.State
	absent := allAbsentMembers(state)
	unsettled := len(absent) > 0 || state.AnyMoving()
	if unsettled && !w.find(state.Brokers(), absent) {
		w.failover = true
		w.reportSilence("leaders and ISRs stay as they are", state.Brokers())
	}
}

// FailoverWaits reports whether the failover must stop, or has stopped, before its first removal or election.
func (w *Wait) FailoverWaits() bool { return w.failover }

// ResumeFailover ends the failover's wait. Call it in a BrokerChange that does not wait.
func (w *Wait) ResumeFailover() { w.failover = false }

// SuspendFailover undoes ResumeFailover, so that the next BrokerChange tries the rest of the failover again.
func (w *Wait) SuspendFailover() { w.failover = true }
