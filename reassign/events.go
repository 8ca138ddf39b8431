package reassign

import "github.com/zkcontroller/zkcontroller/internal/messages/events"

// The events that this package queues. Event logs store the names of their types, so aliases export them.
type (
	FlushTopics        = flushTopics
	DeletionNotesFound = deletionNotesFound
)

// flushTopics is the event that makes the writes of a large plan, retries writes, or ends the wait for an old leader.
type flushTopics struct{}

func (flushTopics) Kind() events.Kind { return events.AlterPartitionReassignmentKind }
func (flushTopics) Name() string      { return "FlushTopics" }

// deletionNotesFound is the event that reads the notes of earlier controllers.
type deletionNotesFound struct{}

func (deletionNotesFound) Kind() events.Kind { return events.AlterPartitionReassignmentKind }
func (deletionNotesFound) Name() string      { return "DeletionNotesFound" }
