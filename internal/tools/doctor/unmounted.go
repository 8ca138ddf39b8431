package doctor

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// A broker that has run with its disk unmounted may have led with empty logs, and made its followers truncate. Its disk then has
// the last copy of the records, which its next start erases. Once that broker has stopped, the cluster looks exactly as after a
// plain crash. So this is the one caution that has no sign of its danger, and it is kept to one sentence.
// No check of the broker's files can replace it, because the disk passes them all once it is mounted again.

const unmountedCaution = "if a broker has run with its disk unmounted, do NOT start it yet: " + followEmptyLeaderGuide

// cautionUnmounted marks the courses that start a stopped broker on a disk that may have records.
func (c *check) cautionUnmounted() {
	stoppedWithRecords := map[kafka.BrokerID]bool{}
	// A broker that has run without its disk has not led a partition whose ISR the guard has emptied.
	for _, p := range slicesx.Filter(c.notable, func(p partition) bool { return !c.neverLed(p) && !p.emptied() }) {
		for _, id := range slices.Concat(c.established(p), p.isr()) { // a replica that a reassignment adds can be in sync too
			stoppedWithRecords[id] = !c.eligible.Registered(id)
		}
	}
	for _, f := range c.findings {
		for i, k := range f.courses {
			f.courses[i].mayBeUnmounted = slices.ContainsFunc(k.startedBrokers(), func(id kafka.BrokerID) bool { return stoppedWithRecords[id] })
		}
	}
}

// startedBrokers returns the brokers that a course starts on their disks, and does not restart. A stop that names
// several brokers may be for only one of them (see whileHanging), so it does not make their start a restart.
func (k course) startedBrokers() ids {
	var started, restarted ids
	for _, a := range slices.Concat(k.actions, k.inWordsOnly) {
		switch {
		case a.kind == report.StartBroker:
			started = append(started, a.brokers...)
		case a.kind == report.StopBroker && len(a.brokers) == 1:
			restarted = append(restarted, a.brokers...)
		}
	}
	return kafka.Without(started, restarted)
}
