package cluster

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/nodesecurity"
	"github.com/zkcontroller/zkcontroller/internal/sasl"
	"github.com/zkcontroller/zkcontroller/kafka"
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

func isSCRAM(m sasl.Mechanism) bool { return m.Name == sasl.SCRAMSHA256 || m.Name == sasl.SCRAMSHA512 }
