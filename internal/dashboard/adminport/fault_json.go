package adminport

import (
	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/admin/requestfault"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// partitionName has snake_case keys, like all other JSON, beside the released Topic and Partition.
type partitionName struct {
	Name   string `json:"topic"`
	Number int32  `json:"partition"`
	kafka.TopicPartition
}

func nameOf(tp kafka.TopicPartition) partitionName { return partitionName{tp.Topic, tp.Partition, tp} }

// faultJSON returns what to encode for resp. A state gets those of requestFaults that act on its
// broker. The outer fields hide the embedded ones of the same key.
func faultJSON(resp brokers.FaultResponse, requestFaults ...requestfault.Request) any {
	if resp.State == nil {
		return resp
	}
	type partition struct {
		Partition partitionName `json:"partition"`
		brokers.PartitionSnapshot
	}
	type state struct {
		*brokers.Snapshot
		Partitions    []partition            `json:"partitions"`
		Unannounced   []partitionName        `json:"unannounced"`
		RequestFaults []requestfault.Request `json:"request_faults,omitempty"`
	}
	s := state{Snapshot: resp.State}
	for _, p := range resp.State.Partitions {
		s.Partitions = append(s.Partitions, partition{nameOf(p.Partition), p})
	}
	if resp.State.Unannounced != nil { // scripts iterate over it, so [] must not become null
		s.Unannounced = []partitionName{}
	}
	for _, tp := range resp.State.Unannounced {
		s.Unannounced = append(s.Unannounced, nameOf(tp))
	}
	for _, f := range requestFaults {
		if f.ActsOn(resp.Broker) {
			s.RequestFaults = append(s.RequestFaults, f)
		}
	}
	return struct {
		brokers.FaultResponse
		State state `json:"state"`
	}{resp, s}
}
