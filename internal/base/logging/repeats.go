package logging

import (
	"slices"

	"github.com/sirupsen/logrus"
)

// OutcomeField marks a line of the controller's log as a problem that its event's record has too.
const OutcomeField = "outcome"

// MaxRepeats is how often Repeats logs one message at its own level.
const MaxRepeats = 8

// maxMessages keeps the search short in an event whose messages all differ.
const maxMessages = 64

// Repeats bounds how often one event logs the same message. The zero value is ready.
type Repeats struct {
	seen []repeated
}

type repeated struct {
	level   logrus.Level
	message string
	count   int
}

// Log writes a line unless its message has been written MaxRepeats times since the last Flush.
func (r *Repeats) Log(line *logrus.Entry, level logrus.Level, message string) {
	i := slices.IndexFunc(r.seen, func(s repeated) bool { return s.message == message })
	if i < 0 && len(r.seen) == maxMessages {
		line.Log(level, message)
		return
	}
	if i < 0 {
		i, r.seen = len(r.seen), append(r.seen, repeated{level: level, message: message})
	}
	if r.seen[i].count++; r.seen[i].count > MaxRepeats {
		level = logrus.DebugLevel
	}
	line.Log(level, message)
}

// Flush ends an event: it writes one line for each message that was held back.
func (r *Repeats) Flush(log logrus.FieldLogger) {
	for _, s := range r.seen {
		if s.count > MaxRepeats {
			log.WithField("count", s.count).Logf(s.level, "%s: %d more like this, logged at level debug", s.message, s.count-MaxRepeats)
		}
	}
	r.seen = r.seen[:0]
}
