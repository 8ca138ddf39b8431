package listenerkeys

import (
	"fmt"
	"slices"
	"strings"
)

// Keys has the parsed values of a node's keys. A listener's name is spelled alike in all of them.
type Keys struct {
	Listeners, Advertised []Listener
	Protocols             map[string]string // from ParseProtocols

	InterBroker, ControlPlane string // names of listeners, or ""
	HasAdvertised             bool   // advertised.listeners is given, so Advertised is no copy of Listeners
	HasInterBrokerProtocol    bool   // security.inter.broker.protocol is given
}

// Contradiction says which key does not fit the others.
type Contradiction struct{ Key, Reason, Remedy string }

// Check returns the first contradiction for which Kafka would not start, or nil.
func (k Keys) Check() *Contradiction {
	if k.InterBroker != "" && k.HasInterBrokerProtocol {
		return &Contradiction{"security.inter.broker.protocol", "inter.broker.listener.name is given too", "keep one of them"}
	}
	if c := k.checkProtocols("listeners", k.Listeners); c != nil {
		return c
	}
	if c := k.checkProtocols("advertised.listeners", k.Advertised); c != nil {
		return c
	}
	if len(k.Listeners) == 0 && len(k.Advertised) > 0 {
		return &Contradiction{"advertised.listeners", "nothing listens there", "give listeners too"}
	}
	for i, l := range k.Listeners {
		for _, other := range k.Listeners[:i] {
			if l.Port != 0 && l.Port == other.Port && l.Host == other.Host {
				return &Contradiction{"listeners", fmt.Sprintf("%s and %s have the same address", other.Name, l.Name), "give each its own port"}
			}
		}
	}
	for _, l := range k.Advertised {
		if !k.Has(l.Name) {
			return &Contradiction{"advertised.listeners", "there is no listener " + l.Name, "name it in listeners, or take it out here"}
		}
		// Without advertised.listeners, a wildcard means the same as an empty host, although Kafka refuses it.
		if isWildcard := l.Host == "0.0.0.0" || l.Host == "::"; isWildcard && k.HasAdvertised {
			return &Contradiction{"advertised.listeners", "clients cannot connect to " + l.Host, "give the address that others use"}
		}
	}
	// A controller without a listener may still name the listener on which it reaches brokers.
	if k.InterBroker != "" && len(k.Listeners) > 0 && !k.Has(k.InterBroker) {
		return &Contradiction{"inter.broker.listener.name", "no such listener", "give the name of one of listeners"}
	}
	if k.ControlPlane != "" && k.ControlPlane == k.InterBroker {
		return &Contradiction{"control.plane.listener.name", "the same as inter.broker.listener.name", "give the two planes different listeners, or leave it out"}
	}
	return nil
}

func (k Keys) checkProtocols(key string, listeners []Listener) *Contradiction {
	for _, l := range listeners {
		if _, ok := k.Protocols[strings.ToUpper(l.Name)]; !ok {
			return &Contradiction{key, "the listener " + l.Name + " has no security protocol",
				"add " + l.Name + ":PROTOCOL to listener.security.protocol.map, with the protocol that the cluster's brokers have for that name"}
		}
	}
	return nil
}

// Has reports whether one of Listeners has this name.
func (k Keys) Has(name string) bool {
	return slices.ContainsFunc(k.Listeners, func(l Listener) bool { return l.Name == name })
}
