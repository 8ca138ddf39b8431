package statemachine

import (
	"context"
	"fmt"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Config is all that the two state machines can reach. State and the three interfaces are required. The machines
// share one Config, whose settings may change between calls.
type Config struct {
	State     *Context
	ZooKeeper ZooKeeper
	Outbox    Outbox
	Log       Log

	Version    kafka.ProtocolVersion // inter.broker.protocol.version
	KafkaOrder bool                  // take Kafka's steps one by one, without the shortcuts that save round trips
}

// MaxRetries limits how often a conditional write is retried after a version conflict.
const MaxRetries = 100

// ErrTooManyConflicts means that MaxRetries was reached.
var ErrTooManyConflicts = fmt.Errorf("other writers won %d times in a row", MaxRetries)

// States has what was read from the state znodes of some partitions.
type States = map[*Partition]ZKState

// ZooKeeper reads and writes znodes for the state machines (Kafka: KafkaZkClient). An error ends the state change. If
// only one znode cannot be read or written, its ZKState or Outcome says so.
type ZooKeeper interface {
	// ReadStates reads the state znodes of ps, which may be empty.
	ReadStates(ctx context.Context, ps []*Partition) (States, error)
	// ReadStatesInto is ReadStates, but adds the states to zk.
	ReadStatesInto(ctx context.Context, zk States, ps []*Partition) error
	// ReadStatesExcept is ReadStates, but may take the states in written from there. It may overwrite ps.
	ReadStatesExcept(ctx context.Context, ps []*Partition, written []PartitionChange) (States, error)
	// UncleanConfigs reads unclean.leader.election.enable for the topics whose election depends on it, and returns a
	// lookup. A nil lookup means that no topic allows unclean elections.
	UncleanConfigs(ctx context.Context, ps []*Partition, zk States, s Strategy) (func(topic string) (bool, error), error)
	// Electable returns ps without the new partitions whose state znode exists but is unreadable.
	Electable(ctx context.Context, ps []*Partition) ([]*Partition, error)
	// Write performs writes in order, and returns an outcome for each. They must fail once another controller is elected.
	Write(ctx context.Context, writes []zkpaths.Write) ([]zkpaths.Outcome, error)
}

// Outbox collects the requests to brokers (Kafka: ControllerBrokerRequestBatch).
type Outbox interface {
	// AddChanges adds a LeaderAndIsr for each change that has a Leadership.
	AddChanges(done []PartitionChange)
	// AddLeaderAndISR adds a LeaderAndIsr for one partition. It must not keep the slice.
	AddLeaderAndISR(p *Partition, l kafka.Leadership, to []kafka.BrokerID, isNew bool)
	// AddStopReplica adds a StopReplica for one replica.
	AddStopReplica(to kafka.BrokerID, p *Partition, deletes bool)
	// AddMetadata adds an UpdateMetadata for ps.
	AddMetadata(to []kafka.BrokerID, ps []*Partition)
	// AddBrokerList adds an UpdateMetadata, even without partitions.
	AddBrokerList(to []kafka.BrokerID)
	// ExpectDemotion notes that the next LeaderAndIsr to a broker may end a leadership.
	ExpectDemotion(id kafka.BrokerID)
	// ExpectOldLeaders is ExpectDemotion for the leaders that elections replace. State still has those leaders.
	ExpectOldLeaders(elections []PartitionChange)
	// SendUnlessMerging ends a state change. It sends the requests, or keeps them to be merged with later ones.
	SendUnlessMerging()
}

// Log is notified of every transition and write (Kafka: StateChangeLogger). It changes no decision.
// An argument zk has the states from which the writes were planned.
type Log interface {
	// Partitions reports one round of HandleStateChanges, with its failures.
	Partitions(to PartitionState, s Strategy, zk States, res PartitionResult)
	// Unconfirmed reports a plan whose writes may or may not have been stored.
	Unconfirmed(plan *PartitionPlan, s Strategy, zk States)
	// RaisedEpochs reports one round of UpdateLeaderEpochs.
	RaisedEpochs(zk States, res PartitionResult)
	// FencedFollowers reports one round of FenceFollowers.
	FencedFollowers(zk States, res PartitionResult)
	// Partition reports a change that is about to bypass the table. The cause is Loaded or Forgotten.
	Partition(p *Partition, to PartitionState, cause string)

	// Replica reports a change that is about to happen. The cause is Loaded, Forgotten or empty.
	Replica(r Replica, to ReplicaState, cause string)
	// Unassigned reports a replica that goes online although its partition's assignment lacks it.
	Unassigned(r Replica)
	// LeftISR reports a write for a replica that went offline.
	LeftISR(p *Partition, before, after kafka.Leadership)
	// LeftISRForDeletion reports the single write by which OfflineForDeletion takes several replicas offline.
	LeftISRForDeletion(p *Partition, before, after kafka.Leadership)
	// Removals reports one round of removals from ISRs, with its failures.
	Removals(to ReplicaState, done []ISRChange, failures []Failure)

	// Failures reports the failed transitions that no round includes.
	Failures(failures []Failure)
}
