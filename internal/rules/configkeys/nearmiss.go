package configkeys

import (
	"regexp"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/base/spelling"
)

// Node is what NearMiss needs to know about the rest of a configuration.
type Node struct {
	Parts      Parts
	Secured    bool // one of its listeners uses TLS or SASL
	Authorizer bool // it has an authorizer
	ClientAuth bool // it requires client certificates
}

// NearMiss reports whether a line was probably meant to protect the node, but does not set
// the key that would. Unlike Unsupported it looks at values too, and so finds keys that are
// damaged beyond a typo. Kafka would ignore such a line, and start open.
func NearMiss(name, value string, n Node) (Refusal, bool) {
	if r, ok := joined(name, value, "=", n.needs); ok {
		return r, true
	}
	if k, ok := Find(meantBy(name, value, n)); ok && n.needs(k) {
		return misspelling(n.Parts, k.Name), true
	}
	return Refusal{}, false
}

// needs reports whether the node would be less protected without the key.
func (n Node) needs(k Key) bool {
	switch k.Name {
	case "zookeeper.set.acl", "zookeeper.ssl.client.enable":
		return n.Parts&ZooKeeperClient != 0
	case "authorizer.class.name", "listeners", "listener.security.protocol.map":
		return n.Parts&Port != 0
	}
	// A node may publish the value that a secret has joined, such as its rack.
	return n.Parts&Port != 0 && (k.Secret() || n.Secured && k.Security() && k.By != 0)
}

// joined reports whether the line of a wanted key has become part of a value.
// separator is what follows the key on that line.
func joined(name, value, separator string, wanted func(Key) bool) (Refusal, bool) {
	if strings.HasSuffix(name, "jaas.config") { // its options may be named like keys
		value = value[strings.LastIndexByte(value, ';')+1:]
	}
	if strings.Contains(value, separator) {
		for _, k := range table {
			if spelling.AssignsWith(value, k.Name, separator) && wanted(k) {
				return Refusal{Reason: k.Name + " " + spelling.Joined, Remedy: spelling.Separate}, true
			}
		}
	}
	return Refusal{}, false
}

var (
	// protective matches the letters of values that switch a protection on.
	protective = regexp.MustCompile(`ssl|sasl|^(true|required|requested)$`)
	// clientAuth matches the letters of a line with another name for ssl.client.auth, or with only its value.
	clientAuth = regexp.MustCompile(`^((kafka|zkc)?(listener.*)?(ssl|tls)?clientauth[a-z]*(required|requested|need|want|true)|required|requested)$`)
)

// meantBy returns the key that a line with a protective value was meant to set, or "".
func meantBy(name, value string, n Node) string {
	_, key := Split(name)
	_, known := Find(key)
	if strings.HasPrefix(name, "log4j.") {
		return ""
	}
	if !n.Authorizer && strings.Contains(name+value, "AclAuthorizer") && (!known || strings.Contains(value, "kafka.security.")) {
		return "authorizer.class.name"
	}
	if known {
		return ""
	}
	letters := spelling.Letters(value)
	if !n.ClientAuth && clientAuth.MatchString(spelling.Letters(name)+letters) {
		return "ssl.client.auth"
	}
	if !protective.MatchString(letters) {
		return ""
	}
	switch meant := suggest(strings.TrimPrefix(name, "ZKC_")); meant {
	case "listeners", "listener.security.protocol.map", "ssl.client.auth", "zookeeper.set.acl", "zookeeper.ssl.client.enable":
		return meant
	}
	return ""
}

// JoinedSecret reports whether the line of a secret key has become part of a value,
// which must then not be printed.
func JoinedSecret(name, value string) (Refusal, bool) {
	if r, ok := joined(name, value, "=", Key.Secret); ok {
		return r, true
	}
	return joined(name, reference.ReplaceAllString(value, ""), ":", Key.Secret)
}

// reference matches text such as ${file:PATH:KEY}, whose file may be named like a key.
var reference = regexp.MustCompile(`\$\{[^}]*\}`)
