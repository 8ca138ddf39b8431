package survey

import (
	"cmp"
	"context"
	"slices"
	"strconv"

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
	c := &Cluster{Children: map[string][]string{}, NumChildren: map[string]int{}, BrokerConfigs: map[string]*Value[map[string]string]{}}
	r := reader{newBatch(ctx, src), c}
	for _, level := range []func(){r.readRoots, r.readBrokers, r.readTopics, r.readStates, r.findStrays} {
		level()
		r.flush()
	}
	c.Brokers = slices.DeleteFunc(c.Brokers, func(b Broker) bool { return b.Status == Missing })
	c.Topics = slices.DeleteFunc(c.Topics, func(t Topic) bool { return t.Status == Missing })
	slices.SortFunc(c.Problems, func(a, b Problem) int { return cmp.Compare(a.Path, b.Path) })
	return c, r.err
}

type reader struct {
	*batch
	c *Cluster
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
		v.Stat, v.Size, v.Status = n.Stat, int32(len(n.Data)), r.classify(path, n)
		if v.Status != Present {
			return
		}
		var err error
		if v.Payload, err = decode(n.Data); err != nil {
			v.Status = Unusable
			r.c.Problems = append(r.c.Problems, Problem{Path: path, Stat: n.Stat, Err: err})
		}
	})
}

func (r reader) getConfig(path string, v *Value[map[string]string]) {
	get(r, path, v, func(data []byte) (map[string]string, error) {
		data, _ = Redact(path, data)
		return zkpaths.DecodeConfig(path, data)
	})
}

func (r reader) readRoots() {
	c := r.c
	get(r, zkpaths.Controller, &c.Controller, zkpaths.DecodeController)
	get(r, zkpaths.ControllerEpoch, &c.ControllerEpoch, zkpaths.DecodeEpoch)
	get(r, zkpaths.ClusterID, &c.ClusterID, zkpaths.DecodeClusterID)
	get(r, zkpaths.Feature, &c.Features, zkpaths.DecodeFeatures)
	get(r, zkpaths.Migration, &c.Migration, zkpaths.DecodeMigration)
	get(r, zkpaths.PreferredElection, &c.Elections, zkpaths.DecodePreferredElection)
	get(r, zkpaths.ReassignPartitions, &c.Reassignments, func(data []byte) ([]zkpaths.Reassignment, error) {
		return zkpaths.DecodeReassignments(data, false)
	})
	for _, path := range listed {
		r.add(zkpaths.GetChildren, path, func(n zkpaths.Node) {
			if r.classify(path, n) == Present {
				c.Children[path] = n.Children
			}
		})
	}
	for _, path := range counted {
		r.add(zkpaths.GetData, path, func(n zkpaths.Node) {
			if r.classify(path, n) == Present {
				c.NumChildren[path] = int(n.Stat.NumChildren)
			}
		})
	}
}

func (r reader) readBrokers() {
	c := r.c
	for _, name := range c.Children[zkpaths.BrokerIDs] {
		if id, ok := zkpaths.ParseBrokerID(name); ok {
			c.Brokers = append(c.Brokers, Broker{ID: id})
		}
	}
	slices.SortFunc(c.Brokers, func(a, b Broker) int { return cmp.Compare(a.ID, b.ID) })
	for i := range c.Brokers {
		b := &c.Brokers[i]
		get(r, zkpaths.BrokerPath(b.ID), &b.Value, func(data []byte) (zkpaths.Registration, error) {
			registration, err := zkpaths.DecodeBroker(b.ID, data)
			registration.Epoch = b.Stat.Czxid
			return registration, err
		})
	}
	for _, name := range c.Children[zkpaths.ConfigBrokers] {
		c.BrokerConfigs[name] = new(Value[map[string]string])
		r.getConfig(zkpaths.ConfigBrokers+"/"+name, c.BrokerConfigs[name])
	}
}

func (r reader) readTopics() {
	names := r.c.Children[zkpaths.BrokerTopics]
	r.c.Topics = make([]Topic, len(names))
	for i, name := range names {
		t := &r.c.Topics[i]
		t.Name = name
		_, t.Deleting = slices.BinarySearch(r.c.Children[zkpaths.DeleteTopics], name)
		get(r, zkpaths.TopicPath(name), &t.Value, func(data []byte) (zkpaths.Topic, error) { return zkpaths.DecodeTopic(name, data) })
		r.getConfig(zkpaths.TopicConfigPath(name), &t.Config)
	}
}

func (r reader) readStates() {
	for i := range r.c.Topics {
		t := &r.c.Topics[i]
		t.Partitions = make([]Partition, len(t.Payload.Partitions))
		for j := range t.Partitions {
			p := &t.Partitions[j]
			p.PartitionAssignment = &t.Payload.Partitions[j]
			tp := kafka.TopicPartition{Topic: t.Name, Partition: p.Partition}
			get(r, zkpaths.PartitionStatePath(tp), &p.State, func(data []byte) (kafka.Leadership, error) {
				return zkpaths.DecodePartitionState(tp, data, p.State.Stat.Version)
			})
		}
	}
}

func (r reader) findStrays() {
	for i := range r.c.Topics {
		t := &r.c.Topics[i]
		path := zkpaths.PartitionsPath(t.Name)
		r.add(zkpaths.GetChildren, path, func(n zkpaths.Node) {
			r.classify(path, n)
			for _, name := range n.Children {
				if number, err := strconv.ParseInt(name, 10, 32); err != nil || t.partition(int32(number)) == nil {
					t.Strays = append(t.Strays, name)
				}
			}
		})
	}
}
