package sim

import (
	"fmt"

	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// What users and operators do in a simulation, by znode and by request.

func (c *chaos) byRequest() bool { return c.rng.Intn(2) == 0 }

// ask sends a request to the controller, if there is one.
func (c *chaos) ask(ev events.Event) {
	if a := c.w.Active(); a != nil {
		c.tell("  by request to %d", a.ID)
		a.Put(ev)
	}
}

// put creates a znode or replaces its data.
func (c *chaos) put(path string, data []byte) {
	op := zkserver.Op{Path: path, Data: data}
	if c.w.exists(path) {
		op.Kind = zkserver.OpSet
	}
	c.write(op)
}

func (c *chaos) depose() {
	c.tell("delete /controller")
	c.write(zkserver.Op{Kind: zkserver.OpDelete, Path: zkpaths.Controller})
}

// writeEpoch fences the controller: it writes the same epoch again, or a higher one.
func (c *chaos) writeEpoch() {
	if epoch, err := zkpaths.DecodeEpoch(c.w.data(zkpaths.ControllerEpoch)); err == nil {
		epoch += int32(c.rng.Intn(3))
		c.tell("set /controller_epoch to %d", epoch)
		c.put(zkpaths.ControllerEpoch, zkpaths.EncodeEpoch(epoch))
	}
}

func (c *chaos) createTopic() {
	c.topics++
	name, first, second := fmt.Sprint("t", c.topics), c.replicas(), c.replicas()
	c.tell("topic %s %v %v", name, first, second)
	if !c.byRequest() {
		c.writeTopic(name, first, second)
		return
	}
	t := events.NewTopic{Name: name, Partitions: -1, ReplicationFactor: -1, Assignment: map[int32][]kafka.BrokerID{0: first, 1: second},
		Configs: map[string]string{uncleanKey: fmt.Sprint(c.rng.Intn(2) == 0)}}
	c.ask(events.CreateTopics{Topics: []events.NewTopic{t}, Reply: func([]events.NewTopicResult) {}})
}

func (c *chaos) writeTopic(name string, partitions ...[]kafka.BrokerID) {
	t := zkpaths.Topic{Version: 2}
	for n, ids := range partitions {
		t.Partitions = append(t.Partitions, zkpaths.PartitionAssignment{Partition: int32(n), ReplicaAssignment: kafka.ReplicaAssignment{Replicas: ids}})
	}
	c.put(zkpaths.TopicPath(name), zkpaths.EncodeTopic(t))
}

func (c *chaos) addPartition(tp kafka.TopicPartition) {
	t, err := zkpaths.DecodeTopic(tp.Topic, c.w.data(zkpaths.TopicPath(tp.Topic)))
	c.must(err)
	n, replicas := int32(len(t.Partitions)), c.replicas()
	c.tell("add %s-%d %v", tp.Topic, n, replicas)
	if c.byRequest() {
		c.ask(events.CreatePartitions{Topics: []events.MorePartitions{{Topic: tp.Topic, Count: n + 1}}, Reply: func([]events.MorePartitionsResult) {}})
		return
	}
	t.Partitions = append(t.Partitions, zkpaths.PartitionAssignment{Partition: n, ReplicaAssignment: kafka.ReplicaAssignment{Replicas: replicas}})
	c.put(zkpaths.TopicPath(tp.Topic), zkpaths.EncodeTopic(t))
}

func (c *chaos) deleteTopic(tp kafka.TopicPartition) {
	c.tell("delete topic %s", tp.Topic)
	if c.byRequest() {
		c.ask(events.DeleteTopics{Topics: []events.TopicRef{{Name: tp.Topic}}, Reply: func([]events.DeletedTopic) {}})
		return
	}
	c.put(zkpaths.DeleteTopicPath(tp.Topic), nil)
}

func (c *chaos) reassignByZnode(tp kafka.TopicPartition) { c.writeMove(tp, c.replicas()...) }

func (c *chaos) writeMove(tp kafka.TopicPartition, target ...kafka.BrokerID) {
	c.tell("reassign by znode %s %v", tp, target)
	c.rewritten = c.w.exists(zkpaths.ReassignPartitions)
	c.put(zkpaths.ReassignPartitions, zkpaths.EncodeReassignments([]zkpaths.Reassignment{{Partition: tp, Replicas: target}}))
}

// reassignByRequest prefers a partition that moves already.
func (c *chaos) reassignByRequest(tp kafka.TopicPartition) {
	row := events.ReassignmentRow{Partition: tp, Target: c.replicas()}
	if a := c.w.Active(); a != nil {
		if moving := a.ctrl.State().MovingPartitions(); len(moving) > 0 && c.rng.Intn(3) > 0 {
			row.Partition, row.Cancel = moving[c.rng.Intn(len(moving))], c.rng.Intn(3) == 0
		}
	}
	c.tell("reassign %s %v cancel=%v", row.Partition, row.Target, row.Cancel)
	c.ask(events.AlterReassignments{Partitions: []events.ReassignmentRow{row}, Reply: func(kafka.ErrorCode, []events.RowError) {}})
}

func (c *chaos) elect(tp kafka.TopicPartition) {
	tps := []kafka.TopicPartition{tp}
	if !c.byRequest() {
		c.tell("preferred %s", tp)
		c.write(zkserver.Op{Path: zkpaths.PreferredElection, Data: zkpaths.EncodePreferredElection(tps)})
		return
	}
	e := events.ElectLeaders{Partitions: tps, All: c.rng.Intn(2) == 0, Unclean: c.rng.Intn(2) == 0, Reply: func(kafka.ErrorCode, []events.ElectionResult) {}}
	c.tell("elect %s all=%v unclean=%v", tp, e.All, e.Unclean)
	c.ask(e)
}

// configure allows, forbids or unsets unclean elections, for a topic or for all.
func (c *chaos) configure(tp kafka.TopicPartition) {
	entity := "topics/" + tp.Topic
	if c.rng.Intn(4) == 0 {
		entity = allBrokers
	}
	c.setUnclean(entity, []string{"true", "false", ""}[c.rng.Intn(3)])
}

func (c *chaos) setUnclean(entity, value string) {
	c.tell("unclean elections of %s: %q", entity, value)
	config := map[string]string{}
	if value != "" {
		config[uncleanKey] = value
	}
	c.put(zkpaths.EntityConfigPath(entity), zkpaths.EncodeConfig(config))
	c.write(zkserver.Op{Path: zkpaths.ConfigChangePrefix, Mode: zkserver.PersistentSequential,
		Data: fmt.Appendf(nil, `{"version":2,"entity_path":%q}`, entity)})
}
