// Package humanize shortens lists for logs and tables: one event may concern a
// hundred thousand partitions.
package humanize

import (
	"fmt"
	"strings"
)

// Most is the number of items that List names.
const Most = 8

// List returns the first items, separated by commas, and the number of the others.
func List[T any](items []T) string {
	names := make([]string, min(len(items), Most))
	for i := range names {
		names[i] = fmt.Sprint(items[i])
	}
	text := strings.Join(names, ", ")
	if len(items) > Most {
		text += fmt.Sprintf(" and %d more", len(items)-Most)
	}
	return text
}
