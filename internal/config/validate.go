package config

import (
	"fmt"

	"github.com/zkcontroller/zkcontroller/internal/rules/listenerkeys"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Validate returns a *ValueError if settings contradict each other, as Kafka does at startup.
// Each command checks for itself that the keys it requires are set.
func (c *Config) Validate() error {
	bad := func(key, reason, remedy string) error { return c.Lookup(key).Refuse(reason, remedy) }
	if id := c.Lookup("broker.id").Value; kafka.IntConfig.Understood(id) != kafka.IntConfig.Understood(c.Lookup("node.id").Value) {
		return bad("node.id", "broker.id, which means the same, is "+id, "keep one of them")
	}
	if c.ReplicaFetchWait > c.ReplicaLag {
		lag, remedy := c.Lookup("replica.lag.time.max.ms"), "give at most replica.lag.time.max.ms"
		if c.OriginOf(lag.Key).Layer == FromFlag {
			remedy = fmt.Sprintf("give a lag time of at least %v, or add --set replica.fetch.wait.max.ms=%d", c.ReplicaFetchWait, c.ReplicaLag.Milliseconds()/2)
		}
		return bad("replica.fetch.wait.max.ms",
			fmt.Sprintf("longer than %s=%s (%s), so that followers would leave the ISR while they wait", lag.Key, lag.Value, lag.Origin), remedy)
	}
	if wrong := c.listenerKeys().Check(); wrong != nil {
		return bad(wrong.Key, wrong.Reason, wrong.Remedy)
	}
	return nil
}

func (c *Config) listenerKeys() listenerkeys.Keys {
	convert := func(endpoints []Endpoint) (all []listenerkeys.Listener) {
		for _, e := range endpoints {
			all = append(all, listenerkeys.Listener{Name: e.Name, Host: e.Host, Port: e.Port})
		}
		return all
	}
	return listenerkeys.Keys{
		Listeners: convert(c.Listeners), Advertised: convert(c.AdvertisedListeners), Protocols: c.ListenerProtocols,
		InterBroker: c.InterBrokerListener, ControlPlane: c.ControlPlaneListener,
		HasAdvertised: c.Given("advertised.listeners"), HasInterBrokerProtocol: c.Given("security.inter.broker.protocol"),
	}
}
