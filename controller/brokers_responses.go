package controller

import (
	"context"
	"slices"

	"github.com/zkcontroller/zkcontroller/internal/controllerparts/outcome"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/listeners"
	"github.com/zkcontroller/zkcontroller/statemachine"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// What brokers report back: the answers to LeaderAndIsr, and failed log directories.

// processLogDirEventNotification sends the brokers that reported a failed log directory a LeaderAndIsr for all their
// replicas. The responses show which replicas are affected (spec/controller.md §7.5).
func (c *Controller) processLogDirEventNotification(ctx context.Context, _ events.LogDirEvent) (outcome.Result, error) {
	list, nodes, err := c.zkClient.ReadChildren(ctx, listeners.LogDirNotifications)
	if err != nil || len(list) == 0 {
		return outcome.NothingToDo("no notification is left"), err
	}
	var ids []kafka.BrokerID
	for i, n := range nodes {
		path := zkpaths.LogDirNotificationPath(list[i])
		if !c.zkClient.CanReadNotification(path, n) {
			continue
		}
		ev, err := zkpaths.DecodeLogDirEvent(path, n.Data)
		if err != nil {
			c.damage.Report(err)
		} else if !slices.Contains(ids, ev.Broker) {
			ids = append(ids, ev.Broker)
		}
	}
	rs := statemachine.AbleTo(c.state.ReplicasOn(ids), statemachine.OnlineReplica)
	probe := c.replicaStateMachine.HandleStateChanges(ctx, rs, statemachine.OnlineReplica)
	if err := c.zkClient.DeleteAll(ctx, zkpaths.LogDirNotifications, list); err != nil {
		return outcome.Result{}, err
	}
	if len(rs) == 0 {
		return outcome.Needless("no broker that the notification names has a replica to check"), probe
	}
	return outcome.Done, probe
}

// processLeaderAndISRResponseReceived learns which replicas are in offline log directories (spec/controller.md §7.5
// step 2). It also counts the answer, for which a reassignment may wait: flushReassignments then runs its last steps.
func (c *Controller) processLeaderAndISRResponseReceived(ctx context.Context, e events.LeaderAndISRResponse) error {
	c.demotions.Answered(e)
	if e.Error != kafka.NoError {
		c.explain.Refusal(e.Broker, "a LeaderAndIsr", e.Error, nil)
		return nil
	}
	c.explain.RefusedPartitions(e)
	var recovered []kafka.TopicPartition
	if e.Request != nil { // only failures are listed: a partition without a row is healthy
		for _, p := range e.Request.Partitions {
			if _, listed := e.Errors[p.TopicPartition]; !listed && c.state.ReplicaFailed(e.Broker, p.TopicPartition) {
				recovered = append(recovered, p.TopicPartition)
			}
		}
	}
	var offline []statemachine.Replica
	for tp, code := range e.Errors {
		failed := c.state.ReplicaFailed(e.Broker, tp)
		switch {
		case code == kafka.KafkaStorageError && !failed:
			c.state.SetReplicaFailed(e.Broker, tp, true)
			if p := c.state.Partition(tp); p != nil {
				offline = append(offline, statemachine.Replica{Partition: p, Broker: e.Broker})
			}
		case code == kafka.NoError && failed:
			recovered = append(recovered, tp)
		}
	}
	slices.SortFunc(recovered, kafka.TopicPartition.Compare)
	for _, tp := range recovered {
		c.state.SetReplicaFailed(e.Broker, tp, false)
	}
	if len(offline) > 0 {
		slices.SortFunc(offline, statemachine.CompareReplicas)
		c.log.WithField("broker", e.Broker).WithField("replicas", len(offline)).Info("replicas are in an offline log directory")
		if err := c.onReplicasBecomeOffline(ctx, offline); err != nil {
			return err
		}
	}
	return c.reassignments.EndRecoveredMoves(ctx, e.Broker, recovered)
}
