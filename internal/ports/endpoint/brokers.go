package endpoint

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/ctxtime"
	"github.com/zkcontroller/zkcontroller/internal/messages/events"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Brokers send these requests to the controller (spec/control-plane.md §4).

func (e *Endpoint) alterPartition(ctx context.Context, req *kmsg.AlterPartitionRequest) (kmsg.Response, error) {
	type answer struct {
		top  kafka.ErrorCode
		rows []events.AlterPartitionResult
	}
	ev := events.AlterPartition{Broker: kafka.BrokerID(req.BrokerID), BrokerEpoch: req.BrokerEpoch, Version: req.Version, Partitions: alterPartitionRows(req)}
	got, err := ask(ctx, e, e.brokers, func(reply func(answer)) events.Event {
		ev.Reply = func(top kafka.ErrorCode, rows []events.AlterPartitionResult) { reply(answer{top, rows}) }
		return ev
	})
	if err != nil {
		return nil, err
	}
	resp := req.ResponseKind().(*kmsg.AlterPartitionResponse)
	resp.ErrorCode = int16(got.top)
	if got.top != kafka.NoError {
		return resp, nil
	}
	if err := checkRowCount(nil, len(ev.Partitions), len(got.rows)); err != nil {
		return nil, err
	}
	if onlyRepeats(got.rows) {
		if err := ctxtime.Sleep(ctx, isrRetryPause); err != nil {
			return nil, err
		}
	}
	i := 0
	for _, t := range req.Topics {
		out := kmsg.NewAlterPartitionResponseTopic()
		out.Topic, out.TopidID = t.Topic, t.TopicID
		for _, p := range t.Partitions {
			out.Partitions = append(out.Partitions, alterPartitionResult(p.Partition, got.rows[i]))
			i++
		}
		resp.Topics = append(resp.Topics, out)
	}
	return resp, nil
}

// isrRetryPause delays the answer to an ISR change that ZooKeeper has refused, since a leader repeats that at once
// (spec/broker.md §5.4). No error code makes all releases pause and then ask again. A leader has one request in
// flight, so this is also how long its other partitions may wait.
const isrRetryPause = 500 * time.Millisecond

// onlyRepeats reports whether an answer accepts no ISR change, and makes the leader repeat one.
func onlyRepeats(rows []events.AlterPartitionResult) bool {
	has := func(code kafka.ErrorCode) bool {
		return slices.ContainsFunc(rows, func(r events.AlterPartitionResult) bool { return r.Error == code })
	}
	return has(kafka.UnknownServerError) && !has(kafka.NoError)
}

func alterPartitionRows(req *kmsg.AlterPartitionRequest) []events.AlterPartitionRow {
	var rows []events.AlterPartitionRow
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			isr := brokerIDs(p.NewISR)
			if req.Version >= 3 { // the epochs are not compared on ZooKeeper (spec/controller.md §7.12)
				isr = make([]kafka.BrokerID, len(p.NewEpochISR))
				for i, m := range p.NewEpochISR {
					isr[i] = kafka.BrokerID(m.BrokerID)
				}
			}
			row := events.AlterPartitionRow{Partition: p.Partition, LeaderEpoch: p.LeaderEpoch, ISR: isr,
				Recovery: p.LeaderRecoveryState, ZKVersion: p.PartitionEpoch}
			if req.Version >= 2 {
				row.ID = t.TopicID
			} else {
				row.Topic = t.Topic
			}
			rows = append(rows, row)
		}
	}
	return rows
}

func alterPartitionResult(partition int32, r events.AlterPartitionResult) kmsg.AlterPartitionResponseTopicPartition {
	out := kmsg.NewAlterPartitionResponseTopicPartition()
	out.Partition, out.ErrorCode = partition, int16(r.Error)
	if r.Error == kafka.NoError {
		out.LeaderID, out.LeaderEpoch, out.ISR = int32(r.Leader), r.LeaderEpoch, rawIDs(r.ISR)
		out.LeaderRecoveryState, out.PartitionEpoch = int8(r.Recovery), r.ZKVersion
	}
	return out
}

func (e *Endpoint) controlledShutdown(ctx context.Context, req *kmsg.ControlledShutdownRequest) (kmsg.Response, error) {
	type answer struct {
		err       kafka.ErrorCode
		remaining []kafka.TopicPartition
	}
	epoch := kafka.NoBrokerEpoch
	if req.Version >= 2 {
		epoch = req.BrokerEpoch
	}
	got, err := ask(ctx, e, e.brokers, func(reply func(answer)) events.Event {
		return events.ControlledShutdown{Broker: kafka.BrokerID(req.BrokerID), BrokerEpoch: epoch,
			Reply: func(err kafka.ErrorCode, left []kafka.TopicPartition) { reply(answer{err, left}) }}
	})
	if err != nil {
		return nil, err
	}
	if got.err == kafka.NotController { // this request uses another code for it
		got.err = kafka.StaleControllerEpoch
	}
	resp := req.ResponseKind().(*kmsg.ControlledShutdownResponse)
	resp.ErrorCode = int16(got.err)
	for _, tp := range got.remaining {
		row := kmsg.NewControlledShutdownResponsePartitionsRemaining()
		row.Topic, row.Partition = tp.Topic, tp.Partition
		resp.PartitionsRemaining = append(resp.PartitionsRemaining, row)
	}
	return resp, nil
}

func (e *Endpoint) allocateProducerIDs(ctx context.Context, req *kmsg.AllocateProducerIDsRequest) (kmsg.Response, error) {
	resp := req.ResponseKind().(*kmsg.AllocateProducerIDsResponse)
	return ask(ctx, e, e.brokers, func(reply func(kmsg.Response)) events.Event {
		return events.AllocateProducerIDs{Broker: kafka.BrokerID(req.BrokerID), BrokerEpoch: req.BrokerEpoch,
			Reply: func(err kafka.ErrorCode, start int64, length int32) {
				resp.ErrorCode = int16(err)
				if err == kafka.NoError {
					resp.ProducerIDStart, resp.ProducerIDLen = start, length
				}
				reply(resp)
			}}
	})
}
