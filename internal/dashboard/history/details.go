package history

import (
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// listedRows is how many writes and failures the details of a line have.
const listedRows = 12

// Write is a write of a znode in words.
type Write struct{ Path, How string }

// Written returns the first writes of a line: the states of its examples, then other znodes.
func (l *Line) Written() (all []Write) {
	for _, c := range l.Examples {
		if how := c.Versions(); how != "" && c.effect != stateRead {
			all = append(all, Write{zkpaths.PartitionStatePath(c.Name()), how})
		}
	}
	return append(all, l.OtherWrites()...)
}

// OtherWrites returns the first writes of a line that are not those of its changes.
func (l *Line) OtherWrites() (all []Write) {
	for _, w := range l.Writes[:min(len(l.Writes), listedRows)] {
		how := "created"
		if w.Op == "delete" {
			how = "deleted"
		} else if w.Op == "set" {
			how = fmt.Sprintf("set to version %d", w.Version)
		}
		all = append(all, Write{w.Path, how})
	}
	return all
}

// Why gives the rule behind a change of the line.
func (l *Line) Why(c Change) string {
	if l.beginsDeletion() {
		return "all replicas are taken offline when their topic is deleted"
	}
	return c.Why()
}

// Failed returns the first failures of a line.
func (l *Line) Failed() []timeline.Failure { return l.Failures[:min(len(l.Failures), listedRows)] }

// Author says who made the event, or "".
func (l *Line) Author() string {
	switch {
	case l.Name == timeline.FaultEvent:
		return "injected fault"
	case l.Seq == 0 && len(l.Brokers) > 0:
		return "reported by " + timeline.BrokersText(l.Brokers)
	case l.Epoch > 0 && l.Controller >= 0:
		return fmt.Sprintf("%s, controller epoch %d", timeline.ControllerText(l.Controller), l.Epoch)
	case l.Epoch > 0:
		return fmt.Sprintf("controller epoch %d", l.Epoch)
	case l.Controller >= 0:
		return timeline.ControllerText(l.Controller)
	}
	return ""
}
