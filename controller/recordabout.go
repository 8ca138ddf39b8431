package controller

import (
	"github.com/zkcontroller/zkcontroller/events"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// about returns an event's content in a form that JSON can hold: requests carry
// functions, and answers maps by partition.
func about(ev events.Event) any {
	type sender = struct {
		Broker      kafka.BrokerID
		BrokerEpoch int64
	}
	switch e := ev.(type) {
	case events.AlterPartition:
		return struct {
			Broker     kafka.BrokerID
			Partitions []events.AlterPartitionRow
		}{e.Broker, e.Partitions}
	case events.ControlledShutdown:
		return sender{e.Broker, e.BrokerEpoch}
	case events.AllocateProducerIDs:
		return sender{e.Broker, e.BrokerEpoch}
	case events.AlterReassignments:
		return e.Partitions
	case events.ElectLeaders:
		return e.Partitions
	case events.CreateTopics:
		return e.Topics
	case events.CreatePartitions:
		return e.Topics
	case events.DeleteTopics:
		return e.Topics
	case events.LeaderAndISRResponse:
		a := answerOf(e.Broker, e.Error, e.Errors)
		if e.Request != nil {
			a.Partitions = len(e.Request.Partitions)
		}
		return a
	case events.StopReplicaResponse:
		a := answerOf(e.Broker, e.Error, e.Errors)
		if e.Request != nil {
			a.Partitions = len(e.Request.Partitions)
		}
		return a
	case events.BrokerModifications, events.PartitionModifications, events.PartitionReassignmentISRChange,
		events.TopicUncleanElectionEnabled, events.UpdateMetadataResponse:
		return e
	}
	return nil
}

// recordedAnswer is a broker's answer to a LeaderAndIsr or StopReplica.
type recordedAnswer struct {
	Broker     kafka.BrokerID
	Error      kafka.ErrorCode
	Partitions int
	Errors     map[string]kafka.ErrorCode `json:",omitempty"` // without NONE
}

func answerOf(broker kafka.BrokerID, top kafka.ErrorCode, rows map[kafka.TopicPartition]kafka.ErrorCode) recordedAnswer {
	a := recordedAnswer{Broker: broker, Error: top, Partitions: len(rows), Errors: map[string]kafka.ErrorCode{}}
	for tp, code := range rows {
		if code != kafka.NoError {
			a.Errors[tp.String()] = code
		}
	}
	return a
}
