// Package humanize shortens lists for logs and tables: one event may concern a
// hundred thousand partitions.
package humanize

import (
	"fmt"
	"slices"
	"strings"

	"github.com/sirupsen/logrus"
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

// Repeats bounds how often one event logs the same message. The zero value is ready.
type Repeats struct {
	seen []repeated
}

type repeated struct {
	level   logrus.Level
	message string
	count   int
}

// Log writes a line unless its message has been written Most times since the last Flush.
func (r *Repeats) Log(line *logrus.Entry, level logrus.Level, message string) {
	i := slices.IndexFunc(r.seen, func(s repeated) bool { return s.message == message })
	if i < 0 {
		i, r.seen = len(r.seen), append(r.seen, repeated{level: level, message: message})
	}
	if r.seen[i].count++; r.seen[i].count > Most {
		level = logrus.DebugLevel
	}
	line.Log(level, message)
}

// Flush ends an event: it writes one line for each message that was held back.
func (r *Repeats) Flush(log logrus.FieldLogger) {
	for _, s := range r.seen {
		if s.count > Most {
			log.WithField("count", s.count).Logf(s.level, "%s: %d more like this, logged at level debug", s.message, s.count-Most)
		}
	}
	r.seen = r.seen[:0]
}
