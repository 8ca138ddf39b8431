package configs

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/readiness"
)

const (
	keyInterBrokerMechanism = "sasl.mechanism.inter.broker.protocol"
	keyControllerMechanism  = "sasl.mechanism.controller.protocol"
	keyMechanisms           = "sasl.enabled.mechanisms"
	defaultMechanism        = "GSSAPI"
	defaultProtocols        = "PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT,SASL_SSL:SASL_SSL"

	jaasOption = "KAFKA_OPTS=-Djava.security.auth.login.config=FILE"
)

func hasSASL(protocol string) bool { return strings.HasPrefix(protocol, "SASL_") }
func hasTLS(protocol string) bool  { return strings.HasSuffix(protocol, "SSL") }

func prefixOf(listener string) string { return "listener.name." + strings.ToLower(listener) + "." }

func jaasKey(listener, mechanism string) string {
	return prefixOf(listener) + strings.ToLower(mechanism) + ".sasl.jaas.config"
}

// listenersOf returns the names of a broker's listeners.
func listenersOf(f *readiness.File) (names []string) {
	for listener := range strings.SplitSeq(cmp.Or(get(f, keyListeners), "PLAINTEXT:"), ",") {
		name, _, _ := strings.Cut(listener, ":")
		names = append(names, strings.ToUpper(strings.TrimSpace(name)))
	}
	return names
}

// secure gives the controllers what they need to reach the brokers, and a listener of their own.
func (g *generator) secure() error {
	first := g.Brokers[0]
	name, protocol := first.InterBrokerListener()
	g.SecureLike = strings.ToUpper(g.SecureLike)
	model := cmp.Or(g.SecureLike, name)
	g.listener, g.protocol = "CONTROLLER", first.Protocol(model)
	secured := false
	for _, b := range g.Brokers {
		switch n, p := b.InterBrokerListener(); {
		case p == "":
			return fmt.Errorf("%s: the inter-broker listener is not in %s; add it", b.Path, keyProtocols)
		case n != name || p != protocol:
			return fmt.Errorf("%s and %s differ in the inter-broker listener or its protocol; finish that change before the migration", first.Path, b.Path)
		case g.SecureLike != "" && (!slices.Contains(listenersOf(b), model) || b.Protocol(model) != g.protocol || g.protocol == ""):
			return fmt.Errorf("--secure-like %s: %s lacks that listener, or has it with another protocol; name one that all brokers have", model, b.Path)
		case b.Protocol("CONTROLLER") != "": // a common name for the control plane's listener
			g.listener = "KRAFT_CONTROLLER"
		}
		secured = secured || get(b, keyAuthorizer) != "" ||
			slices.ContainsFunc(listenersOf(b), func(l string) bool { return hasSASL(b.Protocol(l)) || hasTLS(b.Protocol(l)) })
	}
	if secured && g.protocol == "PLAINTEXT" && g.SecureLike == "" {
		return fmt.Errorf("the cluster is secured, but its inter-broker listener is PLAINTEXT, and a copy of that would open the controllers to anyone who reaches their port; "+
			"name a secured listener with --secure-like, or accept this with --secure-like %s", name)
	}

	g.shared[keyInterBroker] = name
	g.shared[keyProtocols] = name + ":" + protocol + "," + g.listener + ":" + g.protocol
	mechanism, _ := g.agreed(keyInterBrokerMechanism, defaultMechanism)
	mechanism = cmp.Or(strings.TrimSpace(mechanism), defaultMechanism)
	g.copyListener(name, name, protocol, mechanism)
	if hasSASL(protocol) {
		g.shared[keyInterBrokerMechanism] = mechanism
		g.shared[prefixOf(name)+keyMechanisms] = mechanism
		if g.shared[jaasKey(name, mechanism)] == "" {
			g.note("the brokers' login for the listener %s is not in their properties; start the controllers with the brokers' JAAS file (%s)", name, jaasOption)
		}
	}
	return g.secureControllerListener(model, mechanism, model == name)
}

func (g *generator) secureControllerListener(model, mechanism string, interBroker bool) error {
	if chosen := strings.TrimSpace(g.Settings[keyControllerMechanism]); chosen != "" {
		mechanism = chosen
	} else if hasSASL(g.protocol) && !interBroker {
		return fmt.Errorf("--secure-like %s: the files do not say how brokers log in to that listener; set %s %s", model, keyControllerMechanism, bySettings)
	}
	g.copyListener(model, g.listener, g.protocol, mechanism)
	if !hasSASL(g.protocol) {
		clientAuth := cmp.Or(g.shared[prefixOf(g.listener)+"ssl.client.auth"], g.shared["ssl.client.auth"])
		if g.SecureLike != "" && g.protocol == "PLAINTEXT" || g.protocol == "SSL" && strings.TrimSpace(clientAuth) != "required" {
			g.note("the controllers' listener requires no login, like the listener %s; let only brokers and controllers reach their ports", model)
		}
		return nil
	}
	if strings.HasPrefix(mechanism, "SCRAM") {
		return fmt.Errorf("the controllers' listener cannot use %s, because the quorum has no users before the copy; name an SSL listener with --secure-like, "+
			"or set %s=PLAIN and %s %s", mechanism, keyControllerMechanism, jaasKey(g.listener, "PLAIN"), bySettings)
	}
	g.shared[keyControllerMechanism] = mechanism
	g.shared[prefixOf(g.listener)+keyMechanisms] = mechanism
	if key := jaasKey(g.listener, mechanism); g.shared[key] == "" && g.Settings[key] == "" {
		g.note("the login for the listener %s is not in the properties; brokers and controllers need a JAAS file (%s) with a section KafkaServer or %s.KafkaServer for %s",
			g.listener, jaasOption, strings.ToLower(g.listener), mechanism)
	}
	return nil
}

// copyListener gives the controllers the settings of the brokers' listener from, under the name to.
func (g *generator) copyListener(from, to, protocol, mechanism string) {
	for _, prefix := range securityPrefixes(protocol, mechanism) {
		if prefix == "ssl." || prefix == "sasl." {
			g.takeBelow(prefix)
		}
		for _, key := range g.keysBelow(prefixOf(from) + prefix) {
			if value, needed := g.agreed(key, ""); needed {
				g.shared[prefixOf(to)+strings.TrimPrefix(key, prefixOf(from))] = value
			}
		}
	}
	if hasTLS(protocol) && !slices.ContainsFunc(slices.Collect(maps.Keys(g.shared)), func(key string) bool {
		return strings.HasPrefix(strings.TrimPrefix(key, prefixOf(to)), "ssl.keystore.")
	}) {
		g.note("the files name no key store for the listener %s; if the brokers have it as a dynamic setting, add one for the listener %s to all files", from, to)
	}
}

// securityPrefixes returns how the keys begin that a protocol and a mechanism read. The logins
// of a listener's other mechanisms stay on the brokers.
func securityPrefixes(protocol, mechanism string) (prefixes []string) {
	if hasTLS(protocol) {
		prefixes = append(prefixes, "ssl.")
	}
	if hasSASL(protocol) {
		prefixes = append(prefixes, "sasl.", strings.ToLower(mechanism)+".")
	}
	if prefixes != nil {
		prefixes = append(prefixes, "principal.builder.class")
	}
	return prefixes
}

// clientSettings returns what broker b needs to use the controllers' listener. It keeps its own stores and login.
func (g *generator) clientSettings(b *readiness.File) map[string]string {
	name, _ := b.InterBrokerListener()
	from, to, mechanism := prefixOf(cmp.Or(g.SecureLike, name)), prefixOf(g.listener), g.shared[keyControllerMechanism]
	set := map[string]string{keyProtocols: strings.TrimRight(cmp.Or(get(b, keyProtocols), defaultProtocols), ", ") + "," + g.listener + ":" + g.protocol}
	for _, prefix := range securityPrefixes(g.protocol, mechanism) {
		for key, value := range b.Keys {
			if strings.HasPrefix(key, from+prefix) && key != from+keyMechanisms {
				set[to+strings.TrimPrefix(key, from)] = value
			}
		}
		for key, value := range g.Settings {
			if prefix != "ssl." && strings.HasPrefix(key, to+prefix) {
				set[key] = value
			}
		}
	}
	if hasSASL(g.protocol) {
		set[keyControllerMechanism] = mechanism
	}
	return set
}
