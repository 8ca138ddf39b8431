package deletion

import "github.com/zkcontroller/zkcontroller/internal/messages/events"

// The events that this package queues. Event logs store the names of their types, so aliases export them.
type (
	ConfirmTimeout = confirmTimeout
	DeletionRetry  = deletionRetry
	LingerOver     = lingerOver
)

// confirmTimeout is the timer event that ends the wait for confirmations.
type confirmTimeout struct{}

func (confirmTimeout) Kind() events.Kind { return events.TopicDeletionKind }
func (confirmTimeout) Name() string      { return "ConfirmTimeout" }

// deletionRetry is the timer event of deleteLater.
type deletionRetry struct{}

func (deletionRetry) Kind() events.Kind { return events.TopicDeletionKind }
func (deletionRetry) Name() string      { return "DeletionRetry" }

// lingerOver is the timer event for topics that Options.DeletionLinger keeps queued.
type lingerOver struct{}

func (lingerOver) Kind() events.Kind { return events.TopicDeletionKind }
func (lingerOver) Name() string      { return "DeletionLingerOver" }
