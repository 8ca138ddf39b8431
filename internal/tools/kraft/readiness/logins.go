package readiness

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
)

const (
	keyMechanisms      = "sasl.enabled.mechanisms"
	keyBrokerMechanism = "sasl.mechanism.inter.broker.protocol"
	keyQuorumMechanism = "sasl.mechanism.controller.protocol"
	keyClientAuth      = "ssl.client.auth"
	defaultMechanism   = "GSSAPI"
)

func usesSASL(protocol string) bool { return strings.HasPrefix(protocol, "SASL_") }
func usesTLS(protocol string) bool  { return strings.HasSuffix(protocol, "SSL") }

func (f *File) mechanism(key string) string { return cmp.Or(f.get(key), defaultMechanism) }

func (f *File) accepts(listener, mechanism string) bool {
	enabled := cmp.Or(f.forListener(listener, keyMechanisms), defaultMechanism)
	return isPlaceholder(enabled+mechanism) || slices.Contains(strings.Split(strings.ReplaceAll(enabled, " ", ""), ","), mechanism)
}

// link is a connection from one server to a listener of another.
type link struct {
	client, server                *File
	listener, protocol, mechanism string
}

// sets reports whether a file has one of the keys for the link's listener.
func (k link) sets(f *File, keys ...string) bool {
	return slices.ContainsFunc(keys, func(key string) bool { return f.forListener(k.listener, key) != "" })
}

func (k link) hasKeyStore(f *File) bool {
	return k.sets(f, "ssl.keystore.location", "ssl.keystore.key", "ssl.engine.factory.class")
}

func (k link) hasTrustStore(f *File) bool {
	return k.sets(f, "ssl.truststore.location", "ssl.truststore.certificates", "ssl.engine.factory.class")
}

// clientAuth returns the server's ssl.client.auth. With SASL, only the listener's own key counts.
func (k link) clientAuth() string {
	if usesSASL(k.protocol) {
		return strings.ToLower(k.server.get(listenerKey(k.listener, keyClientAuth)))
	}
	return strings.ToLower(k.server.forListener(k.listener, keyClientAuth))
}

func (k link) saslKey(key string) string { return strings.ToLower(k.mechanism) + ".sasl." + key }
func (k link) jaas(f *File) string       { return f.forListener(k.listener, k.saslKey("jaas.config")) }

var jaasOption = regexp.MustCompile(`([\w.$-]+)\s*=\s*(?:"([^"]*)"|'([^']*)'|([^\s;]+))`)

// jaasOptions returns the options of a file's login, or none if they cannot be read with certainty.
func (k link) jaasOptions(f *File) map[string]string {
	options := map[string]string{}
	if text := k.jaas(f); !isPlaceholder(text) && !strings.Contains(text, `\`) {
		for _, m := range jaasOption.FindAllStringSubmatch(text, -1) {
			options[m[1]] = m[2] + m[3] + m[4]
		}
	}
	return options
}

// principal returns whom the server takes the client for, or "" if the files do not show it.
func (k link) principal() string {
	user := k.jaasOptions(k.client)["username"]
	switch auth := k.clientAuth(); {
	case k.sets(k.server, keyPrincipalBuilder) && !strings.HasSuffix(k.server.forListener(k.listener, keyPrincipalBuilder), ".DefaultKafkaPrincipalBuilder"):
	case k.protocol == "PLAINTEXT", k.protocol == "SSL" && (auth == "" || auth == "none"):
		return anonymous
	case usesSASL(k.protocol) && user != "":
		return "User:" + user
	}
	return ""
}

// fault says why the client cannot log in, or returns "".
func (k link) fault() (fault, remedy string) {
	on := " on the listener " + shown(k.listener)
	login, users := k.jaasOptions(k.client), k.jaasOptions(k.server)
	switch {
	case usesTLS(k.protocol) && k.clientAuth() == "required" && !k.hasKeyStore(k.client):
		return k.server.Path + " requires a client certificate" + on + ", but this file has no key store", "set ssl.keystore.location and its passwords"
	case !usesSASL(k.protocol):
	case !k.server.accepts(k.listener, k.mechanism):
		return fmt.Sprintf("the SASL mechanism%s is %s here, which %s does not enable", on, shown(k.mechanism), k.server.Path),
			"use the same mechanism on both, and give both a login for it"
	case k.mechanism != "PLAIN", len(login) == 0, len(users) == 0,
		k.sets(k.server, k.saslKey("server.callback.handler.class")), k.sets(k.client, k.saslKey("login.callback.handler.class")):
	case login["username"] == "" || users["user_"+login["username"]] != login["password"]:
		return "the username and password" + on + " are not among the users of " + k.server.Path, "correct " + listenerKey(k.listener, k.saslKey("jaas.config"))
	}
	return "", ""
}

// doubt names a credential that the server has in its file and the client lacks. The
// client's JVM may supply it, so that is no proof of a fault.
func (k link) doubt() (doubt, remedy string) {
	switch {
	case usesSASL(k.protocol) && k.jaas(k.client) == "" && k.jaas(k.server) != "":
		key := shown(listenerKey(k.listener, k.saslKey("jaas.config")))
		return k.server.Path + " has " + key + ", but this file has no such login", "unless this server has a JAAS file with a KafkaServer section, set that key"
	case usesTLS(k.protocol) && !k.hasTrustStore(k.client) && k.hasTrustStore(k.server):
		return k.server.Path + " has a trust store for the listener " + shown(k.listener) + ", but this file has none",
			"unless the JVM trusts the certificates by default, set ssl.truststore.location and its password"
	}
	return "", ""
}

// addLinkFaults reports the first fault of each client's links, or else the first doubt as a warning.
func (l *look) addLinkFaults(clients []*File, links func(client *File) []link, fault func(link) (string, string), consequence string) {
	first := func(f *File, judge func(link) (string, string)) (text, remedy string) {
		for _, k := range links(f) {
			if isSecure(k.protocol) {
				l.omit("logins and certificates between the servers were not tried; check again once the phase is dual-write")
			}
			if text, remedy = judge(k); text != "" {
				return text, remedy
			}
		}
		return "", ""
	}
	var others []*File
	l.addFaults(clients, func(f *File) (string, string) {
		text, remedy := first(f, fault)
		if text == "" {
			others = append(others, f)
			return "", ""
		}
		return text + "; " + consequence, remedy
	})
	before := len(l.findings)
	l.addFaults(others, func(f *File) (string, string) { return first(f, link.doubt) })
	for i := before; i < len(l.findings); i++ {
		l.findings[i].Severity = report.Warning
		l.findings[i].Says += "; without it, " + consequence
	}
}

// findBrokerLogin checks the connections on which a controller sends metadata to brokers in migration mode.
func findBrokerLogin(l *look) {
	brokers := l.files(Broker)
	links := func(c *File) (links []link) {
		listener, protocol := c.InterBrokerListener()
		for _, b := range brokers {
			if b.Protocol(listener) == protocol { // listener-name reports the others
				links = append(links, link{c, b, listener, protocol, c.mechanism(keyBrokerMechanism)})
			}
		}
		return links
	}
	fault := func(k link) (string, string) {
		theirs := k.server.mechanism(keyBrokerMechanism)
		if usesSASL(k.protocol) && k.mechanism != theirs && k.jaas(k.client) == "" && l.knows(k.server, keyBrokerMechanism) {
			k.mechanism = theirs
			return fmt.Sprintf("%s is %s here, but %s in %s", keyBrokerMechanism, shown(k.client.mechanism(keyBrokerMechanism)), shown(theirs), k.server.Path),
				"copy that key, " + keyMechanisms + " and " + shown(listenerKey(k.listener, k.saslKey("jaas.config"))) + " from the brokers"
		}
		return k.fault()
	}
	l.addLinkFaults(l.migratingControllers(keyBrokerMechanism), links, fault, "the controller takes over but cannot send the brokers any metadata, which is an outage")
}

// findQuorumLogin checks the connections on which brokers and controllers register with the quorum.
func findQuorumLogin(l *look) {
	controllers := l.files(Controller, keyControllerListeners, keyProtocols)
	links := func(f *File) (links []link) {
		names := f.list(keyControllerListeners)
		for _, c := range controllers {
			if len(names) == 0 {
				break
			}
			if listener := strings.ToUpper(names[0]); c.Protocol(listener) == f.Protocol(listener) { // controller-listener reports the others
				links = append(links, link{f, c, listener, f.Protocol(listener), f.mechanism(keyQuorumMechanism)})
			}
		}
		return links
	}
	fault := func(k link) (string, string) {
		switch {
		case usesTLS(k.protocol) && k.client == k.server && !k.hasKeyStore(k.server):
			return "the listener " + shown(k.listener) + " uses TLS, but there is no key store", "set ssl.keystore.location and its passwords"
		case usesSASL(k.protocol) && strings.HasPrefix(k.mechanism, "SCRAM-") && l.uncopied():
			return keyQuorumMechanism + " is " + shown(k.mechanism) + ", but the quorum has no SCRAM users before the copy",
				"use PLAIN, GSSAPI or client certificates on the controller listener"
		}
		if text, remedy := k.fault(); text != "" {
			return text, remedy
		}
		return l.clusterActionFault(k.server, k.principal())
	}
	l.addLinkFaults(l.allFiles(keyControllerListeners, keyProtocols, keyQuorumMechanism), links, fault, "the server cannot register with the quorum, or stay registered")
}
