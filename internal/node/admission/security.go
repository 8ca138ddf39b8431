package admission

import (
	"crypto/tls"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/node/nodesecurity"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// TrustsEnvelopes reports whether brokers may forward requests of authenticated clients to a
// listener. As in Kafka, it must be one that brokers use. A node with neither an authorizer nor
// a secured listener refuses them, since it evidently lacks the brokers' configuration.
func TrustsEnvelopes(s *nodesecurity.Settings, listener string) bool {
	return (s.Authorizer() != nil || s.Server(listener) != nil) &&
		(strings.EqualFold(listener, s.InterBrokerListener) || strings.EqualFold(listener, s.ControlListener))
}

func isSCRAM(m sasl.Mechanism) bool { return m.Name == sasl.SCRAMSHA256 || m.Name == sasl.SCRAMSHA512 }

// PrincipalOn returns who a node with these credentials is on a listener of the brokers.
func PrincipalOn(s *nodesecurity.Settings, listener string, credentials *wire.ClientSecurity) string {
	if own := s.Server(listener); own.Protocol() == kafka.SSL && own.TLS.ClientAuth == tls.NoClientCert {
		credentials = nil // its certificate is not asked for
	}
	return credentials.Principal()
}
