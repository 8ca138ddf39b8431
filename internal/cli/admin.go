package cli

import (
	"context"
	"errors"
	"fmt"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/reassign"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// clusterAdmin is a cluster as the tools see it. Every command is written once
// on top of it; byZnode (--zookeeper) and byRequest (--bootstrap-server)
// implement it.
type clusterAdmin interface {
	clusterReader
	topicAdmin
	partitionAdmin

	identity(ctx context.Context) (clusterIdentity, error)
	// checkWritable returns an error if this implementation cannot change the cluster now.
	checkWritable(ctx context.Context) error
	// validating returns an admin that checks changes without making them.
	validating() clusterAdmin
}

type clusterReader interface {
	brokers(ctx context.Context) ([]reassign.BrokerRack, error)
	// list returns all topics by name; only Name and Deleting are sure to be set.
	list(ctx context.Context) ([]topicView, error)
	// describe returns those of the named topics that exist, or all topics. If ACLs hide a
	// named topic, it returns the topics together with an error that satisfies notAuthorized.
	describe(ctx context.Context, names []string, all bool) ([]topicView, error)
	// addDetails adds configurations and moves, where describe left them out.
	addDetails(ctx context.Context, topics []topicView) error
	// minISR returns min.insync.replicas for the topics whose value can be seen.
	minISR(ctx context.Context, topics []topicView) (map[string]int, error)
	ongoing(ctx context.Context) ([]ongoing, error)
	status(ctx context.Context) (*status, error)
	// checkHealth fails if there is no controller, or if broker is not negative and not
	// registered.
	checkHealth(ctx context.Context, broker kafka.BrokerID) error
}

type topicAdmin interface {
	create(ctx context.Context, t newTopic) error
	addPartitions(ctx context.Context, topic string, count int, rows [][]kafka.BrokerID) error
	alterConfig(ctx context.Context, topic string, set map[string]string, drop []string) error
	remove(ctx context.Context, topic string) error
}

type partitionAdmin interface {
	// checkMoves applies the checks that are specific to this implementation.
	checkMoves(ctx context.Context, moves []zkpaths.Reassignment, topics topicIndex, additional bool) error
	startMoves(ctx context.Context, moves []zkpaths.Reassignment) ([]result, error)
	cancelMoves(ctx context.Context, moves []ongoing) ([]result, error)
	elect(ctx context.Context, e election) ([]result, error)

	// configuredBrokers returns the brokers that may have throttles to remove.
	configuredBrokers(ctx context.Context) ([]entity, error)
	// editThrottles applies edit to each entity. One that fails does not stop the
	// others, and the edits that were made are returned along with the error.
	editThrottles(ctx context.Context, entities []entity, edit editFunc) ([]configEdit, error)
}

// newTopic is a topic to create. A count of -1 selects the default.
type newTopic struct {
	name       string
	partitions int
	factor     int
	rows       [][]kafka.BrokerID // one per partition; nil is automatic
	config     map[string]string
	id         kafka.TopicID // only by znode; zero is a random one
}

var (
	errTopicExists   = errors.New("the topic exists already")
	errTopicDeleting = fmt.Errorf("%w and is marked for deletion; wait until it is gone", errTopicExists)
	errTopicMissing  = errors.New("there is no such topic")
	errNoController  = errors.New("there is no controller")
)
