package controllernode

import (
	"github.com/zkcontroller/zkcontroller/internal/admin/authorizer"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/node/admission"
	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// AdminSources has the data sources and security settings that every admin port needs.
type AdminSources struct {
	Controller *Vitals // nil if the process has no controller
	Events     *timeline.Ring
	ZooKeeper  zkstore.Options               // how the process reaches ZooKeeper
	Logins     map[string]*wire.AuthCounters // by the name of a secured listener
	Authorizer *authorizer.Authorizer        // may be nil
	// Security, if not nil, makes the port require certificates and ask Authorizer.
	Security *wire.ServerSecurity
	// SecuredNode means that the node's other ports or connections are secured.
	SecuredNode bool
	// Plaintext means that the node has a PLAINTEXT listener.
	Plaintext bool
	// Hosts has the names that the node advertises, and others by which its user wants to reach the port.
	Hosts []string
	// PublishedAs is set if the user has asked to open the port to other machines. It is the host by
	// which they reach it.
	PublishedAs string
}

// WithHosts returns sources with the hosts of these endpoints added.
func (sources AdminSources) WithHosts(advertised []kafka.Endpoint) AdminSources {
	for _, e := range advertised {
		sources.Hosts = append(sources.Hosts, e.Host)
	}
	return sources
}

// WithAccess returns sources with the authorizer, login counters and security settings of a.
func (sources AdminSources) WithAccess(a *admission.Access) AdminSources {
	sources.Plaintext = a.Plaintext
	sources.Authorizer, sources.Logins = a.Authorizer, map[string]*wire.AuthCounters{}
	for name, l := range a.Listeners {
		sources.Logins[name] = l.Counters
	}
	if a.Security != nil {
		sources.Security, sources.SecuredNode = a.Security.Admin, a.Security.Secured()
	}
	return sources
}
