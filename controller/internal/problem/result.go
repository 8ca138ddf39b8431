package problem

// The outcomes of a Result. A Problem never has them.
const (
	Done        Outcome = "done"
	NothingToDo Outcome = "nothing to do"
)

// Result is how the handler of a watch has ended.
type Result struct {
	Outcome Outcome `json:"outcome"`
	Reason  string  `json:"reason,omitempty"` // such as "broker 1 already leads orders-0"

	// Notable marks the answer to a client's write that may leave no other trace. Timelines list such an event by
	// default, but not the many watches that the controller's own writes fire.
	Notable bool `json:"notable,omitempty"`
}

// String returns the outcome with its reason.
func (r Result) String() string {
	if r.Reason == "" {
		return string(r.Outcome)
	}
	return string(r.Outcome) + ": " + r.Reason
}
