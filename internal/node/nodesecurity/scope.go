package nodesecurity

import (
	"strconv"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// scope reads the keys that apply to a listener and a mechanism. Either may be "".
type scope struct {
	*loader
	listener, mechanism string
}

func (l *loader) scope(listener string) scope { return scope{l, strings.ToUpper(listener), ""} }

func (s scope) with(mechanism string) scope { return scope{s.loader, s.listener, mechanism} }

func (s scope) protocol() kafka.SecurityProtocol { return s.protocols[s.listener] }

// own returns the name of key with all prefixes of the scope.
func (s scope) own(key string) string {
	if s.mechanism != "" {
		key = strings.ToLower(s.mechanism) + "." + key
	}
	if s.listener != "" {
		key = configkeys.ListenerPrefix + strings.ToLower(s.listener) + "." + key
	}
	return key
}

// name returns the most specific name under which key is set, or key itself.
func (s scope) name(key string) string {
	for _, name := range []string{s.own(key), s.with("").own(key)} {
		if _, given := s.Keys[name]; given {
			return name
		}
	}
	return key
}

func (s scope) lookup(key string) (value string, given bool) {
	name := s.name(key)
	s.read[name] = true
	value, given = s.Keys[name]
	return strings.TrimSpace(value), given
}

// get returns the value of key, or Kafka's default.
func (s scope) get(key string) string {
	if value, given := s.lookup(key); given {
		return value
	}
	k, _ := configkeys.Find(key)
	return k.Default
}

func (s scope) list(key string) (items []string) {
	for item := range strings.SplitSeq(s.get(key), ",") {
		if item = strings.TrimSpace(item); item != "" {
			items = append(items, item)
		}
	}
	return items
}

func (s scope) number(key string) (int64, error) {
	k, _ := configkeys.Find(key)
	if why := k.Check(s.get(key)); why != "" {
		return 0, s.refuse(key, why, "correct it, or remove it to get the default")
	}
	return strconv.ParseInt(s.get(key), 10, 64)
}

// refuse returns an error that names the listener, in the key or else in the reason.
func (s scope) refuse(key, reason, remedy string) error {
	if s.listener != "" && s.name(key) == key {
		reason += " (listener " + s.listener + ")"
	}
	return refuse(s.name(key), reason, remedy)
}
