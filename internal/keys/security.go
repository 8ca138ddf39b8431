package keys

import (
	"slices"
	"strings"
)

// ListenerPrefix begins the name of a key for one listener.
const ListenerPrefix = "listener.name."

// ACLAuthorizer is the only supported value of authorizer.class.name.
const ACLAuthorizer = "kafka.security.authorizer.AclAuthorizer"

// Split splits listener.name.PREFIX.KEY, where PREFIX is LISTENER or LISTENER.MECHANISM.
// If no known key ends the name, PREFIX is one word. Other names have an empty prefix.
func Split(name string) (prefix, key string) {
	rest, ok := strings.CutPrefix(name, ListenerPrefix)
	if !ok {
		return "", name
	}
	for i := range len(rest) {
		if _, known := OfKafka(rest[i+1:]); rest[i] == '.' && known {
			return rest[:i], rest[i+1:]
		}
	}
	prefix, key, _ = strings.Cut(rest, ".")
	return prefix, key
}

// Security reports whether the key configures TLS, SASL or authorization on Kafka's listeners.
func (k Key) Security() bool {
	return slices.ContainsFunc([]string{
		"ssl.", "sasl.", "security.", "authorizer.", "principal.", "delegation.token.", "super.users", "allow.everyone.",
		"connections.max.reauth.", "connection.failed.authentication.",
	}, func(prefix string) bool { return strings.HasPrefix(k.Name, prefix) })
}

// ReadAtStart reports whether a key, with any prefix, defines the listeners or their security.
// Kafka can change some of these at run time; emulated brokers cannot.
func ReadAtStart(name string) bool {
	_, key := Split(name)
	k, _ := OfKafka(key)
	return k.Security() || k.Is(Fixed)
}

// Secret reports whether the value of a key must never be printed. That includes
// unknown keys, which may be misspelled passwords or belong to a plug-in.
func Secret(name string) bool {
	_, key := Split(name)
	k, known := Find(key)
	return !known || k.Secret()
}

// securityRefusals has the unsupported security features (spec/security.md §12).
// A name that ends in * stands for all other keys that begin like it.
var securityRefusals = map[string]Refusal{
	"authorizer.class.name": {Port, "only " + ACLAuthorizer + " is supported, and without an authorizer everybody may do everything",
		"give that class, or use Kafka's brokers", except(ACLAuthorizer)},
	"authorizer.zookeeper.*":  {Port, "ACLs are read through the session of zookeeper.connect", realBrokers, nil},
	"principal.builder.class": {Port, noJava, "remove the key; ssl.principal.mapping.rules can rename certificates", nil},
	"sasl.server.callback.handler.class": {Port, noJava, "remove the key, and list the users in the JAAS entry or use SCRAM", except(
		kafkaSecurity+"plain.internals.PlainServerCallbackHandler", kafkaSecurity+"oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler")},
	"sasl.login.callback.handler.class": {Port, noJava, useJAAS,
		except(kafkaSecurity + "oauthbearer.internals.unsecured.OAuthBearerUnsecuredLoginCallbackHandler")},
	"sasl.client.callback.handler.class": {Port, noJava, useJAAS, nil},
	"sasl.login.class":                   {Port, noJava, useJAAS, nil},
	"sasl.login.*":                       {Port, "tokens are issued for each login, not fetched or refreshed", removeKey, nil},
	"sasl.kerberos.*":                    {Port, "Kerberos is not supported", realBrokers, nil},
	"sasl.oauthbearer.*":                 {Port, "only unsecured tokens are supported, for tests", "use SCRAM, or Kafka's brokers", nil},
	"delegation.token.*":                 {Port, "delegation tokens are not supported", realBrokers, nil},
	"security.providers":                 {Port, noJava, removeKey, nil},
	"ssl.allow.*":                        {Port, "stores cannot be changed at run time", removeKey, nil},
	"ssl.engine.factory.class":           {Port, noJava, removeKey, except(kafkaSecurity + "ssl.DefaultSslEngineFactory")},
	"ssl.keymanager.algorithm":           {Port, noJava, removeKey, nil},
	"ssl.provider":                       {Port, noJava, removeKey, except("SunJSSE")},
	"ssl.secure.random.implementation":   {Port, noJava, removeKey, nil},
	"ssl.trustmanager.algorithm":         {Port, noJava, removeKey, nil},
}

const (
	kafkaSecurity = "org.apache.kafka.common.security."
	noJava        = "Java classes cannot be loaded"
	removeKey     = "remove the key"
	useJAAS       = "remove the key, and give the credentials in the JAAS entry"
)

func except(accepted ...string) func(string) bool {
	return func(value string) bool { return !slices.Contains(accepted, strings.TrimSpace(value)) }
}

// securityRefusal returns the refusal of a key without prefix.
func securityRefusal(key string) (Refusal, bool) {
	if r, ok := securityRefusals[key]; ok {
		return r, true
	}
	for pattern, r := range securityRefusals {
		if start, ok := strings.CutSuffix(pattern, "*"); ok && strings.HasPrefix(key, start) {
			return r, true
		}
	}
	return Refusal{}, false
}

// misspelled returns a refusal if an unknown name is probably meant to be a security key.
func misspelled(name string) (Refusal, bool) {
	const reason = "this looks like a misspelled security key"
	prefix, key := Split(name)
	if _, known := Find(key); known {
		return Refusal{}, false
	}
	meant := suggest(key)
	if _, afterMechanism, _ := strings.Cut(key, "."); meant == "" && prefix != "" {
		meant = suggest(afterMechanism)
	}
	if byName()[meant].Security() {
		return Refusal{Port, reason, "write " + meant + ", or remove the key", nil}, true
	}
	if _, key := Split(ListenerPrefix + name); strings.HasPrefix(name, "listen") && byName()[key].Security() {
		return Refusal{Port, reason, "write " + ListenerPrefix + "LISTENER." + key, nil}, true
	}
	return Refusal{}, false
}
