package nodesecurity

import (
	"fmt"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/security/tlsconn"
)

// Settings holds the security settings of a node. Nodes may share one, and must not modify it.
// The methods treat a nil *Settings as PLAINTEXT without an authorizer.
type Settings struct {
	// The maps are indexed by listener name in upper case, and omit PLAINTEXT listeners.
	servers    map[string]*wire.ServerSecurity
	clients    map[string]*wire.ClientSecurity
	quorum     *wire.ClientSecurity
	authorizer *Authorizer

	// InterBrokerError says why a node that is no broker cannot connect to InterBrokerListener, or is nil. Such a
	// node can do without that listener if it has a control plane listener.
	InterBrokerError error
	// SCRAMLogins has the passwords, by user, with which the node logs in to other nodes by SCRAM.
	SCRAMLogins map[string]string

	// InterBrokerListener is inter.broker.listener.name, or else security.inter.broker.protocol.
	// ControlListener is control.plane.listener.name, or else the same. Both are in upper case.
	InterBrokerListener, ControlListener string

	// Admin, if not nil, has the TLS and Rules of the admin port, which then requires certificates.
	Admin *wire.ServerSecurity

	Used     []string // keys that were set and read, and that the node cannot do without
	Unused   []string // keys that these listeners do not need, in Kafka or here
	Warnings []string // to be logged once at the start
}

// Authorizer holds the settings of Kafka's AclAuthorizer.
type Authorizer struct {
	SuperUsers    []string // super.users, each as TYPE:NAME
	AllowEveryone bool     // allow.everyone.if.no.acl.found
}

// Server returns the settings of one of Source.Listeners, or nil if it is PLAINTEXT.
// The result is a copy, in which the caller sets SCRAMUsers and Counters.
func (s *Settings) Server(listener string) *wire.ServerSecurity {
	if s == nil || s.servers[strings.ToUpper(listener)] == nil {
		return nil
	}
	return new(*s.servers[strings.ToUpper(listener)])
}

// InterBroker returns how the node connects to InterBrokerListener, or nil for PLAINTEXT.
func (s *Settings) InterBroker() *wire.ClientSecurity {
	if s == nil {
		return nil
	}
	return s.clients[s.InterBrokerListener]
}

// Control returns how the node connects to ControlListener, or nil for PLAINTEXT.
func (s *Settings) Control() *wire.ClientSecurity {
	if s == nil {
		return nil
	}
	return s.clients[s.ControlListener]
}

// Quorum returns how a broker connects to the first of controller.listener.names, or nil for PLAINTEXT.
func (s *Settings) Quorum() *wire.ClientSecurity {
	if s == nil {
		return nil
	}
	return s.quorum
}

// Authorizer returns the authorizer's settings, or nil if everybody may do everything.
func (s *Settings) Authorizer() *Authorizer {
	if s == nil {
		return nil
	}
	return s.authorizer
}

// Secured reports whether the node has an authorizer, or serves or uses a secured listener.
func (s *Settings) Secured() bool {
	return s != nil && (s.authorizer != nil || len(s.servers)+len(s.clients) > 0)
}

// HasControlPlane reports whether control requests have a listener of their own.
func (s *Settings) HasControlPlane() bool {
	return s != nil && s.ControlListener != s.InterBrokerListener
}

// CertificateWarnings says why clients would refuse the certificate of a listener that is advertised with this host.
// As in Kafka the node starts anyway, since clients may switch the check of the host off.
func (s *Settings) CertificateWarnings(listener, host string) []string {
	if server := s.Server(listener); server != nil && server.TLS != nil {
		if err := tlsconn.CheckServer(server.TLS, host); err != nil {
			return []string{fmt.Sprintf("clients may refuse the listener %s: %v", listener, err)}
		}
	}
	return nil
}
