// Package listenerkeys parses and checks the keys that name a node's listeners. It is apart from package
// config because zktest reads them too, and must do without that package's libraries.
package listenerkeys

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
)

// Listener is one item of listeners or advertised.listeners.
type Listener struct {
	Name string
	Host string // "" is all interfaces
	Port int
}

// Parse parses a list of NAME://HOST:PORT.
func Parse(value string) (all []Listener, err error) {
	for _, item := range items(value) {
		l, err := parseListener(item)
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(all, func(other Listener) bool { return strings.EqualFold(other.Name, l.Name) }) {
			return nil, fmt.Errorf("the listener %s is named twice", l.Name)
		}
		all = append(all, l)
	}
	return all, nil
}

func parseListener(item string) (Listener, error) {
	name, address, _ := strings.Cut(item, "://")
	host, text, err := net.SplitHostPort(address)
	if err != nil || name == "" {
		return Listener{}, fmt.Errorf("%q is not NAME://HOST:PORT", item)
	}
	switch port, err := strconv.Atoi(text); {
	case err != nil:
		return Listener{}, fmt.Errorf("%q has a port that is not a whole number", item)
	case port < 0:
		return Listener{}, fmt.Errorf("%q has a port that is less than 0", item)
	case port > 65535:
		return Listener{}, fmt.Errorf("%q has a port that is more than 65535", item)
	default:
		return Listener{name, host, port}, nil
	}
}

// ParseProtocols parses listener.security.protocol.map. The names and protocols of the result are in upper case.
func ParseProtocols(value string) (map[string]string, error) {
	protocols := map[string]string{}
	for _, item := range items(value) {
		name, protocol, ok := strings.Cut(item, ":")
		name, protocol = strings.ToUpper(strings.TrimSpace(name)), strings.ToUpper(strings.TrimSpace(protocol))
		switch {
		case !ok || name == "":
			return nil, fmt.Errorf("%q is not NAME:PROTOCOL", item)
		case !slices.Contains([]string{"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"}, protocol):
			return nil, fmt.Errorf("%q is not a security protocol", protocol)
		}
		protocols[name] = protocol
	}
	return protocols, nil
}

// items splits a list as Kafka does: it trims the items and drops empty ones.
func items(value string) (all []string) {
	for item := range strings.SplitSeq(value, ",") {
		if item = strings.TrimSpace(item); item != "" {
			all = append(all, item)
		}
	}
	return all
}
