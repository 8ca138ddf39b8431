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

// CheckProtocol returns an error unless a broker of the release can run with the protocol version.
func CheckProtocol(release, protocol kafka.ProtocolVersion) error {
	if release.Less(protocol) {
		return fmt.Errorf("the protocol version %s is newer than the emulated release, which knows versions up to %s", protocol, release)
	}
	return nil
}
