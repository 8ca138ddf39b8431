package brokers_test

import (
	"context"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
)

// seededController stands in for the controller, so that a transcript of the brokers does not change with ours.
// It keeps the leaderships in the state znodes alone.
type seededController struct {
	r       *seededRun
	session int64
	topics  []*seededTopic
	created byte // numbers the topic ids
	live    map[kafka.BrokerID]*seededChannel
	stuckIn map[kafka.TopicPartition]int32 // the leader epoch in which a write has failed

	assignments map[kafka.TopicPartition]kafka.ReplicaAssignment
}

const seededControllerID kafka.BrokerID = 9

var seededReplicas = []kafka.BrokerID{1, 2, 3}

type seededTopic struct {
	name       string
	id         kafka.TopicID
	partitions []kafka.TopicPartition
	deleting   bool
	undeleted  []kafka.BrokerID // have yet to confirm the deletion
}

// seededChannel belongs to one registration of a broker. It has one request in flight.
type seededChannel struct {
	id      kafka.BrokerID
	epoch   int64
	queue   []control.Request
	offline map[kafka.TopicPartition]bool
	leaving bool
}

func newSeededController(r *seededRun) *seededController {
	return &seededController{
		r:       r,
		session: r.zk.NewSession(),
		live:    map[kafka.BrokerID]*seededChannel{},
		stuckIn: map[kafka.TopicPartition]int32{},

		assignments: map[kafka.TopicPartition]kafka.ReplicaAssignment{},
	}
}

func (c *seededController) start() {
	self := kafka.Broker{ID: seededControllerID, Endpoints: seededEndpoints(seededControllerID)}
	c.put(zkpaths.BrokerPath(self.ID), zkpaths.EncodeBroker(zkpaths.Registration{Broker: self, Version: 4}))
	c.put(zkpaths.Controller, []byte(`{"version":1,"brokerid":9,"timestamp":"0"}`))
	for _, name := range []string{"busy", "idle"} {
		topic := &seededTopic{name: name}
		for i := range int32(3) {
			topic.partitions = append(topic.partitions, kafka.TopicPartition{Topic: name, Partition: i})
		}
		c.topics = append(c.topics, topic)
		c.create(topic)
	}
	c.r.repeat(50*time.Millisecond, 500*time.Millisecond, c.watch)
}

// put creates a znode anew.
func (c *seededController) put(path string, data []byte) {
	c.r.zk.RemoveAll(c.session, path)
	c.r.must(c.r.zk.Seed(zkserver.Saved{Path: path, Data: data}))
}

func (c *seededController) topic(tp kafka.TopicPartition) *seededTopic {
	return c.topics[slices.IndexFunc(c.topics, func(t *seededTopic) bool { return t.name == tp.Topic })]
}

// partitions leaves out the topics that are being deleted.
func (c *seededController) partitions() (all []kafka.TopicPartition) {
	for _, topic := range c.topics {
		if !topic.deleting {
			all = append(all, topic.partitions...)
		}
	}
	return all
}

func (c *seededController) read(tp kafka.TopicPartition) kafka.Leadership {
	data, stat, _ := c.r.zk.Tree.GetData(zkserver.Who{}, zkpaths.PartitionStatePath(tp))
	l, err := zkpaths.DecodePartitionState(tp, data, stat.Version)
	c.r.must(err)
	return l
}

func (c *seededController) write(tp kafka.TopicPartition, l kafka.Leadership) {
	c.r.zk.Write(c.session, zkserver.Op{Kind: zkserver.OpSet, Path: zkpaths.PartitionStatePath(tp),
		Data: zkpaths.EncodePartitionState(l), Version: l.ZKVersion})
}

// watch acts on what has changed in ZooKeeper.
func (c *seededController) watch() {
	for _, id := range seededReplicas {
		stat, code := c.r.zk.Tree.Exists(zkserver.Who{}, zkpaths.BrokerPath(id))
		registered := code == zkserver.OK
		if known := c.live[id]; known != nil && known.epoch != stat.Czxid {
			delete(c.live, id)
			c.sendMetadata()
			c.repair()
		}
		if registered && c.live[id] == nil {
			c.onBrokerStartup(id, stat.Czxid)
		}
	}
	if c.takeNotifications(zkpaths.ISRNotifications) {
		c.sendMetadata()
	}
	if c.takeNotifications(zkpaths.LogDirNotifications) {
		c.sendLeaderAndISR(seededReplicas, false, c.partitions()...) // the answers name the offline replicas
	}
	c.completeReassignments()
}

func (c *seededController) takeNotifications(parent string) bool {
	children, _, _ := c.r.zk.Tree.GetChildren(zkserver.Who{}, parent)
	for _, child := range slices.Sorted(slices.Values(children)) {
		c.r.zk.RemoveAll(c.session, parent+"/"+child)
	}
	return len(children) > 0
}

func (c *seededController) onBrokerStartup(id kafka.BrokerID, epoch int64) {
	c.live[id] = &seededChannel{id: id, epoch: epoch, offline: map[kafka.TopicPartition]bool{}}
	c.sendMetadata()
	c.sendLeaderAndISR([]kafka.BrokerID{id}, false, c.partitions()...)
	c.repair()
	c.deleteRemovedReplicas(id)
	for _, topic := range c.topics {
		if slices.Contains(topic.undeleted, id) {
			c.sendStopReplica(id, true, kafka.EpochDuringDelete, topic.partitions...)
		}
	}
}

// usable returns those of the replicas that can lead or stay in the ISR.
func (c *seededController) usable(tp kafka.TopicPartition, replicas []kafka.BrokerID) []kafka.BrokerID {
	return slices.DeleteFunc(slices.Clone(replicas), func(id kafka.BrokerID) bool {
		channel := c.live[id]
		return channel == nil || channel.leaving || channel.offline[tp]
	})
}

// repair takes the replicas that are not usable out of the ISRs, except the last, and elects leaders.
func (c *seededController) repair() {
	var changed []kafka.TopicPartition
	for _, tp := range c.partitions() {
		old := c.read(tp)
		leader, isr := old.Leader, c.usable(tp, old.ISR)
		switch {
		case len(isr) == 0:
			leader, isr = kafka.NoLeader, old.ISR
		case !slices.Contains(isr, leader):
			leader = isr[0]
		}
		if leader != old.Leader || len(isr) != len(old.ISR) {
			c.beginEpoch(tp, leader, isr)
			changed = append(changed, tp)
		}
	}
	c.publish(changed...)
}

// elect picks any member of the ISR, which may be the leader. An unclean election picks any replica.
func (c *seededController) elect(tp kafka.TopicPartition, unclean bool) {
	if c.topic(tp).deleting {
		return
	}
	isr := c.usable(tp, c.read(tp).ISR)
	if all := c.usable(tp, c.replicas(tp)); unclean && len(all) > 0 {
		isr = []kafka.BrokerID{seededPick(c.r, all...)}
	}
	if len(isr) > 0 {
		c.beginEpoch(tp, seededPick(c.r, isr...), isr)
		c.publish(tp)
	}
}

func (c *seededController) beginEpoch(tp kafka.TopicPartition, leader kafka.BrokerID, isr []kafka.BrokerID) {
	l := c.read(tp)
	l.Leader, l.ISR = leader, isr
	l.LeaderEpoch++
	c.write(tp, l)
}

func (c *seededController) publish(tps ...kafka.TopicPartition) {
	if len(tps) > 0 {
		c.sendMetadata()
		c.sendLeaderAndISR(seededReplicas, false, tps...)
	}
}

func (c *seededController) writeFailed(tp kafka.TopicPartition, leaderEpoch int32) {
	c.stuckIn[tp] = max(c.stuckIn[tp], leaderEpoch)
}

// refresh sends the current metadata, and a new leader epoch only where a failed write has left the leader stuck.
func (c *seededController) refresh() {
	c.sendMetadata()
	for _, tp := range c.partitions() {
		l := c.read(tp)
		if epoch, failed := c.stuckIn[tp]; failed && epoch == l.LeaderEpoch {
			c.beginEpoch(tp, l.Leader, l.ISR)
			c.publish(tp)
		}
	}
}

func (c *seededController) create(topic *seededTopic) {
	topic.deleting = false
	if c.r.version.AtLeast(kafka.V2_8IV0) {
		c.created++
		topic.id = kafka.TopicID{0: 1, 15: c.created}
	}
	c.configure(topic)
	for _, tp := range topic.partitions {
		replicas := c.r.pickReplicas(2, 3, 3)
		c.assignments[tp] = kafka.ReplicaAssignment{Replicas: replicas}
		l := kafka.Leadership{LeaderAndISR: kafka.LeaderAndISR{Leader: kafka.NoLeader, ISR: replicas}, ControllerEpoch: 1}
		if isr := c.usable(tp, replicas); len(isr) > 0 {
			l.Leader, l.ISR = seededPick(c.r, isr...), isr
		}
		c.put(zkpaths.PartitionStatePath(tp), zkpaths.EncodePartitionState(l))
		delete(c.stuckIn, tp)
		for _, id := range seededReplicas {
			delete(c.r.cannotAppend, kafka.PartitionReplica{TopicPartition: tp, Broker: id})
		}
	}
	c.sendMetadata()
	c.sendLeaderAndISR(seededReplicas, true, topic.partitions...)
}

func (c *seededController) configure(topic *seededTopic) {
	c.put(zkpaths.TopicConfigPath(topic.name), zkpaths.EncodeConfig(map[string]string{
		"min.insync.replicas": seededPick(c.r, "1", "2"),
		"retention.ms":        seededPick(c.r, "-1", "-1", "20000"),
	}))
}

// recreate deletes a topic, and creates it again when all replicas are gone.
func (c *seededController) recreate(topic *seededTopic) {
	if topic.deleting {
		return
	}
	topic.deleting, topic.undeleted = true, slices.Clone(seededReplicas)
	c.sendMetadata()
	for _, id := range seededReplicas {
		c.sendStopReplica(id, true, kafka.EpochDuringDelete, topic.partitions...)
	}
}

func (c *seededController) onDeleted(topic *seededTopic, id kafka.BrokerID) {
	if !slices.Contains(topic.undeleted, id) {
		return
	}
	topic.undeleted = kafka.Without(topic.undeleted, []kafka.BrokerID{id})
	if len(topic.undeleted) == 0 {
		c.r.zk.RemoveAll(c.session, zkpaths.TopicPath(topic.name))
		c.r.after(time.Second, func() { c.create(topic) })
		c.r.met[seededRecreation]++
	}
}

// settled reports whether the brokers are registered and have answered all requests.
func (c *seededController) settled() bool {
	for _, id := range seededReplicas {
		if c.live[id] == nil || len(c.live[id].queue) > 0 {
			return false
		}
	}
	return !slices.ContainsFunc(c.topics, func(t *seededTopic) bool { return t.deleting })
}

// AlterPartition and ControlledShutdown implement brokers.ControllerClient.
func (c *seededController) AlterPartition(_ context.Context, _ kafka.Broker, request *brokers.AlterPartitionRequest) (brokers.AlterPartitionAnswer, error) {
	if sender := c.live[request.Broker]; sender == nil || sender.epoch != request.BrokerEpoch {
		return brokers.AlterPartitionAnswer{Error: kafka.StaleBrokerEpoch}, nil
	}
	answer := brokers.AlterPartitionAnswer{Partitions: map[kafka.TopicPartition]brokers.AlterPartitionResult{}}
	for _, row := range request.Partitions {
		answer.Partitions[row.Partition] = c.alter(row)
	}
	return answer, nil
}

func (c *seededController) alter(row brokers.AlterPartitionRow) brokers.AlterPartitionResult {
	tp := row.Partition
	if topic := c.topic(tp); topic.deleting || topic.id != row.TopicID {
		return brokers.AlterPartitionResult{Error: kafka.UnknownTopicOrPartition}
	}
	l := c.read(tp)
	knowsIneligible := c.r.release.AtLeast(kafka.ProtocolVersion{Major: 3, Minor: 3})
	switch {
	case row.LeaderEpoch != l.LeaderEpoch:
		return brokers.AlterPartitionResult{Error: kafka.FencedLeaderEpoch}
	case slices.Equal(row.ISR, l.ISR): // the answer to an earlier attempt was lost
	case row.PartitionEpoch != l.ZKVersion:
		return brokers.AlterPartitionResult{Error: kafka.InvalidUpdateVersion}
	case knowsIneligible && len(c.usable(tp, row.ISR)) < len(row.ISR):
		return brokers.AlterPartitionResult{Error: kafka.IneligibleReplica}
	case c.r.fails(12):
		return brokers.AlterPartitionResult{Error: kafka.UnknownServerError}
	default:
		l.ISR = row.ISR
		c.write(tp, l)
	}
	return brokers.AlterPartitionResult{LeaderAndISR: c.read(tp).LeaderAndISR}
}

func (c *seededController) ControlledShutdown(_ context.Context, _ kafka.Broker, id kafka.BrokerID, _ int64) (kafka.ErrorCode, []kafka.TopicPartition, error) {
	if c.live[id] == nil || c.r.fails(4) {
		return kafka.BrokerNotAvailable, nil, nil
	}
	c.live[id].leaving = true
	c.repair()
	c.sendStopReplica(id, false, kafka.NoEpoch, c.partitions()...)
	return kafka.NoError, nil, nil
}
