package zkstore

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/dialmode"
	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/base/parse"
	"github.com/zkcontroller/zkcontroller/internal/security/sasl"
)

// Options configures a Session. Only Servers is required.
type Options struct {
	Servers        []string      // HOST:PORT each
	Chroot         string        // "" or an absolute path; created if missing
	ExistingChroot bool          // fail with ErrNoChroot instead of creating the chroot
	SessionTimeout time.Duration // asked of the server, which may grant another; default 18 s
	ConnectTimeout time.Duration // for the first session; default SessionTimeout
	Auth           []Auth        // sent on every connection
	SecureACL      bool          // zookeeper.set.acl: creator all, world read (spec/controller.md §1.0); requires Auth, SASL or a TLS certificate

	Batch    int // writes in one multi, default 500; 1 is Kafka's own order and count
	InFlight int // requests in flight, default 32

	Log    logrus.FieldLogger                                                // nil discards the log
	Dialer func(ctx context.Context, network, addr string) (net.Conn, error) // default net.Dialer

	TLS  *tls.Config // applied to what Dialer returns; nil is plaintext
	SASL *Login      // logs in on every connection; nil is no SASL

	Kerberos *sasl.Login // takes the place of SASL
	Mode     dialmode.Mode
	ACL      func(path string) []ACL // of each new node, in place of Kafka's rule

	// OnReadOnly allows a session with a member in read-only mode, and is called before Dial returns one.
	OnReadOnly func(server string)

	addresses *addresses // nil if the user has given a Dialer
}

// Auth is one credential, such as {"digest", "user:password"}.
type Auth struct {
	Scheme string // such as "digest"; required
	Data   []byte // such as "USER:PASSWORD"; required
}

const (
	defaultSessionTimeout = 18 * time.Second
	defaultBatch          = 500
	defaultInFlight       = 32
)

// withDefaults validates the options and fills in defaults.
func (o Options) withDefaults() (Options, error) {
	if len(o.Servers) == 0 {
		return o, errors.New("ZooKeeper: no servers given (HOST:PORT[,HOST:PORT…][/chroot])")
	}
	for _, s := range o.Servers {
		if err := checkServer(s); err != nil {
			return o, err
		}
	}
	chroot, err := cleanChroot(o.Chroot)
	if err != nil {
		return o, err
	}
	o.Chroot = chroot
	if o.SessionTimeout <= 0 {
		o.SessionTimeout = defaultSessionTimeout
	}
	if o.ConnectTimeout <= 0 {
		o.ConnectTimeout = o.SessionTimeout
	}
	o.Batch = orDefault(o.Batch, defaultBatch)
	o.InFlight = orDefault(o.InFlight, defaultInFlight)
	if o.Dialer == nil {
		a := cmp.Or(o.addresses, newAddresses())
		o.Dialer, o.addresses = a.dial, a
	}
	if o.usesKerberos() {
		o.SASL = &Login{User: o.Kerberos.User()}
	}
	o.Log = logging.OrDiscard(o.Log)
	return o, nil
}

func orDefault(n, d int) int {
	if n <= 0 {
		return d
	}
	return n
}

// ParseConnect parses zookeeper.connect: HOST:PORT[,HOST:PORT…][/chroot]. A host without
// a port gets 2181, as in Kafka, and a port alone is on 127.0.0.1. IPv6 hosts go in brackets.
func ParseConnect(s string) (servers []string, chroot string, err error) {
	hosts := s
	if i := strings.IndexByte(s, '/'); i >= 0 {
		hosts, chroot = s[:i], s[i:]
	}
	if chroot, err = cleanChroot(chroot); err != nil {
		return nil, "", fmt.Errorf("zookeeper connect string %q: %w", s, err)
	}
	for _, h := range strings.Split(hosts, ",") {
		if h = strings.TrimSpace(h); h == "" {
			continue
		}
		e, err := parse.ZooKeeperServer(h)
		if err != nil {
			return nil, "", fmt.Errorf("zookeeper connect string %q: server %q: %w", s, h, err)
		}
		servers = append(servers, e.String())
	}
	if len(servers) == 0 {
		return nil, "", fmt.Errorf("zookeeper connect string %q names no server; write HOST:PORT[,HOST:PORT…][/chroot]", s)
	}
	return servers, chroot, nil
}

func checkServer(s string) error {
	host, port, err := net.SplitHostPort(s)
	if err != nil {
		return fmt.Errorf("server %q: %w; write HOST:PORT, IPv6 as [ADDRESS]:PORT", s, err)
	}
	if n, err := strconv.Atoi(port); host == "" || err != nil || n < 1 || n > 65535 {
		return fmt.Errorf("server %q: want HOST:PORT with a port from 1 to 65535", s)
	}
	return nil
}

// cleanChroot validates a chroot and removes trailing slashes. The root becomes "".
func cleanChroot(s string) (string, error) {
	s = strings.TrimRight(s, "/")
	if s == "" {
		return "", nil
	}
	if s[0] != '/' {
		return "", fmt.Errorf("chroot %q must begin with /", s)
	}
	for _, part := range strings.Split(s[1:], "/") {
		if part == "" || part == "." || part == ".." || strings.ContainsAny(part, "\x00,") {
			return "", fmt.Errorf("chroot %q is not a ZooKeeper path", s)
		}
	}
	return s, nil
}
