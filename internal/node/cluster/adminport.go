package cluster

import (
	"net"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/node/brokernode"
	"github.com/zkcontroller/zkcontroller/internal/node/monitoring"
)

// AdminPort serves what a Cluster shows.
type AdminPort = monitoring.AdminPort[AdminSources]

// AdminSources is all that an admin port can expose.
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
