package kraftprocess

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func driverLine(level, text string) string {
	return "[2025-01-01 00:00:00,000] " + level + " KRaftMigrationDriver: [KRaftMigrationDriver id=3000] " + text + "\n"
}

func TestOutput(t *testing.T) {
	o := newOutput(io.Discard)
	feed := func(text string) Status {
		io.Copy(o, iotest.OneByteReader(strings.NewReader(text)))
		s, _ := o.snapshot()
		return s
	}
	failure := driverLine("ERROR", "It failed.") + "[gc] GC(1) Pause Young (Allocation Failure) 22M->6M(61M) 13.470ms\n" +
		"a.Outer: x\n\tat a.B.c(B.java:1)\nCaused by: a.Middle\nCaused by: a.Inner: y\n"
	s := feed(failure + driverLine("INFO", "3000 transitioning from INACTIVE to WAIT_FOR_BROKERS state") + failure)
	if e, stuck := s.Repeating(2); stuck || s.State != WaitForBrokers {
		t.Errorf("state %s, repeating %v", s.State, e)
	}
	s = feed(driverLine("INFO", "in between") + failure)
	if e, _ := s.Repeating(2); e.String() != "It failed: a.Outer: x: a.Inner: y" || o.peak() != 6<<20 {
		t.Errorf("repeating %q, peak %d", e, o.peak())
	}
	s = feed(driverLine("INFO", "3000 transitioning from WAIT_FOR_BROKERS to BECOME_CONTROLLER state"))
	if _, stuck := s.Repeating(1); stuck || !s.Reached(WaitForBrokers) || s.Reached(DualWrite) {
		t.Errorf("after the next transition: %+v", s)
	}
	for i := range maxEntries {
		fmt.Fprintln(o, i)
	}
	s = feed(strings.Repeat("x", 2*maxLine) + "\n")
	if len(s.Entries) != maxEntries || len(s.Entries[maxEntries-1].Message) != maxLine {
		t.Error("the status is not bounded")
	}
}
