package nodesecurity

import (
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/keys"
)

func (l *loader) warn(message string) {
	if !slices.Contains(l.out.Warnings, message) {
		l.out.Warnings = append(l.out.Warnings, message)
	}
}

// refuseUnsupported refuses the keys that no listener can honour.
func (l *loader) refuseUnsupported() error {
	if len(l.Listeners) == 0 {
		return nil
	}
	return l.scope("").refuseUnsupportedOf(l.sortedKeys()...)
}

func (s scope) refuseUnsupportedOf(names ...string) error {
	for _, key := range names {
		name := s.name(key)
		if r, refused := keys.Refused(name, s.Keys[name], keys.Port); refused {
			return refuse(name, r.Reason, r.Remedy)
		}
	}
	return nil
}

// checkUnread looks at the security keys that were not needed. It refuses those that would leave
// a listener less protected than the configuration suggests, and adds the others to Unused.
func (l *loader) checkUnread() error {
	for _, name := range l.sortedKeys() {
		prefix, key := keys.Split(name)
		k, _ := keys.Find(key)
		value := strings.TrimSpace(l.Keys[name])
		relevant := k.Security() || key == protocolMapKey
		if l.read[name] || !relevant || k.By == 0 || value == "" || prefix == "" && strings.EqualFold(value, k.Default) {
			continue
		}
		if name == clientAuthKey && len(l.Listeners) > 0 && !slices.ContainsFunc(l.Listeners, func(n string) bool { return hasTLS(l.scope(n).protocol()) }) {
			return refuse(name, "no listener uses TLS, so no client would be asked for a certificate", "give a listener the protocol SSL, or remove the key")
		}
		if prefix != "" && len(l.Listeners) > 0 {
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
