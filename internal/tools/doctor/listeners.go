package doctor

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

// listeners returns the brokers that advertise each listener name.
func (f *facts) listeners() map[string]ids {
	all := map[string]ids{}
	for _, b := range f.registrations() {
		for _, e := range b.Payload.Endpoints {
			all[e.Listener] = append(all[e.Listener], b.ID)
		}
	}
	return all
}

func findListenerMissing(c *check) {
	listeners, brokers := c.listeners(), slicesx.Map(c.registrations(), func(b zkmeta.Broker) kafka.BrokerID { return b.ID })
	lacking := func(name string) ids { return kafka.Without(brokers, listeners[name]) }
	common, partial := split(slices.Sorted(maps.Keys(listeners)), func(name string) bool { return len(lacking(name)) == 0 })
	for _, name := range partial {
		without := slicesx.Filter(lacking(name), func(id kafka.BrokerID) bool { return c.holdsAt(zkpaths.BrokerPath(id)) })
		if without == nil {
			continue
		}
		d := c.addAll(slicesx.Map(without, zkpaths.BrokerPath), "the listener %s is on %s, but not on %s; its clients get no leader for the partitions that are led there",
			name, humanize.Brokers(listeners[name]), humanize.Brokers(without))
		if common == nil {
			d.Severity = report.Error
			d.Says += ". No listener is on all brokers, so they cannot all replicate"
		}
		d.remedy(name+" is needed", c.addListener(name, without), restart(without...)...)
		if with := listeners[name]; !slices.ContainsFunc(with, func(id kafka.BrokerID) bool { return c.startsOnlyWith(id, name) }) {
			d.remedy("it is not", "take it out of listeners and advertised.listeners of "+humanize.Brokers(with)+", and "+restartEach(with), restart(with...)...)
		}
	}
}

// addListener says how to give brokers a listener that others have. It names the protocols of their own listeners too,
// because a listener.security.protocol.map in the file replaces the default.
func (f *facts) addListener(name string, to ids) string {
	var protocols []string
	var added kafka.Endpoint
	for _, b := range f.registrations() {
		for _, e := range b.Payload.Endpoints {
			if e.Listener == name {
				added = e
			} else if slices.Contains(to, b.ID) {
				protocols = append(protocols, e.Listener+":"+e.Protocol.String())
			}
		}
	}
	protocols = slicesx.Distinct(append(protocols, name+":"+added.Protocol.String()))
	do := "add it to listeners of " + humanize.Brokers(to) + ", and to advertised.listeners if that is set; " +
		"listener.security.protocol.map must have " + strings.Join(protocols, ",")
	if added.Protocol != kafka.Plaintext {
		do += "; set up its TLS or SASL as on the other brokers"
	}
	return do + "; then " + restartEach(to)
}

// startsOnlyWith reports whether a broker is known not to start without one of its listeners.
func (f *facts) startsOnlyWith(id kafka.BrokerID, listener string) bool {
	return len(f.cluster.Broker(id).Payload.Endpoints) == 1 || slices.Contains(listenersForBrokers(f.answers.Broker(id)), listener)
}

// findControllerLacksListener leaves out the listeners that only some brokers have, as run does.
func findControllerLacksListener(c *check) {
	if !c.comparable() {
		return
	}
	listeners := c.listeners()
	lacks := slicesx.Filter(c.answers.ControllerLacks, func(name string) bool { return len(listeners[name]) == len(c.registrations()) })
	if lacks == nil || !c.holdsAt(zkpaths.Controller) {
		return
	}
	addresses := slicesx.Map(lacks, func(name string) string { return name + "://HOST:PORT" })
	c.add(zkpaths.Controller, "controller %d lacks the brokers' listener %s; clients there cannot find it, so they cannot create, delete or reassign topics",
		c.cluster.Controller.Payload.Broker, humanize.Series(lacks)).
		remedy("it can serve them", "replace it by an instance whose --listener also has "+strings.Join(addresses, ","), c.electionWithoutCommand()).
		remedy("they need Kerberos", "stop it, and leave the role to the brokers", electionByHand())
}

func findControllerAddressWrong(c *check) {
	if c.comparable() && c.answers.ControllerErr != nil && !errors.Is(c.answers.ControllerErr, brokermeta.ErrUnreachable) && c.holdsAt(zkpaths.Controller) {
		c.add(zkpaths.Controller, "the address of controller %d leads to another server (%v); ISR changes and requests to create, delete or reassign topics go there",
			c.cluster.Controller.Payload.Broker, c.answers.ControllerErr).
			remedy("the address means another host where the brokers run", "run doctor from there").
			otherwise("replace it by an instance with the right --advertised-listener", c.electionWithoutCommand())
	}
}

// findControllerUnreachable only warns, because the brokers may have a route that this host lacks.
func findControllerUnreachable(c *check) {
	if c.comparable() && errors.Is(c.answers.ControllerErr, brokermeta.ErrUnreachable) && c.holdsAt(zkpaths.Controller) {
		c.add(zkpaths.Controller, "controller %d accepts no connection from here, although the brokers do (%v); if they cannot reach it either, no ISR can change from Kafka 2.7 on",
			c.cluster.Controller.Payload.Broker, c.answers.ControllerErr).
			remedy("it has crashed", "wait until its session ends").
			remedy("it runs", "check the firewall; if its --advertised-listener is wrong, replace it by an instance with the right one", c.electionWithoutCommand())
	}
}

// findLoopbackAddress compares each listener on its own: one that is local on
// all brokers is for clients on their machine, as with containers.
func findLoopbackAddress(c *check) {
	remote := map[string]string{} // an example for each listener
	for _, b := range slices.Backward(c.registrations()) {
		for _, e := range b.Payload.Endpoints {
			if !brokermeta.IsLoopback(e.Host) {
				remote[e.Listener] = humanize.Broker(b.ID) + " has " + address(e)
			}
		}
	}
	for _, b := range c.registrations() {
		i := slices.IndexFunc(b.Payload.Endpoints, func(e kafka.Endpoint) bool { return brokermeta.IsLoopback(e.Host) && remote[e.Listener] != "" })
		if path := zkpaths.BrokerPath(b.ID); i >= 0 && c.holdsAt(path) {
			e := b.Payload.Endpoints[i]
			d := c.add(path, "broker %d advertises %s, which no other machine can reach, while %s", b.ID, zkpaths.FormatEndpoint(e), remote[e.Listener])
			if slices.ContainsFunc(c.notable, func(p partition) bool { return slices.Contains(c.lagging(p), b.ID) }) {
				d.Severity = report.Error
				d.Says += "; that is the likely reason why it is missing from ISRs"
			}
			d.remedy("a broker or client is on another machine", "put the host's name into advertised.listeners of "+humanize.Broker(b.ID)+" and restart it; the setting listeners must not bind that port to loopback", restart(b.ID)...)
		}
	}
}
