package adminport

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
)

// securityMetrics collects the authentications and denials of a process. It has no series
// without a secured listener or an authorizer.
type securityMetrics struct{ cluster.AdminSources }

// Describe sends nothing: the series depend on the listeners.
func (securityMetrics) Describe(chan<- *prometheus.Desc) {}

func (m securityMetrics) Collect(ch chan<- prometheus.Metric) {
	const k = "kafka_server_socket_server_metrics_"
	c := emitter{ch}
	for name, n := range m.Logins {
		c.counter(k+"successful_authentication_total", "Successful authentications and re-authentications.", float64(n.Successful.Load()), "listener", name)
		c.counter(k+"failed_authentication_total", "Failed authentications and re-authentications.", float64(n.Failed.Load()), "listener", name)
		c.counter(k+"expired_connections_killed_total", "Connections closed because their SASL session had expired.", float64(n.Expired.Load()), "listener", name)
	}
	if m.Authorizer != nil {
		c.counter("zkc_authorization_denials_total", "Requests that ACLs refused, wholly or in part.", float64(m.Authorizer.Denials()))
	}
}
