package kraftprocess

import (
	"slices"
	"strings"
	"time"
)

// State is a state of Kafka's migration driver (spec/kraft-migration.md §1.4).
type State string

// The states, in the order of a migration.
const (
	Uninitialized           State = "UNINITIALIZED"
	Inactive                State = "INACTIVE"
	WaitForControllerQuorum State = "WAIT_FOR_CONTROLLER_QUORUM"
	WaitForBrokers          State = "WAIT_FOR_BROKERS"
	BecomeController        State = "BECOME_CONTROLLER"
	ZKMigration             State = "ZK_MIGRATION"
	SyncKRaftToZK           State = "SYNC_KRAFT_TO_ZK"
	ControllerToBrokerComm  State = "KRAFT_CONTROLLER_TO_BROKER_COMM"
	DualWrite               State = "DUAL_WRITE"
)

// Transition records when the driver entered a state.
type Transition struct {
	State State
	At    time.Time
}

// Entry is a message of the child's log. Repetitions in one state are merged.
type Entry struct {
	Level     string // such as ERROR; "" for text that did not come through log4j
	Logger    string // the class, without its package
	Message   string // the first line
	Exception string // the first line of the stack trace
	Cause     string // its innermost "Caused by"
	State     State  // the driver's state at the time
	Count     int
}

// String returns the message, the exception and its cause on one line.
func (e Entry) String() string {
	text := e.Message
	for _, part := range []string{e.Exception, e.Cause} {
		if !strings.Contains(text, part) {
			text = strings.TrimRight(text, ".: ") + ": " + part
		}
	}
	return text
}

func (e Entry) isError() bool { return e.Level == "ERROR" || e.Level == "FATAL" }

// Status is what a controller has logged since its latest start.
type Status struct {
	State       State
	Transitions []Transition // begins with Uninitialized, at the start
	Entries     []Entry      // the latest thousand, ordered by last occurrence
	serving     bool
}

// Reached reports whether the driver is or was in the state.
func (s Status) Reached(state State) bool {
	return slices.ContainsFunc(s.Transitions, func(t Transition) bool { return t.State == state })
}

// Find returns the latest entry whose message, exception or cause contains text.
func (s Status) Find(text string) (Entry, bool) {
	return s.last(func(e Entry) bool {
		return strings.Contains(e.Message, text) || strings.Contains(e.Exception, text) || strings.Contains(e.Cause, text)
	})
}

// LastError returns the latest entry of level ERROR or FATAL.
func (s Status) LastError() (Entry, bool) { return s.last(Entry.isError) }

// Repeating returns an error logged at least n times in the driver's current
// state, which is how a stuck driver shows.
func (s Status) Repeating(n int) (Entry, bool) {
	return s.last(func(e Entry) bool { return e.isError() && e.State == s.State && e.Count >= n })
}

func (s Status) last(match func(Entry) bool) (Entry, bool) {
	for _, e := range slices.Backward(s.Entries) {
		if match(e) {
			return e, true
		}
	}
	return Entry{}, false
}
