package clusteradmin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/internal/admin/adminzk"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/rules/placement"
	"github.com/zkcontroller/zkcontroller/internal/rules/topicplan"
	"github.com/zkcontroller/zkcontroller/internal/security/clientconfig"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// ByZnode is the Admin that reads and writes znodes (spec/admin-api.md §2 to §4).
type ByZnode struct {
	Store        adminzk.Store
	FromSnapshot bool // Store is a saved tree
	Version      kafka.ProtocolVersion

	// What the user has said about the brokers' files. CreateTopic adds the brokers' answer to Defaults, which may be nil.
	Defaults *TopicDefaults
	MinISR   int // 0 is unknown

	// Login and Timeout are for what only the brokers can tell or do.
	Login   clientconfig.Config
	Timeout time.Duration
	// ClientOptions, if set, replaces Login in the check that brokers are alive, as for a network in memory.
	ClientOptions func() []kgo.Opt

	// These are shared by the batches of one command. They may be nil.
	Creator *adminzk.Creator
	Silence *Silence

	dryRun bool
}

func (a ByZnode) CheckWritable(ctx context.Context) error {
	return adminzk.Guard{Store: a.Store}.Check(ctx)
}

func (a ByZnode) DryRun() Admin {
	a.Store, a.dryRun = adminzk.DryRun{Store: a.Store}, true
	return a
}

func (a ByZnode) Brokers(ctx context.Context) ([]placement.BrokerRack, error) {
	brokers, _, err := adminzk.Brokers(ctx, a.Store)
	return topicplan.Racks(brokers), err
}

func (a ByZnode) ListTopics(ctx context.Context) ([]Topic, error) {
	names, err := adminzk.Children(ctx, a.Store, zkpaths.BrokerTopics)
	if err != nil {
		return nil, err
	}
	if len(names) == 0 {
		return nil, requireCluster(ctx, a.Store)
	}
	marks, err := adminzk.Children(ctx, a.Store, zkpaths.DeleteTopics)
	if err != nil {
		return nil, err
	}
	slices.Sort(marks)
	var topics []Topic
	for _, name := range names {
		_, marked := slices.BinarySearch(marks, name)
		topics = append(topics, Topic{Name: name, Deleting: marked})
	}
	return topics, nil
}

var errNoCluster = errors.New("there is no Kafka cluster here, since " + zkpaths.Brokers + ` is missing; the address may lack its chroot, which "doctor" looks for`)

// requireCluster keeps a wrong address from looking like a cluster without topics.
func requireCluster(ctx context.Context, z adminzk.Reader) error {
	_, exists, err := adminzk.Stat(ctx, z, zkpaths.Brokers)
	if err == nil && !exists {
		return errNoCluster
	}
	return err
}

func (a ByZnode) DescribeTopics(ctx context.Context, names []string, all bool) ([]Topic, error) {
	return readTopics(ctx, a.Store, zkmeta.Selection{Names: names, All: all, States: true})
}

// AddDetails adds only the surroundings: DescribeTopics reads the rest with the topics.
func (a ByZnode) AddDetails(ctx context.Context, topics []Topic) error {
	c, err := zkmeta.ReadWithoutTopics(ctx, a.Store)
	if err != nil {
		return fmt.Errorf("read the brokers: %w", err)
	}
	addSurroundings(topics, c)
	return nil
}

// createOnly creates a znode and reports whether it already existed.
func createOnly(ctx context.Context, z adminzk.Store, path string, data []byte) (existed bool, err error) {
	out, err := z.Write(ctx, zkpaths.Unfenced, []zkpaths.Write{{Op: zkpaths.Create, Path: path, Data: data}})
	if err != nil {
		return false, fmt.Errorf("create %s: %w", path, err)
	}
	return createOutcome(path, out[0])
}

// createOutcome interprets the outcome of a create for which an existing znode is no error.
func createOutcome(path string, out zkpaths.Outcome) (existed bool, err error) {
	switch out.Code {
	case zkpaths.NodeExists:
		return true, nil
	case zkpaths.NoNode:
		return false, fmt.Errorf("create %s: its parent is missing; no broker or controller has prepared this ZooKeeper yet, start one", path)
	}
	if err := out.Error(path); err != nil {
		return false, fmt.Errorf("create: %w", err)
	}
	return false, nil
}

// readTopics returns the selected topics, named ones in the given order. Missing topics
// are omitted, and unreadable ones have Error set.
func readTopics(ctx context.Context, src zkmeta.Source, s zkmeta.Selection) ([]Topic, error) {
	c, err := zkmeta.ReadTopics(ctx, src, s)
	if err != nil {
		return nil, fmt.Errorf("read the topics: %w", err)
	}
	if p := c.Problem(zkpaths.BrokerTopics); p != nil {
		return nil, p.Err
	}
	if s.All {
		s.Names = c.Children[zkpaths.BrokerTopics]
	}
	topics := topicViews(c, s.Names)
	if len(topics) == 0 {
		return nil, requireCluster(ctx, src)
	}
	return topics, nil
}

func topicViews(c *zkmeta.Cluster, names []string) (views []Topic) {
	for _, name := range names {
		if t := c.Topic(name); t != nil {
			views = append(views, topicViewOf(c, t))
		}
	}
	return views
}

func topicViewOf(c *zkmeta.Cluster, t *zkmeta.Topic) Topic {
	v := Topic{Name: t.Name, Deleting: t.Deleting, Partitions: make([]Partition, len(t.Partitions)), payload: t.Payload, version: t.Stat.Version}
	if p := c.Problem(zkpaths.TopicPath(t.Name)); p != nil {
		v.Error = p.Err.Error()
		return v
	}
	v.Config = t.Config.Payload
	// A configuration that an ACL hides does not make the topic unusable.
	if p := c.Problem(zkpaths.TopicConfigPath(t.Name)); p != nil && p.Code == zkpaths.OK {
		v.Error = p.Err.Error()
	}
	if !t.Payload.ID.IsZero() {
		v.ID = t.Payload.ID.String()
	}
	for i, p := range t.Partitions {
		view := Partition{Partition: p.Partition, Leader: p.Leader(), Replicas: p.Replicas,
			Adding: p.Adding, Removing: p.Removing, ISR: []kafka.BrokerID{}, Epoch: kafka.NoEpoch}
		switch p.State.Status {
		case zkmeta.Present:
			view.Epoch = p.State.Payload.LeaderEpoch
			if isr := p.State.Payload.ISR; isr != nil { // JSON shows an empty ISR as a list too
				view.ISR = isr
			}
		case zkmeta.Missing:
			view.neverLed = true
		case zkmeta.Unusable:
			view.Error = c.Problem(zkpaths.PartitionStatePath(kafka.TopicPartition{Topic: t.Name, Partition: p.Partition})).Err.Error()
		}
		v.Partitions[i] = view
	}
	return v
}
