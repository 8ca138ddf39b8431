package zkmeta

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/rules/registration"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

var (
	listed  = []string{zkpaths.BrokerIDs, zkpaths.BrokerTopics, zkpaths.DeleteTopics, zkpaths.ConfigTopics, zkpaths.ConfigBrokers}
	counted = []string{zkpaths.ConfigChanges, zkpaths.ISRNotifications, zkpaths.LogDirNotifications, zkpaths.ConfigUsers}
)

// Read decodes the cluster in src. If src fails, Read returns the error together
// with what it has read until then; the rest is Unread. The result has no secrets.
func Read(ctx context.Context, src Source) (*Cluster, error) {
	return newReader(ctx, src).readAll()
}

func (r reader) readAll() (*Cluster, error) {
	return r.run(r.readRoots, func() { r.readBrokers(); r.readBrokerConfigs(); r.readListedTopics() }, func() { r.readStates(); r.findStrays() }, r.recount)
}

// Selection is the part of a cluster that ReadTopics reads.
type Selection struct {
	Names  []string // those that do not exist are left out
	All    bool     // every topic instead of Names
	States bool     // also the states of the partitions
}

// ReadTopics is like Read, but reads only topics, with their configurations and
// deletion markers. It does not look for Strays.
func ReadTopics(ctx context.Context, src Source, s Selection) (*Cluster, error) {
	r := newReader(ctx, src)
	levels := []func(){func() { r.readNamedTopics(s.Names) }}
	if s.All {
		levels = []func(){func() { r.list(zkpaths.BrokerTopics, zkpaths.DeleteTopics) }, r.readListedTopics}
	}
	if s.States {
		levels = append(levels, r.readStates)
	}
	return r.run(levels...)
}

// ReadWithoutTopics is like Read, but reads only the brokers, their configurations, and single znodes such as /controller.
func ReadWithoutTopics(ctx context.Context, src Source) (*Cluster, error) {
	r := newReader(ctx, src)
	return r.run(func() { r.readSingles(); r.list(zkpaths.BrokerIDs, zkpaths.ConfigBrokers) }, func() { r.readBrokers(); r.readBrokerConfigs() })
}

type reader struct {
	*batch
	c *Cluster
	// watched makes it list the directories that it would only count: no other read watches for new children.
	watched    bool
	miscounted *[]*Topic // see recount
}

func newReader(ctx context.Context, src Source) reader {
	c := &Cluster{Children: map[string][]string{}, NumChildren: map[string]int{}, BrokerConfigs: map[string]*Value[map[string]string]{}}
	return reader{batch: newBatch(ctx, src), c: c, miscounted: new([]*Topic)}
}

// inTurn calls each function when the reads queued by the one before are answered.
func (r reader) inTurn(levels ...func()) {
	for _, level := range levels {
		level()
		r.flush()
	}
}

// run reads the levels in turn, and leaves out what vanished meanwhile.
func (r reader) run(levels ...func()) (*Cluster, error) {
	c := r.c
	r.inTurn(levels...)
	c.Brokers = slices.DeleteFunc(c.Brokers, func(b Broker) bool { return b.Status == Missing })
	c.Topics = slices.DeleteFunc(c.Topics, func(t Topic) bool { return t.Status == Missing })
	c.settleProblems()
	return c, r.err
}

// settleProblems sorts the problems. That of a topic's znode takes over its number of children, which recount may have corrected.
func (c *Cluster) settleProblems() {
	slices.SortFunc(c.Problems, func(a, b Problem) int { return cmp.Compare(a.Path, b.Path) })
	for i := range c.Problems {
		p := &c.Problems[i]
		if name, ok := zkpaths.ParseTopicPath(p.Path); ok && p.Code == zkpaths.OK && c.Topic(name) != nil {
			p.Stat.NumChildren = c.Topic(name).Stat.NumChildren
		}
	}
}

// classify records a failed read as a problem.
func (r reader) classify(path string, n zkpaths.Node) Status {
	switch n.Code {
	case zkpaths.OK:
		r.c.Zxid, r.c.Mtime = max(r.c.Zxid, n.Stat.Mzxid), max(r.c.Mtime, n.Stat.Mtime)
		return Present
	case zkpaths.NoNode:
		return Missing
	}
	r.c.Problems = append(r.c.Problems, Problem{Path: path, Code: n.Code, Err: n.Error(path)})
	return Unusable
}

// get queues the read of one node into v. decode may use v.Stat.
func get[T any](r reader, path string, v *Value[T], decode func([]byte) (T, error)) {
	r.add(zkpaths.GetData, path, func(n zkpaths.Node) {
		*v = Value[T]{Stat: n.Stat, Size: int32(len(n.Data)), Status: r.classify(path, n)}
		if v.Status != Present {
			return
		}
		var err error
		if v.Payload, err = decode(n.Data); err != nil {
			v.Status = Unusable
			p := Problem{Path: path, Stat: n.Stat, Err: err}
			if entityConfig.MatchString(path) {
				p.Unquoted = decodeUnquoted(path, n.Data, n.Stat)
			}
			r.c.Problems = append(r.c.Problems, p)
		}
	})
}

func (r reader) getConfig(path string, v *Value[map[string]string]) {
	get(r, path, v, func(data []byte) (map[string]string, error) {
		config, err := zkpaths.DecodeConfig(path, data)
		if clean, leftOut := Redact(path, data); err == nil && leftOut != nil {
			return zkpaths.DecodeConfig(path, clean)
		}
		return config, err
	})
}

func (r reader) readRoots() {
	r.readSingles()
	r.readEpoch()
	r.list(listed...)
	r.count(counted...)
}

func (r reader) readEpoch() {
	get(r, zkpaths.ControllerEpoch, &r.c.ControllerEpoch, zkpaths.DecodeEpoch)
}

// singles are the nodes of readSingles and readEpoch.
var singles = []string{zkpaths.Controller, zkpaths.ControllerEpoch, zkpaths.ClusterID, zkpaths.Feature, zkpaths.Migration,
	zkpaths.PreferredElection, zkpaths.ReassignPartitions}

func (r reader) readSingles() {
	c := r.c
	get(r, zkpaths.Controller, &c.Controller, zkpaths.DecodeController)
	get(r, zkpaths.ClusterID, &c.ClusterID, DecodeClusterID)
	get(r, zkpaths.Feature, &c.Features, zkpaths.DecodeFeatures)
	get(r, zkpaths.Migration, &c.Migration, zkpaths.DecodeMigration)
	get(r, zkpaths.PreferredElection, &c.Elections, zkpaths.DecodePreferredElection)
	get(r, zkpaths.ReassignPartitions, &c.Reassignments, func(data []byte) ([]zkpaths.Reassignment, error) {
		return zkpaths.DecodeReassignments(data, false)
	})
}

func (r reader) count(paths ...string) {
	op := zkpaths.GetData
	if r.watched {
		op = zkpaths.GetChildren
	}
	for _, path := range paths {
		r.add(op, path, func(n zkpaths.Node) {
			delete(r.c.NumChildren, path)
			if r.classify(path, n) == Present {
				r.c.NumChildren[path] = int(n.Stat.NumChildren)
			}
		})
	}
}

func (r reader) list(paths ...string) {
	for _, path := range paths {
		r.add(zkpaths.GetChildren, path, func(n zkpaths.Node) {
			delete(r.c.Children, path)
			if r.classify(path, n) == Present {
				r.c.Children[path] = n.Children
			}
		})
	}
}

func (r reader) readBrokers() {
	c := r.c
	c.Brokers = nil
	for _, name := range c.Children[zkpaths.BrokerIDs] {
		if id, ok := zkpaths.ParseBrokerID(name); ok {
			c.Brokers = append(c.Brokers, Broker{ID: id})
		}
	}
	slices.SortFunc(c.Brokers, func(a, b Broker) int { return cmp.Compare(a.ID, b.ID) })
	for i := range c.Brokers {
		b := &c.Brokers[i]
		get(r, zkpaths.BrokerPath(b.ID), &b.Value, func(data []byte) (zkpaths.Registration, error) {
			if registration.IsControllerRegistration(data) {
				b.Status = Missing // it is no broker
			}
			registration, err := registration.DecodeAnyBroker(b.ID, data)
			registration.Epoch = b.Stat.Czxid
			return registration, err
		})
	}
}

func (r reader) readBrokerConfigs() {
	c := r.c
	c.BrokerConfigs = map[string]*Value[map[string]string]{}
	for _, name := range c.Children[zkpaths.ConfigBrokers] {
		c.BrokerConfigs[name] = new(Value[map[string]string])
		r.getConfig(zkpaths.ConfigBrokers+"/"+name, c.BrokerConfigs[name])
	}
}

func (r reader) readListedTopics() { r.readTopics(r.c.Children[zkpaths.BrokerTopics]) }

func (r reader) readNamedTopics(names []string) {
	r.readTopics(slicesx.SortedSet(names))
	for i := range r.c.Topics {
		t := &r.c.Topics[i]
		r.add(zkpaths.Exists, zkpaths.DeleteTopicPath(t.Name), func(n zkpaths.Node) { t.Deleting = n.Code == zkpaths.OK })
	}
}

func (r reader) readTopics(names []string) {
	r.c.Topics = make([]Topic, len(names))
	for i, name := range names {
		r.readTopic(&r.c.Topics[i], name)
	}
}

// readTopic replaces t with a topic whose states are Unread.
func (r reader) readTopic(t *Topic, name string) {
	*t = Topic{Name: name, Deleting: r.c.marked(name)}
	get(r, zkpaths.TopicPath(name), &t.Value, func(data []byte) (zkpaths.Topic, error) {
		topic, err := zkpaths.DecodeTopic(name, data)
		t.Partitions = make([]Partition, len(topic.Partitions))
		for j := range t.Partitions {
			t.Partitions[j].PartitionAssignment = &topic.Partitions[j]
		}
		return topic, err
	})
	r.getConfig(zkpaths.TopicConfigPath(name), &t.Config)
}

// marked reports whether a topic is marked for deletion.
func (c *Cluster) marked(topic string) bool {
	_, ok := slices.BinarySearch(c.Children[zkpaths.DeleteTopics], topic)
	return ok
}

func (r reader) readStates() {
	for i := range r.c.Topics {
		t := &r.c.Topics[i]
		for j := range t.Partitions {
			r.readState(t.Name, &t.Partitions[j])
		}
	}
}

func (r reader) readState(topic string, p *Partition) {
	tp := kafka.TopicPartition{Topic: topic, Partition: p.Partition}
	get(r, zkpaths.PartitionStatePath(tp), &p.State, func(data []byte) (kafka.Leadership, error) {
		return zkpaths.DecodePartitionState(tp, data, p.State.Stat.Version)
	})
}

// fewTopics is the number up to which counting first costs more requests than it saves.
const fewTopics = 20

// findStrays lists the partitions of a topic only if their number is not that of
// its states, whose reads must have been queued before.
func (r reader) findStrays() {
	var suspects []*Topic
	for i := range r.c.Topics {
		t := &r.c.Topics[i]
		if r.watched || len(r.c.Topics) <= fewTopics {
			r.listStrays(t)
			continue
		}
		path := zkpaths.PartitionsPath(t.Name)
		r.add(zkpaths.GetData, path, func(n zkpaths.Node) {
			unexplained := n.Stat.NumChildren
			for j := range t.Partitions {
				if t.Partitions[j].State.Status != Missing {
					unexplained--
				}
			}
			if r.classify(path, n) == Present && unexplained != 0 {
				suspects = append(suspects, t)
			}
		})
	}
	r.flush()
	for _, t := range suspects {
		r.listStrays(t)
	}
}

func (r reader) listStrays(t *Topic) {
	path := zkpaths.PartitionsPath(t.Name)
	r.add(zkpaths.GetChildren, path, func(n zkpaths.Node) {
		if exists := r.classify(path, n) != Missing; r.watched && t.Stat.Czxid != 0 && exists != (t.Stat.NumChildren > 0) {
			*r.miscounted = append(*r.miscounted, t)
		}
		for _, name := range n.Children {
			if number, err := strconv.ParseInt(name, 10, 32); err != nil || strconv.FormatInt(number, 10) != name || t.partition(int32(number)) == nil {
				t.Strays = append(t.Strays, name)
			}
		}
	})
}

// recount corrects the number of children of the topics whose directory of partitions
// came or went between the read of the topic and its listing. No watch tells of that.
func (r reader) recount() {
	for _, t := range *r.miscounted {
		r.add(zkpaths.Exists, zkpaths.TopicPath(t.Name), func(n zkpaths.Node) { t.Stat.NumChildren = n.Stat.NumChildren })
	}
}
