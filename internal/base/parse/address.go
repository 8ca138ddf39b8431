package parse

import (
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// Endpoint is a parsed address.
type Endpoint struct {
	Scheme string // as typed, without "://"; it may be the name of a Kafka listener
	Host   string // "" in ":9092"
	Port   int
}

// NoDefaultPort makes Address refuse a host without a port.
const NoDefaultPort = -1

var errAddress = errors.New("give HOST:PORT or a port, with an IPv6 host in brackets")

// Address parses HOST:PORT, SCHEME://HOST:PORT, an http or https URL, a port on 127.0.0.1, or
// a host that gets defaultPort. Whoever connects or listens must call Check on the result.
func Address(text string, defaultPort int) (Endpoint, error) {
	var e Endpoint
	text = strings.TrimSpace(text)
	if scheme, rest, ok := strings.Cut(text, "://"); ok {
		if scheme == "" {
			return e, errAddress
		}
		e.Scheme, text = scheme, strings.TrimSuffix(rest, "/")
		if e.names("HTTP", "HTTPS") { // the address of any page of the dashboard will do
			text, _, _ = strings.Cut(text, "/")
		}
	}
	switch isNumber := strings.Trim(text, "0123456789") == ""; {
	case text == "", isNumber && e.Scheme != "", strings.ContainsAny(text, "/@,"), strings.ContainsFunc(text, unicode.IsSpace):
		return e, errAddress
	case isNumber:
		text = "127.0.0.1:" + text
	case defaultPort != NoDefaultPort && (!strings.Contains(text, ":") || strings.HasSuffix(text, "]")):
		text += ":" + strconv.Itoa(defaultPort)
	}
	host, port, err := net.SplitHostPort(text)
	if err != nil {
		return e, errAddress
	}
	e.Host = host
	if e.Port, err = strconv.Atoi(port); err != nil || e.Port < 0 || e.Port > 65535 {
		return e, errors.New("give a port from 0 to 65535")
	}
	return e, nil
}

// PlainAddress returns HOST:PORT for a port that has neither TLS nor SASL, or whose
// security does not depend on its address.
func PlainAddress(text string) (string, error) {
	e, err := Address(text, NoDefaultPort)
	if err != nil {
		return "", err
	}
	if err := e.Check(false, false); err != nil {
		return "", fmt.Errorf("%w; give %s", err, e)
	}
	return e.String(), nil
}

// ZooKeeperServer parses one server of zookeeper.connect, from which the chroot has been cut.
func ZooKeeperServer(text string) (Endpoint, error) {
	e, err := Address(text, 2181)
	if err == nil && (e.Host == "" || e.Port == 0) {
		err = errors.New("give HOST:PORT with a port from 1 to 65535")
	}
	return e, err
}

// IsLoopback reports whether host is localhost or a loopback IP address.
func IsLoopback(host string) bool { return host == "localhost" || net.ParseIP(host).IsLoopback() }

// String returns HOST:PORT.
func (e Endpoint) String() string { return net.JoinHostPort(e.Host, strconv.Itoa(e.Port)) }

// Check returns an error if the scheme promises more than a connection with these protections has.
func (e Endpoint) Check(tls, sasl bool) error {
	switch {
	case !tls && e.names("SSL", "TLS", "MTLS", "HTTPS"):
		return fmt.Errorf("%s:// does not turn on TLS", e.Scheme)
	case !sasl && e.names("SASL"):
		return fmt.Errorf("%s:// does not turn on SASL", e.Scheme)
	}
	return nil
}

// names reports whether the scheme has one of the words, as SASL_SSL and EXTERNAL_SSL have SSL.
func (e Endpoint) names(words ...string) bool {
	parts := strings.FieldsFunc(strings.ToUpper(e.Scheme), func(r rune) bool { return !unicode.IsLetter(r) })
	return slices.ContainsFunc(parts, func(part string) bool { return slices.Contains(words, part) })
}
