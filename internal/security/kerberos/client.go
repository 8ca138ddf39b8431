package kerberos

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"strings"
	"time"

	franz "github.com/twmb/franz-go/pkg/sasl"

	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
)

// Client is the login of one principal. It is safe for concurrent use and needs no closing.
type Client struct {
	who  principal
	conf config
	dns  resolver
	// store is a function so that no printing or marshaling can reach the keys.
	store func() *store
}

// New checks the options of a Krb5LoginModule entry, and reads krb5.conf and the keytab or cache.
// It does not call the KDC. javaFlags is the value of KAFKA_OPTS.
func New(options map[string]string, javaFlags string) (*Client, error) {
	on := func(name string) bool { return strings.EqualFold(options[name], "true") }
	const remedy = "set useKeyTab=true with keyTab and principal, or useTicketCache=true"
	switch {
	case on("useFirstPass") || on("tryFirstPass"):
		return nil, refused(remedy, "the JAAS options useFirstPass and tryFirstPass need a password, which is not supported")
	case strings.EqualFold(options["isInitiator"], "false"):
		return nil, refused("remove it", "the JAAS option isInitiator=false forbids logging in")
	case options["principal"] == "*":
		return nil, refused("name one principal", `the JAAS option principal="*" cannot log in`)
	case options["keyTab"] != "" && !on("useKeyTab"):
		return nil, refused("add useKeyTab=true", "the JAAS option keyTab has no effect alone")
	case options["ticketCache"] != "" && !on("useTicketCache"):
		return nil, refused("add useTicketCache=true", "the JAAS option ticketCache has no effect alone")
	case !on("useKeyTab") && !on("useTicketCache"):
		return nil, refused(remedy, "the Krb5LoginModule entry turns on neither useKeyTab nor useTicketCache, and a password is not supported")
	case on("useKeyTab") && !on("useTicketCache") && (options["keyTab"] == "" || options["principal"] == ""):
		return nil, refused("set both in the JAAS entry", "useKeyTab=true needs the options keyTab and principal")
	}
	conf, err := loadConfig(javaFlags, "/etc/krb5.conf")
	if err != nil {
		return nil, err
	}
	s := &store{kdc: kdc{conf: conf, dns: net.DefaultResolver, now: time.Now, failed: map[route]time.Time{}, silence: map[string]failure{}},
		turn: make(chan struct{}, 1), services: map[principal]*service{}}
	if name := options["principal"]; name != "" {
		s.who = parsePrincipal(name)
		s.who.realm = cmp.Or(s.who.realm, conf.first("libdefaults", "default_realm"))
		if s.who.realm == "" {
			return nil, refused("write NAME@REALM, or set default_realm in krb5.conf", "the principal %q has no realm", name)
		}
		s.keytab, _ = filePath(options["keyTab"])
	}
	if on("useTicketCache") {
		s.cache = cacheName(options["ticketCache"], conf)
		s.who, _, err = readCache(s.cache, s.who, s.now())
	}
	if s.keytab != "" && (s.cache == "" || err != nil) {
		_, err = readKeytab(s.keytab, s.who)
	}
	if err != nil {
		return nil, err
	}
	return &Client{s.who, conf, s.dns, func() *store { return s }}, nil
}

// Principal returns the client's name with its realm.
func (c *Client) Principal() string { return c.who.String() }

// Mechanism returns GSSAPI. server maps the HOST:PORT that is dialed to the server's principal,
// whose realm is optional; see [Client.BrokerName] and [Client.ZooKeeperName].
//
// The session's only challenge returns "done" together with a last token, which must be sent.
func (c *Client) Mechanism(server func(ctx context.Context, address string) (string, error)) franz.Mechanism {
	return mechanism{c, server}
}

type mechanism struct {
	client *Client
	server func(ctx context.Context, address string) (string, error)
}

func (mechanism) Name() string { return "GSSAPI" }

func (m mechanism) Authenticate(ctx context.Context, address string) (franz.Session, []byte, error) {
	ctx, cancel := context.WithTimeout(ctx, loginLimit)
	defer cancel()
	name, err := m.server(ctx, address)
	if err != nil {
		return nil, nil, err
	}
	s, server := m.client.store(), parsePrincipal(name)
	_, host, _ := strings.Cut(server.name, "/")
	server.realm = cmp.Or(server.realm, s.conf.realmOf(host), s.who.realm)
	t, err := s.ticketFor(ctx, server)
	if err != nil {
		return nil, nil, err
	}
	token, sequence, err := initialToken(s.who, t, s.now())
	if err != nil {
		return nil, nil, err
	}
	return session(func(offer []byte) ([]byte, error) {
		choice, ok := answerOffer(offer, t.key, sequence)
		if !ok {
			return nil, refused("check the address, and that the server uses Kerberos and does not demand wrapping (sasl.qop)",
				"the server did not prove that it is %q with a valid Kerberos offer", server)
		}
		s.accepted(server)
		return choice, nil
	}), token, nil
}

// session answers the server's offer.
type session func(offer []byte) ([]byte, error)

func (s session) Challenge(offer []byte) (done bool, choice []byte, err error) {
	choice, err = s(offer)
	return err == nil, choice, err
}

// refused returns an error that trying again will not cure.
func refused(remedy, cause string, args ...any) error {
	return &sasl.LoginError{Cause: fmt.Sprintf(cause, args...), Remedy: remedy}
}
