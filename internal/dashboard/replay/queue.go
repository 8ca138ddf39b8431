package replay

import (
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
)

// Queue is what waited when an event began.
type Queue struct {
	Known   bool
	Waiting []Waiting // from its head
	More    int
	AtLeast bool // More is a lower bound
}

// Waiting is consecutive events of one name, or consecutive answers of brokers.
type Waiting struct {
	Name  string // "" for answers
	Count int
}

// String returns the entry as the drawing labels it.
func (w Waiting) String() string {
	switch {
	case w.Name == "":
		return humanize.Counted(w.Count, "answer")
	case w.Count > 1:
		return fmt.Sprintf("%s × %d", w.Name, w.Count)
	}
	return w.Name
}

// queueAt derives the queue from the later events of the same controller: one was waiting if it was queued before e
// began. Events that were only polls of the controller's state are not in a ring, and so are missing here.
func queueAt(ring *timeline.Ring, e *timeline.Event) Queue {
	const looked, named = 500, 2
	q := Queue{Known: e.Source != timeline.FromForm1}
	later, _ := ring.After(e.RingSeq, looked)
	for i, k := range later {
		next := k.Head()
		if next.Run != e.Run || next.Seq <= e.Seq {
			continue
		}
		if next.Time.Add(-next.Waited).After(e.Time) {
			break
		}
		name := next.Name
		if next.IsAnswer() {
			name = ""
		}
		switch last := len(q.Waiting) - 1; {
		case q.More == 0 && last >= 0 && q.Waiting[last].Name == name:
			q.Waiting[last].Count++
		case q.More == 0 && len(q.Waiting) < named:
			q.Waiting = append(q.Waiting, Waiting{name, 1})
		default:
			q.More++
		}
		q.AtLeast = i == looked-1
	}
	return q
}
