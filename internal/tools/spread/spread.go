// Package spread counts what each broker holds before and after a reassignment plan, and prints
// that as the table of "reassign generate" and "rehearse reassign".
package spread

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Table has a row for each broker.
type Table map[kafka.BrokerID]*Row

// Row is a broker's share of the partitions that were added to its table.
type Row struct {
	Before Share `json:"before"`
	After  Share `json:"after"`
}

// Share is what a broker holds.
type Share struct {
	Replicas int   `json:"replicas"`
	Leaders  int   `json:"leaders"` // first replicas
	Bytes    int64 `json:"bytes,omitempty"`
}

// Include returns the row of a broker, and adds an empty one if there is none.
func (t Table) Include(id kafka.BrokerID) *Row {
	row := t[id]
	if row == nil {
		row = new(Row)
		t[id] = row
	}
	return row
}

// Add counts a partition with its replicas before and after the plan.
func (t Table) Add(before, after []kafka.BrokerID, size int64) {
	for place, id := range before {
		t.Include(id).Before.add(place, size)
	}
	for place, id := range after {
		t.Include(id).After.add(place, size)
	}
}

func (s *Share) add(place int, size int64) {
	s.Replicas++
	s.Bytes += size
	if place == 0 {
		s.Leaders++
	}
}

// Print writes the table for people.
func (t Table) Print(w io.Writer, withSizes bool) error {
	columns := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	line := func(size string, cells ...string) {
		if withSizes {
			cells = append(cells, size)
		}
		fmt.Fprintln(columns, strings.Join(cells, "\t"))
	}
	line("SIZE", "BROKER", "REPLICAS", "LEADERS")
	for _, id := range slices.Sorted(maps.Keys(t)) {
		a, b := t[id].Before, t[id].After
		size := change(humanize.Bytes(a.Bytes), humanize.Bytes(b.Bytes))
		line(size, fmt.Sprint(id), change(a.Replicas, b.Replicas), change(a.Leaders, b.Leaders))
	}
	return columns.Flush()
}

func change[T comparable](before, after T) string {
	if before == after {
		return fmt.Sprint(after)
	}
	return fmt.Sprintf("%v -> %v", before, after)
}
