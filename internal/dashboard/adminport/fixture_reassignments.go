package adminport

import (
	"net/http"

	"github.com/zkcontroller/zkcontroller/internal/node/fixture"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// reassignmentBody is the answer of GET /fixture/reassignments.
type reassignmentBody struct {
	Topic     string           `json:"topic"`
	Partition int32            `json:"partition"`
	Replicas  []kafka.BrokerID `json:"replicas"`
}

// reassignmentRequest is the request of POST /fixture/reassignments, and its answer.
type reassignmentRequest struct {
	Topic     string           `json:"topic"`
	Partition int32            `json:"partition"`
	Replicas  []kafka.BrokerID `json:"replicas"`
	Hold      bool             `json:"hold,omitempty"`
}

var reassignmentParameters = map[string]string{"timeout_ms": timeoutTakes}

func (f testCluster) reassign(r *http.Request) (any, error) {
	var asked reassignmentRequest
	body, err := readObject(r)
	if err == nil {
		err = body.decode(&asked)
	}
	if err != nil {
		return nil, err
	}
	for _, field := range []string{"topic", "partition", "replicas"} {
		if !body.has(field) {
			return nil, refuse(http.StatusBadRequest, `no %s: give all of {"topic":"orders","partition":0,"replicas":[3,1]}`, field)
		}
	}
	tp := kafka.TopicPartition{Topic: asked.Topic, Partition: asked.Partition}
	return asked, f.within(fixture.Timeout).Reassign(r.Context(), tp, asked.Replicas, asked.Hold)
}

func (f testCluster) awaitReassignment(r *http.Request) (any, error) {
	tp, err := partitionInPath(r)
	if err != nil {
		return nil, err
	}
	timeout := fixture.Timeout
	err = parseQuery(r.URL.RawQuery, reassignmentParameters, func(_, value string) (ok bool) {
		timeout, ok = parseTimeout(value)
		return ok
	})
	if err != nil {
		return nil, err
	}
	replicas, err := f.within(timeout).AwaitReassignment(r.Context(), tp)
	return reassignmentBody{tp.Topic, tp.Partition, replicas}, err
}
