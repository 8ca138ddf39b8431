package controller

import (
	"context"
	"slices"
	"sort"

	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/internal/rules/apierror"
	"github.com/zkcontroller/zkcontroller/internal/rules/decide"
	"github.com/zkcontroller/zkcontroller/internal/rules/topicplan"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// plannedTopic is a topic that passed the checks so far.
type plannedTopic struct {
	row    int
	name   string
	node   zkpaths.Topic
	config map[string]string
}

// onCreateTopics validates and writes new topics and elects their leaders
// (spec/admin-api.md §2). Kafka writes the same znodes in the same order, but on a request
// thread, and waits for its own watch.
func (c *Controller) onCreateTopics(ctx context.Context, e events.CreateTopics) error {
	rows := make([]events.NewTopicResult, len(e.Topics))
	planner := c.planner(c.state.LiveBrokers())
	var planned []plannedTopic
	for i, t := range e.Topics {
		rows[i] = events.NewTopicResult{Partitions: -1, ReplicationFactor: -1}
		node, err := c.planTopic(planner, t)
		if err != nil {
			rows[i].RowError = apierror.RowOf(err)
			continue
		}
		planned = append(planned, plannedTopic{row: i, name: t.Name, node: node, config: kafka.UnderstoodTopicConfigs(t.Configs)})
	}
	planned, err := c.checkAbsent(ctx, planned, rows, e.ValidateOnly)
	if err == nil && !e.ValidateOnly {
		planned, err = c.fast.createTopics(ctx, planned, rows)
	}
	for _, p := range planned {
		row := &rows[p.row]
		if err != nil {
			row.RowError = apierror.Row(topLevel(err), "%v", err)
			continue
		}
		row.Partitions, row.ReplicationFactor = int32(len(p.node.Partitions)), 0
		if len(p.node.Partitions) > 0 {
			row.ReplicationFactor = int16(len(p.node.Partitions[0].Replicas))
		}
		row.Configs = p.config
		if !e.ValidateOnly {
			row.ID, row.Pending = p.node.ID, c.leaderless(p.name)
		}
	}
	e.Reply(rows)
	return err
}

// planner returns a planner for one request that places replicas on brokers.
func (c *Controller) planner(brokers []kafka.Broker) *topicplan.Planner {
	p := &topicplan.Planner{Brokers: brokers, Rand: c.opts.Rand, Seek: c.seekTopic, TieredStorage: c.opts.TieredStorage,
		DefaultPartitions: c.opts.DefaultPartitions, DefaultReplication: c.opts.DefaultReplication}
	if !c.state.Registered(c.opts.ID) {
		p.Dedicated = &c.opts.ID
	}
	return p
}

func (c *Controller) seekTopic(name string) string {
	topics := c.state.Topics()
	if i := sort.Search(len(topics), func(i int) bool { return topics[i].Name >= name }); i < len(topics) {
		return topics[i].Name
	}
	return ""
}

// planTopic runs the checks that need no ZooKeeper read and returns the topic's znode.
func (c *Controller) planTopic(planner *topicplan.Planner, t events.NewTopic) (node zkpaths.Topic, err error) {
	if c.state.Queued(t.Name) {
		return node, topicplan.Deleting(t.Name)
	}
	if c.state.Topic(t.Name) != nil {
		return node, topicplan.Exists(t.Name)
	}
	if c.edits.BrokersKeep(t.Name) {
		return node, apierror.New(kafka.TopicAlreadyExists, "%s was removed by hand, and brokers still have the replicas of topic %q: create that znode again to get the topic back with its records; topics delete can remove it then", zkpaths.TopicPath(t.Name), t.Name)
	}
	node.Version = c.policy.TopicVersion()
	node.Partitions, err = planner.Topic(t)
	if err == nil && c.opts.Version.AtLeast(kafka.V2_8IV0) {
		node.ID = c.opts.UUID()
	}
	return node, err
}

// checkAbsent returns the topics that are not marked for deletion. It checks existence only when
// validating; otherwise the write reveals it.
func (c *Controller) checkAbsent(ctx context.Context, planned []plannedTopic, rows []events.NewTopicResult, validate bool) ([]plannedTopic, error) {
	reads := readsOf(zkpaths.Exists, planned, func(p plannedTopic) string { return zkpaths.DeleteTopicPath(p.name) }, false)
	if validate {
		reads = append(reads, readsOf(zkpaths.Exists, planned, func(p plannedTopic) string { return zkpaths.TopicPath(p.name) }, false)...)
	}
	nodes, err := c.read(ctx, reads)
	if err != nil {
		return planned, err
	}
	var out []plannedTopic
	for i, p := range planned {
		switch {
		case nodes[i].Code == zkpaths.OK:
			rows[p.row].RowError = apierror.RowOf(topicplan.Deleting(p.name))
		case validate && nodes[len(planned)+i].Code == zkpaths.OK:
			rows[p.row].RowError = apierror.RowOf(topicplan.Exists(p.name))
		default:
			out = append(out, p)
		}
	}
	return out, nil
}

// writeNewTopics writes topics in Kafka's steps, and returns those it created.
func (c *Controller) writeNewTopics(ctx context.Context, planned []plannedTopic, rows []events.NewTopicResult) ([]plannedTopic, error) {
	var done []plannedTopic
	for _, p := range planned {
		refused, err := c.writeNewTopic(ctx, p)
		if err != nil {
			return planned, err
		}
		if rows[p.row].RowError = apierror.RowOf(refused); refused == nil {
			done = append(done, p)
		}
	}
	return done, nil
}

// writeNewTopic writes the configuration and then the assignment (spec/admin-api.md §2). The topic must never
// exist with a configuration left by an earlier one, and one that exists already must keep its own.
func (c *Controller) writeNewTopic(ctx context.Context, p plannedTopic) (refused, err error) {
	found, err := c.read(ctx, []zkpaths.Read{{Op: zkpaths.Exists, Path: zkpaths.TopicConfigPath(p.name)}, {Op: zkpaths.Exists, Path: zkpaths.TopicPath(p.name)}})
	if err != nil {
		return nil, err
	}
	if found[1].Code == zkpaths.OK {
		return topicplan.Exists(p.name), nil
	}
	for i, w := range zkpaths.CreateTopic(p.name, p.node, p.config, found[0].Code == zkpaths.OK) {
		out, err := c.write(ctx, []zkpaths.Write{w})
		switch {
		case err != nil:
			return nil, err
		case out[0].Code == zkpaths.NodeExists && i == 0: // a competing client has just written it
		case out[0].Code == zkpaths.NodeExists:
			return topicplan.Exists(p.name), nil
		case !out[0].OK():
			return apierror.New(kafka.UnknownServerError, "%v", out[0].Error(w.Path)), nil
		}
	}
	return nil, nil
}

// leadNewTopics sets the topics' watches and elects their first leaders.
func (c *Controller) leadNewTopics(ctx context.Context, planned []plannedTopic) error {
	names := make([]string, len(planned))
	for i, p := range planned {
		names[i] = p.name
	}
	topics, err := c.loadTopics(ctx, names, asNew)
	if err != nil {
		return err
	}
	return c.startNewTopics(ctx, topics)
}

// leaderless reports whether a topic is unknown or has a partition without a leader.
func (c *Controller) leaderless(topic string) bool {
	t := c.state.Topic(topic)
	return t == nil || slices.ContainsFunc(t.Partitions(), func(p *statemachine.Partition) bool { return !p.HasLeadership || p.Leader < 0 })
}

// onCreatePartitions adds partitions to topics (spec/admin-api.md §4).
func (c *Controller) onCreatePartitions(ctx context.Context, e events.CreatePartitions) error {
	rows := make([]events.MorePartitionsResult, len(e.Topics))
	extra := map[*statemachine.Topic][]zkpaths.PartitionAssignment{}
	row := map[*statemachine.Topic]int{}
	var topics []*statemachine.Topic
	planner := c.planner(c.state.Brokers())
	for i, req := range e.Topics {
		t := c.state.Topic(req.Topic)
		more, err := c.planPartitions(planner, t, req)
		if rows[i].RowError = apierror.RowOf(err); err != nil || e.ValidateOnly {
			continue
		}
		extra[t], row[t] = more, i
		topics = append(topics, t)
	}
	err := c.addPartitions(ctx, topics, extra, func(t *statemachine.Topic, why error) {
		rows[row[t]].RowError = apierror.Row(kafka.UnknownServerError, "%v", why)
	})
	for _, t := range topics {
		r := &rows[row[t]]
		if err != nil {
			r.RowError = apierror.Row(topLevel(err), "%v", err)
		} else if r.Error == kafka.NoError {
			r.Pending = c.leaderless(t.Name)
		}
	}
	e.Reply(rows)
	return err
}

// planPartitions returns the partitions to add to t, which is nil for an unknown topic.
func (c *Controller) planPartitions(planner *topicplan.Planner, t *statemachine.Topic, req events.MorePartitions) ([]zkpaths.PartitionAssignment, error) {
	switch {
	case c.state.Queued(req.Topic):
		return nil, apierror.New(kafka.InvalidTopicException, "The topic is queued for deletion.")
	case t == nil:
		return nil, apierror.New(kafka.UnknownTopicOrPartition, "The topic '%s' does not exist.", req.Topic)
	case t.Damaged:
		return nil, decide.ErrTopicUnreadable
	}
	var existing []zkpaths.PartitionAssignment
	for _, p := range t.Partitions() {
		existing = append(existing, zkpaths.PartitionAssignment{Partition: p.Partition, ReplicaAssignment: p.Assignment})
	}
	return planner.MorePartitions(req, existing)
}

// addPartitions writes topics with their new partitions and elects leaders for those.
func (c *Controller) addPartitions(ctx context.Context, topics []*statemachine.Topic, more map[*statemachine.Topic][]zkpaths.PartitionAssignment, failed func(*statemachine.Topic, error)) error {
	var ps []*statemachine.Partition
	for _, t := range topics {
		w := zkpaths.Write{Op: zkpaths.Set, Path: zkpaths.TopicPath(t.Name), Data: c.topicNode(t, asKnown, more[t]...), Version: t.ZKVersion}
		out, err := c.write(ctx, []zkpaths.Write{w})
		if err != nil {
			return err
		}
		if !out[0].OK() {
			failed(t, out[0].Error(w.Path))
			continue
		}
		t.ZKVersion = out[0].Version
		for _, p := range more[t] {
			ps = append(ps, c.state.SetAssignment(t, p.Partition, p.ReplicaAssignment))
		}
	}
	return c.onNewPartitionCreation(ctx, ps)
}

// onDeleteTopics marks topics for deletion and starts deleting them (spec/admin-api.md §3).
func (c *Controller) onDeleteTopics(ctx context.Context, e events.DeleteTopics) error {
	rows := make([]events.DeletedTopic, len(e.Topics))
	var names []string
	var writes []zkpaths.Write
	named := map[*statemachine.Topic]bool{}
	for i, ref := range e.Topics {
		rows[i] = events.DeletedTopic{Name: ref.Name, ID: ref.ID}
		t, code := c.refTopic(ref)
		switch {
		case !c.opts.DeleteTopics:
			rows[i].RowError = apierror.Row(kafka.TopicDeletionDisabled, "deletion of topics is switched off (delete.topic.enable)")
		case t == nil:
			rows[i].RowError = apierror.Row(code, "there is no such topic")
		default:
			rows[i].Name, rows[i].ID = t.Name, t.ID
			if !named[t] {
				named[t] = true
				names = append(names, t.Name)
				writes = append(writes, zkpaths.Write{Op: zkpaths.Create, Path: zkpaths.DeleteTopicPath(t.Name)})
			}
		}
	}
	out, err := c.write(ctx, writes)
	failed := map[string]error{}
	if err == nil {
		for i, o := range out {
			if !o.OK() && o.Code != zkpaths.NodeExists {
				failed[names[i]] = o.Error(writes[i].Path)
			}
		}
		err = c.queueDeletions(ctx, slices.DeleteFunc(slices.Clone(names), func(n string) bool { return failed[n] != nil || c.state.Topic(n) == nil }))
	}
	for i := range rows {
		switch {
		case rows[i].Error != kafka.NoError:
		case err != nil:
			rows[i].RowError = apierror.Row(topLevel(err), "%v", err)
		case failed[rows[i].Name] != nil:
			rows[i].RowError = apierror.Row(kafka.UnknownServerError, "%v", failed[rows[i].Name])
		default:
			rows[i].Pending = c.state.Topic(rows[i].Name) != nil && !c.state.DeletionStarted(rows[i].Name)
		}
	}
	e.Reply(rows)
	return err
}

// refTopic returns a topic by name or id, and the code to answer if it is nil.
func (c *Controller) refTopic(ref events.TopicRef) (*statemachine.Topic, kafka.ErrorCode) {
	if ref.Name != "" {
		return c.state.Topic(ref.Name), kafka.UnknownTopicOrPartition
	}
	return c.state.TopicByID(ref.ID), kafka.UnknownTopicID
}
