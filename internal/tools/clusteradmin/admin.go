package clusteradmin

import (
	"context"
	"errors"
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/rules/placement"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// Admin is a cluster as the tools see it. ByZnode and ByRequest implement it.
type Admin interface {
	Reader
	topicAdmin
	partitionAdmin

	Identity(ctx context.Context) (Identity, error)
	// CheckWritable returns an error if this implementation cannot change the cluster now.
	CheckWritable(ctx context.Context) error
	// DryRun returns an admin that checks changes without making them.
	DryRun() Admin

	// syncState checks once what w is waiting for.
	syncState(ctx context.Context, w Wait) (SyncState, error)
}

// Reader is the part of Admin that changes nothing.
type Reader interface {
	// Brokers returns the live brokers by id. By znode it leaves out unreadable registrations, which
	// Status reports. By request it includes a dedicated controller, since metadata lists that as a broker.
	Brokers(ctx context.Context) ([]placement.BrokerRack, error)
	// ListTopics returns all topics by name; only Name and Deleting are sure to be set.
	ListTopics(ctx context.Context) ([]Topic, error)
	// DescribeTopics returns those of the named topics that exist, or all topics. If ACLs hide a
	// named topic, it returns the topics together with an error that satisfies NotAuthorized.
	DescribeTopics(ctx context.Context, names []string, all bool) ([]Topic, error)
	// AddDetails adds what DescribeTopics left out: configurations, moves, and what Topic.Health needs.
	AddDetails(ctx context.Context, topics []Topic) error
	// AddMinISR adds what Topic.Health needs, with the min.insync.replicas of each leader whose value can be seen.
	AddMinISR(ctx context.Context, topics []Topic) error
	ListMoves(ctx context.Context) ([]Move, error)
	Status(ctx context.Context) (*Status, error)
	// CheckHealth fails if there is no controller, or if broker is not negative and not
	// registered.
	CheckHealth(ctx context.Context, broker kafka.BrokerID) error
}

// topicAdmin changes a batch of distinct topics in the same way.
type topicAdmin interface {
	// CreateTopics ignores the name in like.
	CreateTopics(ctx context.Context, names []string, like NewTopic) TopicErrors
	GrowTopics(ctx context.Context, names []string, count int, rows [][]kafka.BrokerID) TopicErrors
	ConfigureTopics(ctx context.Context, names []string, set map[string]string, drop []string) TopicErrors
	DeleteTopics(ctx context.Context, names []string) TopicErrors

	// brokerSettings returns at least these keys of each broker that tells them.
	brokerSettings(ctx context.Context, keys ...string) []brokerSettings
}

type partitionAdmin interface {
	// CheckMoves applies the checks that are specific to this implementation.
	CheckMoves(ctx context.Context, moves []zkpaths.Reassignment, topics TopicIndex, additional bool) error
	StartMoves(ctx context.Context, moves []zkpaths.Reassignment) ([]Result, error)
	CancelMoves(ctx context.Context, moves []Move) ([]Result, error)
	Elect(ctx context.Context, e Election) ([]Result, error)

	// movesAmong is like ListMoves, but may leave out the moves of other partitions than these.
	movesAmong(ctx context.Context, partitions []kafka.TopicPartition) ([]Move, error)
	// pings returns the ways to ask the registered brokers whether they are alive.
	pings(ctx context.Context) ([]ping, error)
	// configuredBrokers returns the brokers that may have throttles to remove.
	configuredBrokers(ctx context.Context) ([]entity, error)
	// editThrottles applies edit to each entity. One that is refused does not stop the
	// others, and the edits that were made are returned along with the error.
	editThrottles(ctx context.Context, entities []entity, edit editFunc) ([]configEdit, error)
}

// NewTopic is a topic to create. A count of -1 selects the default.
type NewTopic struct {
	Name              string
	Partitions        int
	ReplicationFactor int
	Assignment        [][]kafka.BrokerID // one per partition; nil is automatic
	Config            map[string]string
	ID                kafka.TopicID // only by znode; zero is a random one
}

var (
	ErrTopicExists   = errors.New("the topic exists already")
	errTopicDeleting = fmt.Errorf("%w and is marked for deletion; wait until it is gone", ErrTopicExists)
	ErrTopicMissing  = errors.New("there is no such topic")
	errNoController  = errors.New("there is no controller")
)
