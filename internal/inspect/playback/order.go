package playback

import (
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
)

// inOrder sorts by time, and drops the events that were read twice, as from a file and its copy. Events of the same
// time keep the order of their lines, since the numbers of different runs cannot be compared.
func inOrder[T any](all []T, event func(T) *timeline.Event) []T {
	type identity struct {
		run, topic string
		words      string
		seq        uint64
		nanos      int64
		partition  int32
		isrSize    int
	}
	seen := make(map[identity]bool, len(all))
	all = slices.DeleteFunc(all, func(item T) bool {
		e := event(item)
		id := identity{run: e.Run, seq: e.Seq, nanos: e.Time.UnixNano()}
		if e.Seq == 0 { // one turn of a broker's loop can write several lines
			id.words = e.Because
		}
		if c := e.ISR; c != nil {
			id.topic, id.partition, id.isrSize = c.Topic, c.Partition, len(c.To)
		}
		again := seen[id]
		seen[id] = true
		return again
	})
	slices.SortStableFunc(all, func(a, b T) int { return event(a).Time.Compare(event(b).Time) })
	return all
}
