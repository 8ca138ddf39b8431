package dedicated

import (
	"context"
	"testing"

	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// everyZnodeExists is a ZooKeeper that answers each read with success.
type everyZnodeExists struct{}

func (everyZnodeExists) Read(_ context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	return make([]zkpaths.Node, len(reads)), nil
}

// The first broker of a new cluster of Kafka 2.1 creates the id and registers while the preflight reads.
func TestMissingClusterIDIsReadAgainAfterTheRegistrations(t *testing.T) {
	b := zkpaths.Registration{Version: 4, Broker: kafka.Broker{ID: 1, Endpoints: []kafka.Endpoint{{Listener: "PLAINTEXT", Host: "h", Port: 1}}}}
	reader := &registrationReader{Reader: everyZnodeExists{}, nodes: map[string]zkpaths.Node{
		zkpaths.BrokerPath(1): {Data: zkpaths.EncodeBroker(b), Stat: zkpaths.Stat{EphemeralOwner: 1}},
	}}
	brokers, err := reader.classify(t.Context(), []zkpaths.Registration{b}, zkpaths.Node{Code: zkpaths.NoNode})
	if err != nil || brokers[0].byHand {
		t.Errorf("got %+v, %v", brokers, err)
	}
}
