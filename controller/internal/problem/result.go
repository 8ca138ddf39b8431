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
}
