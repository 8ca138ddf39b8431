package nodesecurity

import (
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func (l *loader) warn(message string) {
	if !slices.Contains(l.out.Warnings, message) {
		l.out.Warnings = append(l.out.Warnings, message)
	}
}

// refuseUnsupported refuses the keys that the listeners would need and cannot honour.
func (l *loader) refuseUnsupported() error {
	for _, name := range l.sortedKeys() {
		if key, r, ok := configkeys.Unsupported(name, l.Keys[name]); ok && l.needs(key) {
			return refuse(name, r.Reason, r.Remedy)
		}
	}
	return nil
}

// needs reports whether Kafka would use a key, given without prefix, on one of the node's listeners.
func (l *loader) needs(key string) bool {
	begins := func(starts ...string) bool {
		return slices.ContainsFunc(starts, func(start string) bool { return strings.HasPrefix(key, start) })
	}
	return slices.ContainsFunc(l.Listeners, func(name string) bool {
		switch s := l.scope(name); {
		case begins("ssl."):
			return hasTLS(s.protocol())
		case begins("sasl.oauthbearer."):
			return hasSASL(s.protocol()) && slices.Contains(s.list(mechanismsKey), sasl.OAuthBearer)
		case begins("sasl.", reauthKey, delayKey):
			return hasSASL(s.protocol())
		case begins("delegation.token.", "security.providers"):
			return s.protocol() != kafka.Plaintext
		case begins("authorizer.zookeeper.", "super.users", "allow.everyone."):
			return l.Keys["authorizer.class.name"] != ""
		}
		return true
	})
}

func (s scope) refuseUnsupportedOf(names ...string) error {
	for _, key := range names {
		name := s.name(key)
		if _, r, refused := configkeys.Unsupported(name, s.Keys[name]); refused {
			return refuse(name, r.Reason, r.Remedy)
		}
	}
	return nil
}

// checkUnread looks at the security keys that were not needed. It refuses those that would leave
// a listener less protected than the configuration suggests, and adds the others to Unused.
func (l *loader) checkUnread() error {
	for _, name := range l.sortedKeys() {
		prefix, key := configkeys.Split(name)
		k, _ := configkeys.Find(key)
		value := strings.TrimSpace(l.Keys[name])
		relevant := k.Security() || key == protocolMapKey
		if l.read[name] || !relevant || k.By == 0 || value == "" || prefix == "" && strings.EqualFold(value, k.Default) {
			continue
		}
		if key == clientAuthKey && len(l.Listeners) > 0 && !l.needs(key) {
			l.warn("no listener uses TLS, so no client is asked for a certificate despite " + name)
		}
		if prefix != "" && l.needs(key) && key != sasl.ServiceNameKey {
			if reason, remedy := l.misplaced(prefix, key); reason != "" {
				return refuse(name, reason, remedy)
			}
		}
		l.out.Unused = append(l.out.Unused, name)
	}
	return nil
}

// misplaced returns why an unread key cannot take effect with its prefix, LISTENER[.MECHANISM], or "".
func (l *loader) misplaced(prefix, key string) (reason, remedy string) {
	listener, mechanism := prefix, ""
	if _, whole := l.protocols[strings.ToUpper(prefix)]; !whole && strings.Contains(prefix, ".") {
		i := strings.LastIndex(prefix, ".")
		listener, mechanism = prefix[:i], strings.ToUpper(prefix[i+1:])
	}
	s := l.scope(listener)
	protocol, defined := l.protocols[s.listener]
	ofTLS, ofMechanism := strings.HasPrefix(key, "ssl."), key == jaasKey || key == reauthKey
	ofSASL := ofMechanism || key == mechanismsKey || key == delayKey || key == receiveSizeKey
	switch {
	case !ofTLS && !ofSASL:
		return "this key cannot be set for one listener", "write " + key
	case !defined:
		return "there is no listener " + s.listener + " in " + protocolMapKey, "correct the name, or remove the key"
	case !l.serves(listener):
		return "", ""
	case prefix != strings.ToLower(prefix):
		return "Kafka reads the names of listeners and mechanisms in lower case only", "write " + s.with(mechanism).own(key)
	case ofTLS && !hasTLS(protocol), ofSASL && !hasSASL(protocol):
		return "the listener's protocol is " + protocol.String() + ", which does not use this key", "change the protocol in " + protocolMapKey + ", or remove the key"
	case mechanism != "" && !ofMechanism:
		return "this key cannot be set for one mechanism", "write " + s.own(key)
	case mechanism != "" && loginModules[mechanism] == "":
		return "the mechanism " + mechanism + " is not supported", "correct the name, or remove the key"
	}
	return "", ""
}
