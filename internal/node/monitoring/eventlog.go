package monitoring

import (
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
)

// EventLog records every event as JSON lines (docs/formats.md).
type EventLog struct {
	File *eventlog.Writer // nil: nothing is recorded
	Run  string           // distinguishes this run's lines from those of other writers
}

// OpenEventLog appends to the file at path. With an empty path, nothing is recorded.
func OpenEventLog(path string, maxSize int64, log logrus.FieldLogger) (*EventLog, error) {
	if path == "" {
		return &EventLog{}, nil
	}
	run := NewRunID()
	file, err := eventlog.OpenWriter(path, maxSize, run, log)
	if err != nil {
		return nil, errkind.Usage.Errorf("--event-log: %w", err)
	}
	return &EventLog{File: file, Run: run}, nil
}

// NewRunID returns a random name for a run.
func NewRunID() string { return fmt.Sprintf("%012x", rand.Uint64()>>16) }

// closeTimeout limits the wait for the disk when a process exits.
const closeTimeout = time.Second

// Close writes the remaining lines and closes the file.
func (r *EventLog) Close() {
	if r.File != nil {
		r.File.Close(closeTimeout)
	}
}

// RingFor returns the ring of recent events for a process, or nil if it has no admin port to show them on.
func RingFor(admin string) *timeline.Ring {
	if admin == "" {
		return nil
	}
	return timeline.NewRing()
}
