package configkeys

import (
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/spelling"
)

// ListenerPrefix begins the name of a key for one listener.
const ListenerPrefix = "listener.name."

// The supported values of authorizer.class.name. The second is the authorizer of Kafka 0.9 to 2.3.
// It has the same keys, znodes and rules, and from 2.4 to 2.8 it delegates to the first.
const (
	ACLAuthorizer       = "kafka.security.authorizer.AclAuthorizer"
	simpleACLAuthorizer = "kafka.security.auth.SimpleAclAuthorizer"
)

// maxNameLength exceeds the length of every key in the table. It keeps Split from hashing each suffix of a huge name.
const maxNameLength = 128

// Split splits listener.name.PREFIX.KEY, where PREFIX is LISTENER or LISTENER.MECHANISM.
// If no known key ends the name, PREFIX is one word. Other names have an empty prefix.
func Split(name string) (prefix, key string) {
	rest, ok := strings.CutPrefix(name, ListenerPrefix)
	if !ok {
		return "", name
	}
	for i := max(0, len(rest)-maxNameLength); i < len(rest); i++ {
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

// Hidden is printed in place of a secret.
const Hidden = "(hidden)"

// Printable returns the value of a key, or Hidden if it may be or contain a secret.
func Printable(name, value string) string {
	if _, joined := JoinedSecret(name, value); joined || value != "" && Secret(name) {
		return Hidden
	}
	return value
}

// securityRefusals has the unsupported security features (docs/security.md#unsupported-features).
// They stop the start only of a node that would use them.
// A name that ends in * stands for all other keys that begin like it.
var securityRefusals = map[string]Refusal{
	"authorizer.class.name": {Port, "only " + ACLAuthorizer + " and " + simpleACLAuthorizer + " are supported, and ignoring the key would let every client do everything",
		"give one of them, or use Kafka's brokers", except(ACLAuthorizer, simpleACLAuthorizer)},
	"principal.builder.class": {Port, noJava, "remove the key; ssl.principal.mapping.rules can rename certificates", nil},
	"authorizer.zookeeper.*":  {Port, "the authorizer always reads ACLs from the servers in zookeeper.connect", realBrokers, nil},
	"sasl.server.callback.handler.class": {Port, noJava, "remove the key, and list the users in the JAAS entry or use SCRAM", except(
		kafkaSecurity+"plain.internals.PlainServerCallbackHandler", kafkaSecurity+"oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler")},
	"sasl.login.callback.handler.class": {Port, noJava, useJAAS,
		except(kafkaSecurity + "oauthbearer.internals.unsecured.OAuthBearerUnsecuredLoginCallbackHandler")},
	"sasl.client.callback.handler.class": {Port, noJava, useJAAS, nil},
	"sasl.login.class":                   {Port, noJava, useJAAS, nil},
	"sasl.oauthbearer.*":                 {Port, "only unsecured tokens are supported, for tests", "use SCRAM, or Kafka's brokers", nil},
	"delegation.token.master.key":        {Port, "delegation tokens are not supported", realBrokers, nil},
	"delegation.token.secret.key":        {Port, "delegation tokens are not supported", realBrokers, nil},
	"security.providers":                 {Port, noJava, removeKey, nil},
	"ssl.engine.factory.class":           {Port, noJava, removeKey, except(kafkaSecurity + "ssl.DefaultSslEngineFactory")},
	"ssl.keymanager.algorithm":           {Port, noJava, removeKey, nil},
	"ssl.provider":                       {Port, noJava, removeKey, except("SunJSSE")},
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

// Unsupported reports whether a node that needs a key cannot honour it. Unlike Refused it covers
// security features and misspelled names. key is the name as it was meant, without a prefix.
func Unsupported(name, value string) (key string, r Refusal, ok bool) {
	if key, correct := misspelled(name); byName()[key].Security() {
		return key, misspelling(Port, correct), true
	}
	_, key = Split(name)
	r, _ = refusalOf(key)
	return key, r, r.applies(key, value, Port)
}

func misspelling(by Parts, correct string) Refusal {
	return Refusal{by, "this looks like a misspelled security key", "write " + correct + ", or remove the key", nil}
}

// misspelled returns the key that an unknown name probably means, or "", and how to write it.
func misspelled(name string) (meant, correct string) {
	_, key := Split(name)
	if _, known := Find(key); known {
		return "", ""
	}
	name = spelling.ASCII(name)
	prefix, key := Split(name)
	if _, known := Find(key); known {
		return key, name + " without invisible characters"
	}
	meant = suggest(key)
	if _, afterMechanism, _ := strings.Cut(key, "."); meant == "" && prefix != "" {
		meant = suggest(afterMechanism)
	}
	if _, key := Split(ListenerPrefix + name); meant == "" && strings.HasPrefix(name, "listen") {
		return key, ListenerPrefix + "LISTENER." + key
	}
	return meant, meant
}
