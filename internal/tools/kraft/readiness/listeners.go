package readiness

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

const (
	keyListeners           = "listeners"
	keyProtocols           = "listener.security.protocol.map"
	keyInterBrokerListener = "inter.broker.listener.name"
	keyInterBrokerProtocol = "security.inter.broker.protocol"
	keyControllerListeners = "controller.listener.names"
	keyQuorumBootstrap     = "controller.quorum.bootstrap.servers"
)

func isSecure(name string) bool {
	return name == "SSL" || name == "SASL_PLAINTEXT" || name == "SASL_SSL"
}
func isProtocol(name string) bool { return name == "PLAINTEXT" || isSecure(name) }

// Protocol returns the security protocol of a listener, or "" if it has none.
func (f *File) Protocol(listener string) string {
	for _, entry := range f.list(keyProtocols) {
		if name, protocol, _ := strings.Cut(strings.ToUpper(entry), ":"); strings.TrimSpace(name) == listener {
			return strings.TrimSpace(protocol)
		}
	}
	names := f.list(keyControllerListeners)
	switch {
	case f.has(keyProtocols):
	case isProtocol(listener):
		return listener
	case f.Role() != Broker && slices.Contains(names, listener) && !slices.ContainsFunc(append(names, f.listenerNames()...), isSecure):
		return "PLAINTEXT"
	}
	return ""
}

// InterBrokerListener returns the listener on which this server reaches brokers.
func (f *File) InterBrokerListener() (name, protocol string) {
	name = strings.ToUpper(cmp.Or(f.get(keyInterBrokerListener), f.get(keyInterBrokerProtocol), "PLAINTEXT"))
	if f.has(keyInterBrokerListener) {
		return name, f.Protocol(name)
	}
	return name, name
}

func (f *File) listenerNames() (names []string) {
	if !f.has(keyListeners) {
		return []string{"PLAINTEXT"}
	}
	for _, listener := range f.list(keyListeners) {
		name, _, _ := strings.Cut(listener, ":")
		names = append(names, strings.ToUpper(name))
	}
	return names
}

func findListenerName(l *look) {
	if l.needs(zkpaths.BrokerIDs); len(l.c.Brokers) == 0 {
		l.omit("no broker is registered")
	}
	l.addFaults(l.files(Controller, keyInterBrokerListener, keyInterBrokerProtocol, keyProtocols), func(f *File) (string, string) {
		name, protocol := f.InterBrokerListener()
		for _, b := range l.c.Brokers {
			if fault, remedy := endpointFault(b, name, protocol); fault != "" {
				return fault, remedy
			}
		}
		return "", ""
	})
}

// endpointFault says why a controller cannot use a broker's listener, or returns "".
func endpointFault(b zkmeta.Broker, name, protocol string) (fault, remedy string) {
	endpoints := b.Payload.Endpoints
	switch i := slices.IndexFunc(endpoints, func(e kafka.Endpoint) bool { return strings.EqualFold(e.Listener, name) }); {
	case b.Status != zkmeta.Present:
	case i < 0:
		var names []string
		for _, e := range endpoints {
			names = append(names, e.Listener)
		}
		return fmt.Sprintf("the controller reaches brokers on the listener %s, but broker %d has only %s; its registration is refused", shown(name), b.ID, humanize.List(names)),
			"set " + keyInterBrokerListener + " as on the brokers, and add that listener to " + keyProtocols
	case endpoints[i].Protocol.String() != protocol:
		return fmt.Sprintf("the protocol of the listener %s is %v on broker %d, but %s here; the controller cannot reach the brokers", name, endpoints[i].Protocol, b.ID, shown(cmp.Or(protocol, "undefined"))),
			fmt.Sprintf("set %s=%s, and put %[2]s:%v into %s", keyInterBrokerListener, name, endpoints[i].Protocol, keyProtocols)
	}
	return "", ""
}

func findControllerListener(l *look) {
	l.addFaults(l.allFiles(keyRoles, keyMigration, keyControllerListeners, keyProtocols), func(f *File) (string, string) {
		names := f.list(keyControllerListeners)
		if f.Role() == Broker && !f.enabled(keyMigration) {
			if len(names) > 0 {
				return keyControllerListeners + " is set, but migration is off; " + failsToStart, "remove it, or set " + keyMigration + "=true"
			}
			l.omit("a broker's file does not set %s=true yet; check it again before the broker restarts with it", keyMigration)
			return "", ""
		}
		var faults, remedies []string
		if f.get(keyVoters) == "" && f.get(keyQuorumBootstrap) == "" {
			faults, remedies = append(faults, "no quorum is named"), append(remedies, "set "+keyVoters+"=ID@HOST:PORT,...")
		}
		if len(names) == 0 {
			faults = append(faults, keyControllerListeners+" is empty")
			remedies = append(remedies, "set "+keyControllerListeners+" to the name of the controllers' listener, and add that to "+keyProtocols)
		} else if f.Role() == Broker {
			names = names[:1] // it ignores the others
		}
		for _, name := range names {
			if name = strings.ToUpper(name); f.Protocol(name) == "" && (f.Role() != Broker || !isProtocol(name)) {
				faults = append(faults, "the listener "+shown(name)+" has no security protocol")
				remedies = append(remedies, "list every listener in "+keyProtocols+", "+shown(name)+" included")
			}
		}
		if faults == nil {
			return l.quorumProtocolFault(f, strings.ToUpper(names[0]))
		}
		return strings.Join(faults, " and ") + "; " + failsToStart, strings.Join(remedies, "; ")
	})
}

// quorumProtocolFault compares the protocol of a broker's controller listener with the controllers'.
func (l *look) quorumProtocolFault(f *File, listener string) (fault, remedy string) {
	own := f.Protocol(listener)
	if f.Role() == Controller || !isProtocol(own) {
		return "", ""
	}
	for _, c := range l.files(Controller, keyProtocols) {
		if theirs := c.Protocol(listener); isProtocol(theirs) && theirs != own && slices.Contains(c.listenerNames(), listener) {
			return fmt.Sprintf("the protocol of the listener %s is %s here, but %s in %s; the broker cannot reach that controller", shown(listener), own, theirs, c.Path),
				"give that listener the same protocol in " + keyProtocols + " of all servers"
		}
	}
	return "", ""
}

func findControlPlaneListener(l *look) {
	const key = "control.plane.listener.name"
	isSet := func(f *File) bool { return f.has(key) }
	l.addAll(paths(where(l.files(Broker), isSet)), key+" works in migration mode, but a KRaft broker does not start with it").
		advise("", "remove it when you restart the broker in KRaft mode, at the latest")
	l.addAll(paths(where(l.kraftFiles(), isSet)), key+" is set in KRaft mode; "+failsToStart).severity(report.Error).advise("", "remove it")
}
