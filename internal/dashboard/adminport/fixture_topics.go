package adminport

import (
	"net/http"

	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/internal/node/fixture"
)

// topicBody is the request and the answer of POST /fixture/topics.
type topicBody struct {
	Name              string            `json:"name"`
	Partitions        int32             `json:"partitions"`
	ReplicationFactor int16             `json:"replication_factor"`
	Configs           map[string]string `json:"configs"`
}

func (f testCluster) createTopic(r *http.Request) (any, error) {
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
	topic := cluster.Topic{Name: t.Name, Partitions: int(t.Partitions), Replication: int(t.ReplicationFactor)}
	if err := f.within(fixture.Timeout).CreateTopic(r.Context(), topic, t.Configs); err != nil {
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
