package sim

import (
	"testing"

	"github.com/zkcontroller/zkcontroller/internal/messages/control"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Kafka 2.5.0 is the first release with protocol version 2.5, and the last that refuses a broker epoch above its own
// (spec/broker.md §9.1).
func TestHigherBrokerEpochByProtocolVersion(t *testing.T) {
	for version, want := range map[kafka.ProtocolVersion]kafka.ErrorCode{
		{Major: 2, Minor: 1}: kafka.NoError,
		{Major: 2, Minor: 2}: kafka.UnknownServerError,
		{Major: 2, Minor: 5}: kafka.UnknownServerError,
		{Major: 2, Minor: 6}: kafka.NoError,
	} {
		b := NewBroker(1)
		b.release = firstReleaseWith(version)
		request := &control.StopReplicaRequest{Header: control.Header{BrokerEpoch: b.Epoch + 1}}
		if got := b.Receive(request).Error; got != want {
			t.Errorf("protocol version %v: got %v, want %v", version, got, want)
		}
	}
}
