package reassign

import (
	"time"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/edits"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/explain"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/lostdisks"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/outbox"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/pending"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/settings"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/timers"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/topicnodes"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/witness"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/zkclient"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Manager has the methods of Kafka's controller that reassign partitions.
type Manager struct {
	Deps

	plan      *edits.Plan
	planCzxid int64 // of /admin/reassign_partitions when it was last carried out
	manyMoves bool  // more than fewMoves have started together, and moves have been in progress ever since
	// setAside has the stored reassignments that could not continue. They are listed, so that they can be canceled.
	setAside map[kafka.TopicPartition]bool

	pause       time.Time     // earliest flush after a failure
	flushQueued bool          // a flushTopics is in the queue
	flushNow    bool          // it is being handled
	noNotes     *zkpaths.Node // the failover's read, if it showed that there are none
}

// Deps is all that the Manager can reach.
type Deps struct {
	Settings              *settings.Settings
	State                 *statemachine.Context
	Queue                 interface{ Put(events.Event) }
	Timers                *timers.Scheduler
	ZKClient              *zkclient.Client
	Outbox                *outbox.Outbox
	PartitionStateMachine *statemachine.PartitionStateMachine
	ReplicaStateMachine   *statemachine.ReplicaStateMachine
	TopicNodes            *topicnodes.Store
	Ledger                *pending.Ledger
	Owed                  *pending.Owed
	Demotions             *pending.Demotions
	Outage                *witness.Outage
	LostDisks             *lostdisks.Inquiry
	Damage                *problem.Damage

	explain.Reporters
}

// New returns the Manager of a term.
func New(d Deps) *Manager {
	return &Manager{Deps: d, plan: edits.NewPlan(d.State, d.Problems), setAside: map[kafka.TopicPartition]bool{}}
}
