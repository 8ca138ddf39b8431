package adminport

import (
	"context"
	"errors"
	"net/http"

	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// topicBody is the request and the answer of POST /fixture/topics.
type topicBody struct {
	Name              string            `json:"name"`
	Partitions        int32             `json:"partitions"`
	ReplicationFactor int16             `json:"replication_factor"`
	Configs           map[string]string `json:"configs"`
}

func (f fixture) createTopic(r *http.Request) (any, error) {
	t := topicBody{Partitions: -1, ReplicationFactor: -1} // the brokers' defaults
	body, err := readObject(r)
	if err == nil {
		err = body.decode(&t)
	}
	if err != nil {
		return nil, err
	}
	if !body.has("name") {
		return nil, refuse(http.StatusBadRequest, `no name: give one, as in {"name":"orders"}`)
	}
	ctx, cancel := context.WithTimeout(r.Context(), fixtureTimeout)
	defer cancel()
	err = cluster.CreateConfiguredTopic(ctx, f.Cluster, cluster.Topic{Name: t.Name, Partitions: int(t.Partitions), Replication: int(t.ReplicationFactor)}, t.Configs)
	switch code, refused := errors.AsType[kafka.ErrorCode](err); {
	case errors.Is(err, context.DeadlineExceeded) || code == kafka.RequestTimedOut:
		return nil, refuse(http.StatusGatewayTimeout, "topic %q is not ready after %v; it may still appear", t.Name, fixtureTimeout)
	case code == kafka.TopicAlreadyExists:
		return nil, refusal{err, http.StatusConflict}
	case refused && code != kafka.NotController:
		return nil, refusal{err, http.StatusBadRequest}
	case err != nil:
		return nil, err
	}
	if partitions, _ := f.Assignment(t.Name); len(partitions) > 0 {
		t.Partitions, t.ReplicationFactor = int32(len(partitions)), int16(len(partitions[0].Replicas))
	}
	if t.Configs == nil {
		t.Configs = map[string]string{}
	}
	return t, nil
}
