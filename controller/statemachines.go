package controller

import (
	"context"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/controller/internal/dynconfig"
	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/outbox"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/problem"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/record"
	"github.com/zkcontroller/zkcontroller/internal/controllerparts/zkclient"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/statemachine"
)

// buildStateMachines connects the state machines to ZooKeeper, the outbox and the logs.
func (c *Controller) buildStateMachines(t *term) {
	t.machineConfig = &statemachine.Config{
		State:     t.state,
		ZooKeeper: machineZooKeeper{Client: t.zkClient, configs: t.configs},
		Outbox:    machineOutbox{t.outbox},
		Log: machineLog{
			StateChangeLogger: c.stateLog,
			leaderLog:         c.leaderLog,
			recorder:          c.recorder,
			log:               c.log,
			repeats:           &c.repeats,
		},
		Version:    c.settings.Version, // applySettings keeps it current
		KafkaOrder: c.settings.KafkaOrder,
	}
	t.replicaStateMachine = statemachine.NewReplicaStateMachine(t.machineConfig)
	t.partitionStateMachine = statemachine.NewPartitionStateMachine(t.machineConfig)
}

// machineZooKeeper implements statemachine.ZooKeeper. Its reads set no watch.
type machineZooKeeper struct {
	*zkclient.Client
	configs *dynconfig.Watcher
}

func (z machineZooKeeper) ReadStates(ctx context.Context, ps []*statemachine.Partition) (statemachine.States, error) {
	return z.Client.ReadStates(ctx, ps, false)
}

func (z machineZooKeeper) ReadStatesInto(ctx context.Context, zk statemachine.States, ps []*statemachine.Partition) error {
	return z.Client.ReadStatesInto(ctx, zk, ps, false)
}

func (z machineZooKeeper) UncleanConfigs(ctx context.Context, ps []*statemachine.Partition, zk statemachine.States,
	s statemachine.Strategy) (func(string) (bool, error), error) {
	return z.configs.UncleanConfigs(ctx, ps, zk, s)
}

// machineOutbox implements statemachine.Outbox.
type machineOutbox struct{ *outbox.Outbox }

func (o machineOutbox) AddStopReplica(to kafka.BrokerID, p *statemachine.Partition, deletes bool) {
	o.Stop(to, o.State.StopEntry(p, deletes))
}

func (o machineOutbox) ExpectDemotion(id kafka.BrokerID) { o.Demotions.Expect(id) }

func (o machineOutbox) ExpectOldLeaders(elections []statemachine.PartitionChange) {
	o.Demotions.ExpectOldLeaders(elections)
}

// machineLog implements statemachine.Log. It adds the reason of each write.
type machineLog struct {
	*record.StateChangeLogger
	leaderLog *record.LeaderLog
	recorder  *record.Recorder
	log       logrus.FieldLogger
	repeats   *logging.Repeats
}

func (l machineLog) Partitions(to statemachine.PartitionState, s statemachine.Strategy, zk statemachine.States, res statemachine.PartitionResult) {
	l.StateChangeLogger.Partitions(to, record.ElectedBy(s), zk, res)
}

func (l machineLog) Unconfirmed(plan *statemachine.PartitionPlan, s statemachine.Strategy, zk statemachine.States) {
	l.leaderLog.Unconfirmed(plan, record.ElectedBy(s), zk)
}

func (l machineLog) RaisedEpochs(zk statemachine.States, res statemachine.PartitionResult) {
	l.StateChangeLogger.Partitions(statemachine.OnlinePartition, record.EpochBump, zk, res)
}

func (l machineLog) FencedFollowers(zk statemachine.States, res statemachine.PartitionResult) {
	l.StateChangeLogger.Partitions(statemachine.OnlinePartition, record.FollowerLeftOut, zk, res)
}

func (l machineLog) Unassigned(r statemachine.Replica) {
	log := l.log.WithFields(problem.Fields(r.TopicPartition)).WithField("broker", r.Broker)
	l.repeats.Log(log, logrus.ErrorLevel, "replica is not in the assignment; added in memory")
}

func (l machineLog) LeftISR(p *statemachine.Partition, before, after kafka.Leadership) {
	l.leaderLog.Wrote(p, before, after, record.ReplicaOffline)
	if l.recorder.Observed() {
		l.recorder.Decided(p, before, after, record.ReplicaOffline, false)
	}
}

func (l machineLog) LeftISRForDeletion(p *statemachine.Partition, before, after kafka.Leadership) {
	l.recorder.Decided(p, before, after, record.ReplicaOffline, false)
	l.leaderLog.Wrote(p, before, after, record.ReplicaOffline)
}
