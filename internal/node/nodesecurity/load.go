package nodesecurity

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/protocol/wire"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/internal/security/keystore"
	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// Source is the input of Load.
type Source struct {
	// Keys holds the keys that are set, as in server.properties. Addresses are not read.
	Keys map[string]string
	// Listeners names the listeners that the node opens. A hidden controller has none.
	Listeners []string
	// ControllerOnly means that the node is not a broker, and must be able to connect only to the control listener.
	ControllerOnly bool
	JAASFile       string           // "" if there is none
	Decoder        keystore.Decoder // nil accepts only PEM stores
	Kerberos       sasl.Kerberos    // nil refuses GSSAPI
}

// Error says which key cannot be used, and why. The key may be one that is not set.
type Error = keystore.Error

func refuse(key, reason, remedy string) error {
	return &Error{Key: key, Reason: reason, Remedy: remedy}
}

// loader is the state of one call of Load.
type loader struct {
	Source
	out       *Settings
	protocols map[string]kafka.SecurityProtocol // by listener name in upper case
	read      map[string]bool                   // the keys whose values were used
	needed    map[string]bool                   // if not nil, those of them without which the node cannot start
}

// Load returns a node's settings. Every error is an *Error.
func Load(src Source) (*Settings, error) {
	l := &loader{Source: src, protocols: map[string]kafka.SecurityProtocol{}, read: map[string]bool{},
		out: &Settings{servers: map[string]*wire.ServerSecurity{}, clients: map[string]*wire.ClientSecurity{}, SCRAMLogins: map[string]string{}}}
	for _, step := range []func() error{l.readProtocols, l.refuseUnsupported, l.loadAuthorizer, l.loadServers, l.loadClients, l.loadQuorum, l.checkUnread} {
		if err := step(); err != nil {
			return nil, err
		}
	}
	if l.needed == nil {
		l.needed = l.read
	}
	l.out.Used = slices.DeleteFunc(l.sortedKeys(), func(name string) bool { return !l.needed[name] })
	return l.out, nil
}

func (l *loader) sortedKeys() []string { return slices.Sorted(maps.Keys(l.Keys)) }

func (l *loader) serves(listener string) bool {
	return slices.ContainsFunc(l.Listeners, func(name string) bool { return strings.EqualFold(name, listener) })
}

func hasTLS(p kafka.SecurityProtocol) bool  { return p == kafka.SSL || p == kafka.SASLSSL }
func hasSASL(p kafka.SecurityProtocol) bool { return p == kafka.SASLPlaintext || p == kafka.SASLSSL }

const (
	protocolMapKey         = "listener.security.protocol.map"
	interBrokerNameKey     = "inter.broker.listener.name"
	interBrokerProtocolKey = "security.inter.broker.protocol"
	controlPlaneKey        = "control.plane.listener.name"
	protocolNames          = "PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL"
)

// readProtocols determines the protocol of each listener, and which listeners the nodes use.
func (l *loader) readProtocols() error {
	global := l.scope("")
	for _, item := range global.list(protocolMapKey) {
		name, text, _ := strings.Cut(item, ":")
		protocol, err := kafka.ParseSecurityProtocol(strings.TrimSpace(text))
		if err != nil {
			return refuse(protocolMapKey, err.Error(), "give NAME:PROTOCOL with "+protocolNames)
		}
		name = strings.ToUpper(strings.TrimSpace(name))
		if other, twice := l.protocols[name]; twice && other != protocol {
			return refuse(protocolMapKey, "the listener "+name+" has two protocols", "keep one")
		}
		l.protocols[name] = protocol
	}
	name := strings.ToUpper(global.get(interBrokerNameKey))
	protocol, err := kafka.ParseSecurityProtocol(cmp.Or(global.get(interBrokerProtocolKey), kafka.Plaintext.String()))
	switch {
	case err != nil:
		return refuse(interBrokerProtocolKey, "not a security protocol", "give "+protocolNames)
	case name != "" && protocol != kafka.Plaintext:
		return refuse(interBrokerProtocolKey, interBrokerNameKey+" is given too", "keep one of them")
	case protocol != kafka.Plaintext && l.protocols[protocol.String()] != protocol:
		return refuse(interBrokerProtocolKey, "the listener of this name has another protocol, or none",
			"add "+protocol.String()+":"+protocol.String()+" to "+protocolMapKey+", or give "+interBrokerNameKey+" instead")
	}
	l.out.InterBrokerListener = cmp.Or(name, protocol.String())
	l.out.ControlListener = cmp.Or(strings.ToUpper(global.get(controlPlaneKey)), l.out.InterBrokerListener)
	return nil
}

func (s scope) requireProtocol() error {
	if _, ok := s.protocols[s.listener]; !ok && s.listener != kafka.Plaintext.String() {
		return refuse(protocolMapKey, "no security protocol is defined for the listener "+s.listener, "add "+s.listener+":PROTOCOL with "+protocolNames)
	}
	return nil
}

// hasCredentials reports whether any supported key of TLS or SASL is set.
func (l *loader) hasCredentials() bool {
	return slices.ContainsFunc(l.sortedKeys(), func(name string) bool {
		_, key := configkeys.Split(name)
		k, _ := configkeys.Find(key)
		return k.By != 0 && key != sasl.ServiceNameKey && (strings.HasPrefix(key, "ssl.") || strings.HasPrefix(key, "sasl."))
	})
}

func (l *loader) loadServers() (err error) {
	for _, name := range l.Listeners {
		s, server := l.scope(name), &wire.ServerSecurity{}
		if err := s.requireProtocol(); err != nil {
			return err
		}
		if hasTLS(s.protocol()) {
			err = s.serverTLS(server)
		}
		if err == nil && hasSASL(s.protocol()) {
			err = s.serverSASL(server)
		}
		if err != nil {
			return err
		}
		if s.protocol() != kafka.Plaintext {
			l.out.servers[s.listener] = server
		}
	}
	return nil
}

// loadClients prepares the connections between brokers and the controller. If the node has
// such a listener itself, it must be able to connect to it.
func (l *loader) loadClients() error {
	if err := l.loadClient(l.out.ControlListener); err != nil || !l.out.HasControlPlane() {
		return err
	}
	if !l.ControllerOnly {
		return l.loadClient(l.out.InterBrokerListener)
	}
	// A controller can do without this listener, so nothing about its keys may keep the controller from starting.
	l.needed = maps.Clone(l.read)
	l.out.InterBrokerError = l.loadClient(l.out.InterBrokerListener)
	return nil
}

func (l *loader) loadClient(name string) error {
	const mechanismKey = "sasl.mechanism.inter.broker.protocol"
	s, own := l.scope(name), l.out.servers[name]
	// A controller may name the brokers' listener alone, which means PLAINTEXT unless other keys suggest more.
	if err := s.requireProtocol(); err != nil && l.ControllerOnly && l.hasCredentials() {
		return err
	}
	if s.protocol() == kafka.Plaintext {
		return nil
	}
	if own == nil && !l.ControllerOnly {
		return refuse(l.keyNaming(name), "the broker has no listener "+name, "name one of "+strings.Join(l.Listeners, ", "))
	}
	client, err := s.client(mechanismKey, own)
	if err != nil {
		return err
	}
	l.out.clients[name] = client
	return nil
}

// keyNaming returns the key that chose the inter-broker or control listener.
func (l *loader) keyNaming(listener string) string {
	switch {
	case listener != l.out.InterBrokerListener:
		return controlPlaneKey
	case l.Keys[interBrokerNameKey] != "":
		return interBrokerNameKey
	}
	return interBrokerProtocolKey
}

func (l *loader) loadQuorum() (err error) {
	names := l.scope("").list("controller.listener.names")
	if len(names) > 0 && !l.ControllerOnly {
		if s := l.scope(names[0]); s.protocol() != kafka.Plaintext {
			l.out.quorum, err = s.client("sasl.mechanism.controller.protocol", nil)
		}
	}
	return err
}

// client returns the settings for connecting to the listener, and checks them against own unless that is nil.
func (s scope) client(mechanismKey string, own *wire.ServerSecurity) (c *wire.ClientSecurity, err error) {
	c = &wire.ClientSecurity{}
	err = s.refuseUnsupportedOf("security.providers")
	if err == nil && hasTLS(s.protocol()) {
		err = s.clientTLS(c, own)
	}
	if err == nil && hasSASL(s.protocol()) {
		c.SASL, err = s.login(mechanismKey, own)
	}
	return c, err
}
