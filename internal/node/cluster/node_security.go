package cluster

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/endpoint"
	"github.com/zkcontroller/zkcontroller/internal/base/private"
	"github.com/zkcontroller/zkcontroller/internal/node/nodesecurity"
	"github.com/zkcontroller/zkcontroller/internal/rules/apiversions"
	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/wire"
)

// withProtocols returns the endpoints with the protocols that s gives their listeners. It fails
// if one is to be advertised as secured, and s would serve it otherwise.
func withProtocols(endpoints []kafka.Endpoint, s *nodesecurity.Settings) ([]kafka.Endpoint, error) {
	endpoints = slices.Clone(endpoints)
	if s == nil {
		return endpoints, nil
	}
	for i, e := range endpoints {
		served := s.Server(e.Listener).Protocol()
		if e.Protocol != kafka.Plaintext && e.Protocol != served {
			return nil, misconfigured(fmt.Errorf("the listener %s is advertised as %s, but would serve %s; correct listener.security.protocol.map", e.Listener, e.Protocol, served))
		}
		endpoints[i].Protocol = served
	}
	return endpoints, nil
}

// secure applies s, which may be nil, to a broker's endpoints and inter-broker listener.
func (p *BrokerOptions) secure(s *nodesecurity.Settings) (err error) {
	if s != nil && p.Broker.InterBrokerListener == "" {
		p.Broker.InterBrokerListener = s.InterBrokerListener
	}
	p.Broker.Endpoints, err = withProtocols(p.Broker.Endpoints, s)
	return err
}

// checkSecurity returns an error if the nodes of a cluster could not reach each other.
func (o ClusterOptions) checkSecurity() error {
	s := o.Security
	if s == nil {
		return nil
	}
	for _, p := range o.Brokers {
		for _, name := range []string{s.InterBrokerListener, s.ControlListener} {
			if names := listenerNames(p); !slices.Contains(names, name) {
				return fmt.Errorf("broker %d has no listener %s; name one of %s in inter.broker.listener.name and control.plane.listener.name",
					p.Broker.ID, name, strings.Join(names, ", "))
			}
		}
	}
	secured := slices.ContainsFunc(listenerNames(o.Brokers...), func(name string) bool { return s.Server(name) != nil })
	if o.KRaft != nil && (secured || s.Authorizer() != nil) {
		return errors.New("the KRaft controller that this cluster starts has no TLS, SASL or ACLs; migrate a cluster without them")
	}
	return nil
}

// listenerNames returns the names of the brokers' listeners, each once.
func listenerNames(all ...BrokerOptions) (names []string) {
	for _, p := range all {
		for _, e := range p.Broker.Endpoints {
			if !slices.Contains(names, e.Listener) {
				names = append(names, e.Listener)
			}
		}
	}
	return names
}

// trustsEnvelopes reports whether brokers may forward requests of authenticated clients to a
// listener. As in Kafka, it must be one that brokers use. A node with neither an authorizer nor
// a secured listener refuses them, since it evidently lacks the brokers' configuration.
func trustsEnvelopes(s *nodesecurity.Settings, listener string) bool {
	return (s.Authorizer() != nil || s.Server(listener) != nil) &&
		(strings.EqualFold(listener, s.InterBrokerListener) || strings.EqualFold(listener, s.ControlListener))
}

// saslVersions returns the SASL requests that a release of Kafka serves.
func saslVersions(release kafka.ProtocolVersion) (table []wire.APIVersion) {
	served := apiversions.Of(release)
	for _, key := range []int16{int16(kmsg.SASLHandshake), int16(kmsg.SASLAuthenticate)} {
		if newest, ok := served.LookupMaxKeyVersion(key); ok {
			table = append(table, wire.APIVersion{Key: key, VersionRange: kafka.VersionRange{Max: newest}})
		}
	}
	return table
}

func isSCRAM(m sasl.Mechanism) bool { return m.Name == sasl.SCRAMSHA256 || m.Name == sasl.SCRAMSHA512 }

// principalOn returns who a node with these credentials is on a listener of the brokers.
func principalOn(s *nodesecurity.Settings, listener string, credentials *wire.ClientSecurity) string {
	if own := s.Server(listener); own.Protocol() == kafka.SSL && own.TLS.ClientAuth == tls.NoClientCert {
		credentials = nil // its certificate is not asked for
	}
	return credentials.Principal()
}

// addRelay decides how a standalone controller's listener answers what is normally left to brokers.
func (p *controllerNode) addRelay(o *endpoint.Options) {
	control := cmp.Or(p.o.Rules.ControlListener, kafka.Plaintext.String())
	self := principalOn(p.o.Security, control, p.o.Security.Control())
	if o.Authorizer != nil { // it decides whether a missing topic is forbidden or just unknown
		o.AutoTopic = cmp.Or(o.AutoTopic, p.o.Settings.AutoTopic())
	}
	hasControlPlane := nodesecurity.HasControlPlane(p.o.Security)
	onControlPlane := hasControlPlane && strings.EqualFold(o.Listener, control)
	switch {
	case o.Security == nil && o.Authorizer == nil && !onControlPlane: // as anonymous as its clients
		o.Relay = &endpoint.Relay{Dialer: p.o.Network.Dial}
	case o.Authorizer == nil || o.Authorizer.IsSuperUser(self):
		o.Relay = &endpoint.Relay{Dialer: p.o.Network.Dial, Listener: control, Security: p.o.Security.Control()}
		if hasControlPlane {
			private.Open(&o.Hooks.Private).Connect = p.inquiries.Connect
		}
	default: // brokers would refuse requests that the client is entitled to
		o.OffsetsTopic = cmp.Or(o.OffsetsTopic, new(p.o.Settings.OffsetsTopic()))
		o.TransactionTopic = cmp.Or(o.TransactionTopic, new(p.o.Settings.TransactionTopic()))
		p.log.WithField("listener", o.Listener).Warn(self + " is not in super.users, so this controller cannot ask brokers on behalf of clients: " +
			"it takes topic defaults from its own configuration; add it to super.users on all nodes")
	}
}
