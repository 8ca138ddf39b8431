package events

import (
	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// LeaderAndISRResponse is the response to a LeaderAndIsr. If Request is set,
// rows that say NONE are left out of Errors: every partition of Request that
// Errors does not name has NONE. If it is nil, Errors has all rows.
type LeaderAndISRResponse struct {
	Broker  kafka.BrokerID
	Error   kafka.ErrorCode // top level
	Errors  map[kafka.TopicPartition]kafka.ErrorCode
	Request *control.LeaderAndISRRequest
}

func (LeaderAndISRResponse) Kind() Kind   { return LeaderAndIsrResponseReceivedKind }
func (LeaderAndISRResponse) Name() string { return "LeaderAndIsrResponseReceived" }
func (e LeaderAndISRResponse) Details() any {
	d := summarize(e.Broker, e.Error, e.Errors)
	if e.Request != nil {
		d.Partitions = len(e.Request.Partitions)
	}
	return d
}

// UpdateMetadataResponse is a broker's response to UpdateMetadata. Request may be nil unless it announced the
// deletion of a topic (kafka.LeaderDuringDelete).
type UpdateMetadataResponse struct {
	Broker  kafka.BrokerID
	Error   kafka.ErrorCode
	Request *control.UpdateMetadataRequest
}

func (UpdateMetadataResponse) Kind() Kind   { return UpdateMetadataResponseKind }
func (UpdateMetadataResponse) Name() string { return "UpdateMetadataResponseReceived" }
func (e UpdateMetadataResponse) Details() any {
	return struct {
		Broker kafka.BrokerID
		Error  kafka.ErrorCode
	}{e.Broker, e.Error}
}

// StopReplicaResponse is the response to a StopReplica that deletes. Request
// has what was asked, since a top-level error comes without rows. Topic
// deletion ignores the response if the controller epoch or the broker epoch of
// Request is positive and lower than the present one.
type StopReplicaResponse struct {
	Broker  kafka.BrokerID
	Error   kafka.ErrorCode
	Errors  map[kafka.TopicPartition]kafka.ErrorCode
	Request *control.StopReplicaRequest
}

func (StopReplicaResponse) Kind() Kind   { return TopicDeletionKind }
func (StopReplicaResponse) Name() string { return "TopicDeletionStopReplicaResponseReceived" }
func (e StopReplicaResponse) Details() any {
	d := summarize(e.Broker, e.Error, e.Errors)
	if e.Request != nil {
		d.Partitions = len(e.Request.Partitions)
	}
	return d
}

// responseSummary is the recorded form of a response to LeaderAndIsr or StopReplica.
type responseSummary struct {
	Broker     kafka.BrokerID
	Error      kafka.ErrorCode
	Partitions int
	Errors     map[string]kafka.ErrorCode `json:",omitempty"` // without NONE; empty if there are more than maxListedErrors
	Failed     int                        `json:",omitempty"` // their number in that case
}

const maxListedErrors = 1000

func summarize(broker kafka.BrokerID, top kafka.ErrorCode, rows map[kafka.TopicPartition]kafka.ErrorCode) responseSummary {
	a := responseSummary{Broker: broker, Error: top, Partitions: len(rows), Errors: map[string]kafka.ErrorCode{}}
	failed := 0
	for _, code := range rows {
		if code != kafka.NoError {
			failed++
		}
	}
	if failed > maxListedErrors {
		a.Failed = failed
		return a
	}
	for tp, code := range rows {
		if code != kafka.NoError {
			a.Errors[tp.String()] = code
		}
	}
	return a
}
