package keystore

import (
	"crypto/tls"
	"fmt"
	"slices"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/security/tlsconn"
)

// Error says which key cannot be used, and why.
type Error struct{ Key, Reason, Remedy string }

// Error returns key, reason and remedy in one line.
func (e *Error) Error() string { return e.Key + ": " + e.Reason + "; " + e.Remedy }

// The prefixes of the two sets of TLS keys.
const (
	Kafka     = "ssl."
	ZooKeeper = "zookeeper.ssl."
)

// settings gives access to the keys of one prefix, by their names without it.
type settings struct {
	prefix  string
	lookup  func(key string) (value string, given bool)
	decoder Decoder
}

func (s settings) get(name string) string {
	if value, given := s.lookup(s.prefix + name); given {
		return value
	}
	return ""
}

func (s settings) list(name string) []string {
	return strings.Fields(strings.ReplaceAll(s.get(name), ",", " "))
}

func (s settings) refuse(name, reason, remedy string) error {
	return &Error{s.prefix + name, reason, remedy}
}

// Client returns a client's configuration from the keys with the prefix Kafka or ZooKeeper.
// lookup gets full names and reports false for keys that are not set. Every error is an *Error.
func Client(prefix string, lookup func(key string) (value string, given bool), decoder Decoder) (*tls.Config, error) {
	s := settings{prefix, lookup, decoder}
	return s.config(s.setHostCheck)
}

// config applies the keys that clients and servers share, and then setPeerCheck.
func (s settings) config(setPeerCheck func(*tls.Config) error) (*tls.Config, error) {
	c := &tls.Config{}
	if err := s.refuseUnsupported(); err != nil {
		return nil, err
	}
	for _, set := range []func(*tls.Config) error{s.setVersions, s.setCipherSuites, s.setCertificate, s.setRoots, setPeerCheck} {
		if err := set(c); err != nil {
			return nil, err
		}
	}
	return c, nil
}

func (s settings) refuseUnsupported() error {
	const java, revocation = "Java classes and providers cannot be loaded", "certificates cannot be checked for revocation"
	for _, k := range []struct{ name, accepted, reason string }{
		{"engine.factory.class", "org.apache.kafka.common.security.ssl.DefaultSslEngineFactory", java},
		{"provider", "SunJSSE", java},
		{"keymanager.algorithm", "SunX509", java},
		{"trustmanager.algorithm", "PKIX", java},
		{"crl.enable", "false", revocation},
		{"ocsp.enable", "false", revocation},
	} {
		if value := s.get(k.name); value != "" && !strings.EqualFold(value, k.accepted) {
			return s.refuse(k.name, k.reason, "remove the key to accept that")
		}
	}
	for _, name := range []string{"keystore.type", "truststore.type"} {
		if !slices.Contains([]string{"", "JKS", "PKCS12", "PEM"}, strings.ToUpper(s.get(name))) {
			return s.refuse(name, "this type of store is not supported", convert)
		}
	}
	return nil
}

// setVersions skips versions before 1.2 in a list, as current Java does.
func (s settings) setVersions(c *tls.Config) error {
	const remedy = "give TLSv1.2 or TLSv1.3"
	protocol, enabled := s.get("protocol"), s.list("enabled.protocols")
	if !slices.Contains([]string{"", "TLS", "TLSv1.2", "TLSv1.3"}, protocol) {
		return s.refuse("protocol", "this TLS version is not supported", remedy)
	}
	if len(enabled) == 0 {
		enabled = []string{"TLSv1.2", "TLSv1.3"}
		if protocol == "TLSv1.2" || protocol == "TLSv1.3" && s.prefix == ZooKeeper {
			enabled = []string{protocol}
		}
	}
	var versions []uint16
	for _, name := range enabled {
		switch name {
		case "TLSv1.2":
			versions = append(versions, tls.VersionTLS12)
		case "TLSv1.3":
			versions = append(versions, tls.VersionTLS13)
		case "TLSv1", "TLSv1.1":
		default:
			return s.refuse("enabled.protocols", name+" is not a supported TLS version", remedy)
		}
	}
	if len(versions) == 0 {
		return s.refuse("enabled.protocols", "TLS versions before 1.2 are not supported", remedy)
	}
	c.MinVersion, c.MaxVersion = slices.Min(versions), slices.Max(versions)
	return nil
}

// setCipherSuites never lets a connection use a suite that is not listed. Go cannot restrict
// what it offers in TLS 1.3, so that version stays on only if all of its suites are listed.
func (s settings) setCipherSuites(c *tls.Config) error {
	names := s.list("cipher.suites")
	if len(names) == 0 {
		return nil
	}
	var missing []string
	for _, suite := range tls.CipherSuites() {
		listed, isTLS13 := slices.Contains(names, suite.Name), slices.Contains(suite.SupportedVersions, tls.VersionTLS13)
		if isTLS13 && !listed {
			missing = append(missing, suite.Name)
			c.MaxVersion = tls.VersionTLS12
		} else if !isTLS13 && listed {
			c.CipherSuites = append(c.CipherSuites, suite.ID)
		}
	}
	if len(c.CipherSuites) == 0 {
		c.MinVersion = tls.VersionTLS13
	}
	if c.MinVersion <= c.MaxVersion {
		return nil
	}
	remedy := "add an ECDHE suite for TLS 1.2"
	if len(missing) > 0 {
		remedy += fmt.Sprintf(", or %s for TLS 1.3, whose suites cannot be chosen singly", strings.Join(missing, ","))
	}
	return s.refuse("cipher.suites", "no enabled TLS version can be limited to these suites", remedy)
}

func (s settings) setHostCheck(c *tls.Config) error {
	const name = "endpoint.identification.algorithm"
	switch value, given := s.lookup(s.prefix + name); {
	case !given, strings.EqualFold(value, "https"):
	case value == "":
		tlsconn.AcceptAnyHost(c)
	default:
		return s.refuse(name, "unknown algorithm", "give https, or an empty value to accept any host name")
	}
	return nil
}
