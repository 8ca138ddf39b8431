package cluster

import (
	"fmt"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// SetRelease makes a broker emulate a release that may be newer than its protocol version, as Kafka's
// brokers are during an upgrade. It replicates by the protocol version, and offers clients the requests
// of the release. Setting Broker.Release alone would keep clients to those of the protocol version.
func SetRelease(p *BrokerOptions, release kafka.ProtocolVersion) {
	p.Broker.Release, p.offersRelease = release, true
}

// StartWithProducerIDs makes a broker answer its first InitProducerId even with zkc.unkind. Kafka refuses
// that request from 3.6 on, but only once in a broker's life, and a new cluster would do so in every test.
func StartWithProducerIDs(p *BrokerOptions) { p.hasProducerIDs = true }

// ReplicateAutoTopics makes a broker give the topics that it creates for clients a replica on each live
// broker, up to three. Unlike default.replication.factor=3, that also works while a broker is down.
func ReplicateAutoTopics(p *BrokerOptions) { p.replicatesAutoTopics = true }

// CheckProtocol returns an error unless a broker of the release can run with the protocol version.
func CheckProtocol(release, protocol kafka.ProtocolVersion) error {
	if release.Less(protocol) {
		return fmt.Errorf("the protocol version %s is newer than the emulated release, which knows versions up to %s", protocol, release)
	}
	return nil
}
