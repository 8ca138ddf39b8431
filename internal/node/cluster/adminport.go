package cluster

import (
	"net"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/node/brokernode"
	"github.com/zkcontroller/zkcontroller/internal/node/monitoring"
)

// AdminPort starts the admin port of a Cluster.
type AdminPort = monitoring.AdminPort[AdminSources]

// AdminSources adds the in-process cluster to the sources of an admin port.
type AdminSources struct {
	brokernode.AdminSources
	Cluster *Cluster // nil outside a Cluster; it may not be running yet
}

// brokersAdminPort returns an admin port for the brokers that also shows c, or nil if admin is nil.
func (c *Cluster) brokersAdminPort(admin AdminPort) monitoring.AdminPort[brokernode.AdminSources] {
	if admin == nil {
		return nil
	}
	return func(address string, sources brokernode.AdminSources, log logrus.FieldLogger) (net.Addr, func(), error) {
		return admin(address, AdminSources{sources, c}, log)
	}
}
