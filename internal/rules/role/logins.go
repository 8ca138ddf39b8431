package role

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/kafka"
)

const (
	loginSubject  = "login"
	clientAuthKey = "ssl.client.auth"
)

// Login is what a listener demands of its clients.
type Login struct {
	Protocol    kafka.SecurityProtocol
	Certificate bool // ssl.client.auth is required
}

func (l Login) admitsAnybody() bool {
	return l.Protocol == kafka.Plaintext || l.Protocol == kafka.SSL && !l.Certificate
}

func clientAuthKeyOf(listener string) string {
	return "listener.name." + strings.ToLower(listener) + "." + clientAuthKey
}

// login returns what a listener of b demands. A certificate counts only once b has reported its settings.
//
// A dynamic setting takes effect only when the broker opens the listener again. So either it or the file may be in force,
// and the stricter one counts.
func (b Broker) login(listener string) (_ Login, exists bool) {
	protocol, exists := b.Protocols[listener]
	certificate := needsCertificate(listener, protocol, nil, b.Settings) || needsCertificate(listener, protocol, b.Dynamic, b.Settings)
	return Login{protocol, certificate}, exists
}

// needsCertificate reports whether a listener that was opened with these settings requires a client certificate.
func needsCertificate(listener string, protocol kafka.SecurityProtocol, dynamic, file map[string]string) bool {
	ownKey := clientAuthKeyOf(listener)
	clientAuth := cmp.Or(dynamic[ownKey], file[ownKey])
	if protocol == kafka.SSL { // Kafka ignores the general key on SASL_SSL listeners
		clientAuth = cmp.Or(clientAuth, dynamic[clientAuthKey], file[clientAuthKey])
	}
	hasTLS := protocol == kafka.SSL || protocol == kafka.SASLSSL
	return hasTLS && strings.EqualFold(clientAuth, "required")
}

// weakerLogin checks that the candidate's listeners are no way around the brokers' logins. One broker that agrees with
// the candidate is enough, or no candidate could lead while a rolling restart changes a listener.
func (s Situation) weakerLogin() []Reason {
	// A broker that has yet to answer must not make the listeners seem to need no certificate.
	brokers := slicesx.Filter(s.Brokers, func(b Broker) bool { return b.Settings != nil })
	if len(brokers) == 0 {
		brokers = s.Brokers
	}
	for _, name := range slices.Sorted(maps.Keys(s.Self.Logins)) {
		if why, remedy := s.compareLogin(name, brokers); why != "" {
			return []Reason{{loginSubject, why, remedy, Harm}}
		}
	}
	return nil
}

// compareLogin says what is wrong with one of the candidate's listeners, or returns "".
func (s Situation) compareLogin(name string, brokers []Broker) (why, remedy string) {
	ours := s.Self.Logins[name]
	var theirs []Login
	for _, b := range brokers {
		if l, exists := b.login(name); exists {
			theirs = append(theirs, l)
		}
	}
	const bypass = ": clients could change or delete topics there without the brokers' login"
	switch {
	case len(theirs) == 0:
		clusterNeedsLogin := len(brokers) > 0 && all(brokers, Broker.needsLogin)
		if clusterNeedsLogin && ours.admitsAnybody() && !s.Self.Authorizer {
			return fmt.Sprintf("its listener %s admits anybody, and no listener of the brokers does%s", name, bypass),
				fmt.Sprintf("take %s out of --listener or listeners", name)
		}
	case !slices.ContainsFunc(theirs, func(l Login) bool { return l.Protocol == ours.Protocol }):
		return fmt.Sprintf("its listener %s is %s, and the brokers' is %s: it would not admit the same clients", name, ours.Protocol, theirs[0].Protocol),
			fmt.Sprintf("put %s:%s into listener.security.protocol.map, and the brokers' security keys into the file of --config", name, theirs[0].Protocol)
	case !ours.Certificate && !slices.ContainsFunc(theirs, func(l Login) bool { return !l.Certificate }):
		return fmt.Sprintf("its listener %s requires no client certificate, and the brokers' does%s", name, bypass),
			fmt.Sprintf("put %s=required and the brokers' trust store into the file of --config", clientAuthKeyOf(name))
	}
	return "", ""
}

// needsLogin reports whether every listener of b is known to demand a password or a certificate.
func (b Broker) needsLogin() bool {
	for name := range b.Protocols {
		if l, _ := b.login(name); l.admitsAnybody() {
			return false
		}
	}
	return len(b.Protocols) > 0
}
