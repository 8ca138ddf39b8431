package brokers_test

import (
	"context"
	"slices"
	"time"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func (c *seededController) state(tp kafka.TopicPartition) *control.PartitionState {
	topic := c.topic(tp)
	s := &control.PartitionState{TopicPartition: tp, TopicID: topic.id, ReplicaAssignment: c.assignments[tp]}
	if topic.deleting {
		s.Leader = kafka.LeaderDuringDelete
	} else {
		s.Leadership = c.read(tp)
	}
	return s
}

func (c *seededController) sendMetadata() {
	m := &control.Metadata{}
	for _, id := range []kafka.BrokerID{1, 2, 3, seededControllerID} {
		if c.live[id] != nil || id == seededControllerID {
			m.LiveBrokers = append(m.LiveBrokers, kafka.Broker{ID: id, Endpoints: seededEndpoints(id)})
		}
	}
	for _, topic := range c.topics {
		for _, tp := range topic.partitions {
			m.Partitions = append(m.Partitions, c.state(tp))
		}
	}
	for _, id := range seededReplicas {
		c.send(id, func(h control.Header) control.Request { return &control.UpdateMetadataRequest{Header: h, Metadata: m} })
	}
}

// sendLeaderAndISR sends each broker those of the partitions that are assigned to it.
func (c *seededController) sendLeaderAndISR(to []kafka.BrokerID, isNew bool, tps ...kafka.TopicPartition) {
	for _, id := range to {
		var states []*control.PartitionState
		for _, tp := range tps {
			if slices.Contains(c.replicas(tp), id) {
				s := c.state(tp)
				s.IsNew = isNew
				states = append(states, s)
			}
		}
		if len(states) == 0 {
			continue
		}
		c.send(id, func(h control.Header) control.Request {
			return &control.LeaderAndISRRequest{Header: h, Partitions: states}
		})
	}
}

func (c *seededController) sendStopReplica(to kafka.BrokerID, deletes bool, epoch int32, tps ...kafka.TopicPartition) {
	var rows []control.StopPartition
	for _, tp := range tps {
		rows = append(rows, control.StopPartition{TopicPartition: tp, LeaderEpoch: epoch, Delete: deletes})
	}
	c.send(to, func(h control.Header) control.Request {
		return &control.StopReplicaRequest{Header: h, Partitions: rows}
	})
}

// send queues a request, if the broker is live.
func (c *seededController) send(to kafka.BrokerID, request func(control.Header) control.Request) {
	channel := c.live[to]
	if channel == nil {
		return
	}
	header := control.Header{ControllerID: seededControllerID, ControllerEpoch: 1, BrokerEpoch: channel.epoch}
	channel.queue = append(channel.queue, request(header))
	if len(channel.queue) == 1 {
		c.sendFirst(channel)
	}
}

// sendFirst repeats the oldest request until it is answered, or the registration ends.
func (c *seededController) sendFirst(channel *seededChannel) {
	b, request := c.r.broker(channel.id), channel.queue[0]
	event := func(reply func(control.Response)) brokers.Event {
		rules := b.rules
		return brokers.Control{Request: request, Reply: func(response control.Response) {
			rules.controlAnswered(request, response)
			reply(response)
		}}
	}
	done := func(response control.Response, err error) {
		if c.live[channel.id] != channel {
			return
		}
		if err != nil {
			c.r.after(100*time.Millisecond, func() { c.sendFirst(channel) })
			return
		}
		c.onResponse(channel, request, response)
		channel.queue = channel.queue[1:]
		if len(channel.queue) > 0 {
			c.sendFirst(channel)
		}
	}
	c.r.after((c.r.latency() / 4).Truncate(time.Millisecond), func() {
		if c.live[channel.id] == channel {
			seededCall(b, event, done)
		}
	})
}

func (c *seededController) onResponse(channel *seededChannel, request control.Request, response control.Response) {
	failed := response.Error != kafka.NoError
	for tp, code := range response.Errors {
		if code == kafka.KafkaStorageError {
			channel.offline[tp], failed = true, true
		}
	}
	if failed {
		c.repair()
		return
	}
	if stop, ok := request.(*control.StopReplicaRequest); ok && len(stop.Partitions) > 0 && stop.Partitions[0].LeaderEpoch == kafka.EpochDuringDelete {
		c.onDeleted(c.topic(stop.Partitions[0].TopicPartition), channel.id)
	}
}

// seededAnswer is a controller whose answer to AlterPartition is known.
type seededAnswer struct {
	brokers.ControllerClient
	answer brokers.AlterPartitionAnswer
	err    error
}

func (a seededAnswer) AlterPartition(context.Context, kafka.Broker, *brokers.AlterPartitionRequest) (brokers.AlterPartitionAnswer, error) {
	return a.answer, a.err
}

// alterPartition is like writeISRs.
func (b *seededBroker) alterPartition(e brokers.AskAlterPartition) (deliver func()) {
	ctx, rules := b.r.t.Context(), b.rules
	answer, err := b.r.controller.AlterPartition(ctx, e.Controller, e.Request)
	if b.r.fails(12) {
		answer, err = brokers.AlterPartitionAnswer{}, errSeededConnection
	}
	result := brokers.World{Controller: seededAnswer{answer: answer, err: err}}.Perform(ctx, e)
	return func() {
		rules.alterPartitionAnswered(e.Request, answer)
		b.step(result)
	}
}
