package timeline

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Event logs hold some things only as text: errors, a leader's report, and the cause of an imported
// transaction. The format is released, so this file reads them. No other code needs to look into a sentence.

// Fenced reports whether ZooKeeper refused the event's writes because another controller had been elected.
func (e *Event) Fenced() bool { return strings.Contains(e.Error, zkpaths.ErrControllerMoved.Error()) }

// Interrupted reports whether the event failed only because its process was told to stop.
func (e *Event) Interrupted() bool { return strings.HasSuffix(e.Error, context.Canceled.Error()) }

// NoCandidate reports whether the failure is an election that found no replica to choose.
func (f Failure) NoCandidate() bool { return strings.Contains(f.Error, "can be elected") }

// LeaderReport returns a leader's own words about its ISR change, without abbreviations, or "" for other events.
func (e *Event) LeaderReport() string {
	if e.Name != ISRChangeEvent || e.Deduced() {
		return ""
	}
	return strings.ReplaceAll(e.Because, "LEO", "log end offset")
}

// importedDelay matches what package txnlog appends to a cause: how long before the transaction it happened.
var importedDelay = regexp.MustCompile(` \S+ earlier$`)

// addTransaction completes an event of "timeline import".
func (e *Event) addTransaction(t *eventlog.Txn) {
	e.Source, e.Zxid, e.Controller, e.Because, e.Brokers = FromImport, t.Zxid, t.Controller, t.Because, t.Brokers
	if e.Cause != nil && e.Cause.Inferred {
		e.Because += " (inferred)"
		e.Summary = summaryOf(importedDelay.ReplaceAllString(t.Because, ""))
		return
	}
	// Nothing in ZooKeeper's log led to the transaction, and Because only names its session.
	verb := " wrote"
	if e.Name == "SessionEnd" {
		verb = " ended"
	}
	left, joined := e.BrokerChanges()
	e.Summary = cmp.Or(brokersDid(left, "left"+theCluster), brokersDid(joined, "joined"+theCluster), t.Because+verb)
}

// summaryOf returns the Summary that belongs to a deduced cause.
func summaryOf(because string) string {
	var id kafka.BrokerID
	if _, err := fmt.Sscanf(because, "broker %d left", &id); err != nil {
		return because
	}
	for _, sessionEnded := range []bool{true, false} {
		if text, summary := BrokerLeft(id, sessionEnded); text == because {
			return summary
		}
	}
	return because
}
