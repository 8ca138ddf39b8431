package config

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/kafka"
)

// Validate returns a *ValueError if settings contradict each other, as Kafka does at startup.
// Each command checks for itself that the keys it requires are set.
func (c *Config) Validate() error {
	bad := func(key, reason, remedy string) error { return c.Lookup(key).Refuse(reason, remedy) }
	if id := c.Lookup("broker.id").Value; kafka.IntConfig.Understood(id) != kafka.IntConfig.Understood(c.Lookup("node.id").Value) {
		return bad("node.id", "broker.id, which means the same, is "+id, "keep one of them")
	}
	if c.InterBrokerListener != "" && c.Given("security.inter.broker.protocol") {
		return bad("security.inter.broker.protocol", "inter.broker.listener.name is given too", "keep one of them")
	}
	if c.ReplicaFetchWait > c.ReplicaLag {
		lag, remedy := c.Lookup("replica.lag.time.max.ms"), "give at most replica.lag.time.max.ms"
		if strings.HasPrefix(lag.Origin, "flag ") {
			remedy = fmt.Sprintf("give a lag time of at least %v, or add --set replica.fetch.wait.max.ms=%d", c.ReplicaFetchWait, c.ReplicaLag.Milliseconds()/2)
		}
		return bad("replica.fetch.wait.max.ms",
			fmt.Sprintf("longer than %s=%s (%s), so that followers would leave the ISR while they wait", lag.Key, lag.Value, lag.Origin), remedy)
	}
	for _, set := range []struct {
		key string
		es  []Endpoint
	}{{"listeners", c.Listeners}, {"advertised.listeners", c.AdvertisedListeners}} {
		for _, e := range set.es {
			if _, ok := c.ListenerProtocols[strings.ToUpper(e.Name)]; !ok {
				return bad(set.key, fmt.Sprintf("the listener %s has no security protocol", e.Name),
					fmt.Sprintf("add %s:PLAINTEXT to listener.security.protocol.map", e.Name))
			}
		}
	}
	if len(c.Listeners) == 0 && len(c.AdvertisedListeners) > 0 {
		return bad("advertised.listeners", "nothing listens there", "give listeners too")
	}
	for i, e := range c.Listeners {
		for _, o := range c.Listeners[:i] {
			if e.Port != 0 && e.Port == o.Port && e.Host == o.Host {
				return bad("listeners", fmt.Sprintf("%s and %s have the same address", o.Name, e.Name), "give each its own port")
			}
		}
	}
	for _, e := range c.AdvertisedListeners {
		if !slices.ContainsFunc(c.Listeners, func(l Endpoint) bool { return l.Name == e.Name }) {
			return bad("advertised.listeners", fmt.Sprintf("there is no listener %s", e.Name), "name it in listeners, or take it out here")
		}
		if c.Given("advertised.listeners") && (e.Host == "0.0.0.0" || e.Host == "::") {
			return bad("advertised.listeners", fmt.Sprintf("clients cannot connect to %s", e.Host), "give the address that others use")
		}
	}
	// A controller without a listener may still name the listener on which it reaches brokers.
	if name := c.InterBrokerListener; name != "" && len(c.Listeners) > 0 &&
		!slices.ContainsFunc(c.Listeners, func(l Endpoint) bool { return l.Name == name }) {
		return bad("inter.broker.listener.name", "no such listener", "give the name of one of listeners")
	}
	if c.ControlPlaneListener != "" && c.ControlPlaneListener == c.InterBrokerListener {
		return bad("control.plane.listener.name", "the same as inter.broker.listener.name", "give the two planes different listeners, or leave it out")
	}
	return nil
}
