package sim

import (
	"fmt"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/messages/events"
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

// The sizes lie above the controller's thresholds.
const (
	largeTopic  = 20  // partitions: reassignments and deletions share their writes
	hugeTopic   = 260 // partitions: too many for one transaction, and for one batch of events
	burstTopics = 210 // topics: more than one transaction, and listings are postponed
	burstPrefix = "burst"
)

func (c *chaos) createTopic() {
	c.topics++
	name, size := fmt.Sprint("t", c.topics), []int{2, 2, largeTopic}[c.rng.Intn(3)]
	if c.huge && c.w.Active() != nil {
		c.huge, size = false, hugeTopic
		if c.rng.Intn(2) == 0 {
			c.createBurst()
			return
		}
	}
	first, second := c.replicas(), c.replicas()
	c.tell("topic %s of %d partitions %v %v", name, size, first, second)
	partitions := slices.Repeat([][]kafka.BrokerID{first, second}, size/2)
	if !c.byRequest() {
		c.writeTopic(name, partitions...)
		return
	}
	t := newTopic(name, partitions...)
	t.Configs = map[string]string{uncleanKey: fmt.Sprint(c.rng.Intn(2) == 0)}
	c.ask(events.CreateTopics{Topics: []events.NewTopic{t}, Reply: func([]events.NewTopicResult) {}})
}

func (c *chaos) createBurst() {
	c.tell("%d topics", burstTopics)
	e := events.CreateTopics{Reply: func([]events.NewTopicResult) {}}
	for i := range burstTopics {
		e.Topics = append(e.Topics, newTopic(fmt.Sprint(burstPrefix, i), c.replicas()))
	}
	c.ask(e)
}

func newTopic(name string, partitions ...[]kafka.BrokerID) events.NewTopic {
	t := events.NewTopic{Name: name, Partitions: -1, ReplicationFactor: -1, Assignment: map[int32][]kafka.BrokerID{}}
	for n, ids := range partitions {
		t.Assignment[int32(n)] = ids
	}
	return t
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
	n, replicas := int32(0), c.replicas()
	for _, p := range t.Partitions { // a deletion may have left gaps
		n = max(n, p.Partition+1)
	}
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

// plan moves a partition or its whole topic, to one target or to two.
func (c *chaos) plan(tp kafka.TopicPartition) []zkpaths.Reassignment {
	targets := [][]kafka.BrokerID{c.replicas(), c.replicas()}[:1+c.rng.Intn(2)]
	if c.rng.Intn(3) == 0 {
		c.tell("reassign %s %v", tp, targets[0])
		return []zkpaths.Reassignment{{Partition: tp, Replicas: targets[0]}}
	}
	c.tell("reassign all of %s %v", tp.Topic, targets)
	return c.planTopic(tp.Topic, targets...)
}

// planTopic gives the targets to the partitions of a topic in turn.
func (c *chaos) planTopic(name string, targets ...[]kafka.BrokerID) (plan []zkpaths.Reassignment) {
	t, err := zkpaths.DecodeTopic(name, c.w.data(zkpaths.TopicPath(name)))
	c.must(err)
	for i, p := range t.Partitions {
		plan = append(plan, zkpaths.Reassignment{Partition: kafka.TopicPartition{Topic: name, Partition: p.Partition}, Replicas: targets[i%len(targets)]})
	}
	return plan
}

// reassignByZnode usually replaces a plan that is there, and sometimes changes it in place.
func (c *chaos) reassignByZnode(tp kafka.TopicPartition) {
	plan := c.plan(tp)
	c.withdrawn = c.withdrawn || c.w.exists(zkpaths.ReassignPartitions)
	if c.rng.Intn(4) > 0 {
		c.write(zkserver.Op{Kind: zkserver.OpDelete, Path: zkpaths.ReassignPartitions})
	}
	c.writePlan(plan)
}

func (c *chaos) writeMove(tp kafka.TopicPartition, target ...kafka.BrokerID) {
	c.tell("reassign %s %v", tp, target)
	c.writePlan([]zkpaths.Reassignment{{Partition: tp, Replicas: target}})
}

func (c *chaos) writePlan(plan []zkpaths.Reassignment) {
	if len(plan) == 0 { // as in Kafka, no controller would remove it
		return
	}
	c.rewritten = c.w.exists(zkpaths.ReassignPartitions)
	c.tell("  by znode, in place: %t", c.rewritten)
	c.put(zkpaths.ReassignPartitions, zkpaths.EncodeReassignments(plan))
}

func (c *chaos) moving() []kafka.TopicPartition {
	if a := c.w.Active(); a != nil {
		return a.ctrl.State().MovingPartitions()
	}
	return nil
}

// reassignByRequest prefers a partition that moves already.
func (c *chaos) reassignByRequest(tp kafka.TopicPartition) {
	cancel := false
	if moving := c.moving(); len(moving) > 0 && c.rng.Intn(3) > 0 && c.w.exists(zkpaths.TopicPath(moving[0].Topic)) {
		tp, cancel = moving[0], c.rng.Intn(3) == 0
	}
	c.requestPlan(c.plan(tp), cancel)
}

func (c *chaos) cancelAll(tp kafka.TopicPartition) { c.requestPlan(c.planTopic(tp.Topic, nil), true) }

func (c *chaos) requestPlan(plan []zkpaths.Reassignment, cancel bool) {
	e := events.AlterReassignments{Reply: func(kafka.ErrorCode, []events.RowError) {}}
	for _, r := range plan {
		e.Partitions = append(e.Partitions, events.ReassignmentRow{Partition: r.Partition, Target: r.Replicas, Cancel: cancel})
	}
	if cancel {
		c.tell("  cancel %v", plan[:min(len(plan), 1)])
	}
	c.ask(e)
}

// produce writes a record with acks=all to every leader, stale ones too.
func (c *chaos) produce() {
	c.tell("produce")
	for _, id := range ids(c.w.Brokers) {
		b := c.w.Brokers[id]
		for _, tp := range b.Leads() {
			h, history := b.Hosted[tp], c.w.check.replica(id, tp)
			followers := slices.DeleteFunc(slices.Clone(h.Replicas), func(f kafka.BrokerID) bool { return f == id || !c.w.follows(f, id, tp, h.LeaderEpoch) })
			waitsFor := kafka.Without(slices.Concat(h.ISR, history.proposed), append(followers, id))
			// A leader that does not know of its successor is Kafka's risk, not the controller's.
			l, _ := c.w.Leadership(tp)
			if c.w.up(id) && len(waitsFor) == 0 && (l.Leader == id || slices.Contains(followers, l.Leader)) {
				c.w.check.acknowledge(tp, id, followers)
			}
		}
	}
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
