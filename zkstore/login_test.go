package zkstore_test

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/tests/certtest"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

var kafkaUser = &zkstore.Login{User: "kafka", Password: "s3cr3t"}

func lockedAccess(enforce ...string) zkserver.Access {
	return zkserver.Access{X509: true, SASL: true, SASLUsers: map[string]string{"kafka": "s3cr3t", "other": "s3cr3t"}, Enforce: enforce}
}

// serve starts a server on loopback, with TLS unless conf is nil.
func serve(t *testing.T, access zkserver.Access, conf *tls.Config) []string {
	return serveThrough(t, access, func(l net.Listener) net.Listener {
		if conf == nil {
			return l
		}
		return tls.NewListener(l, conf)
	})
}

func serveThrough(t *testing.T, access zkserver.Access, wrap func(net.Listener) net.Listener) []string {
	t.Helper()
	server, err := zkserver.New(zkserver.Options{Access: access, MaxSessionTimeout: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { server.Close() })
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go server.Serve(wrap(l))
	return []string{l.Addr().String()}
}

func mutual(t *testing.T, ca *certtest.Authority, options ...certtest.Option) *tls.Config {
	conf := ca.Config(ca.Issue(t, "zookeeper", options...))
	conf.ClientAuth = tls.RequireAndVerifyClientCert
	return conf
}

func TestBothConnectionsLogInAgain(t *testing.T) {
	ca := certtest.NewAuthority(t)
	for scheme, login := range map[string]*zkstore.Login{"x509": nil, "sasl": kafkaUser} {
		proxy := testenv.NewProxy(t, serve(t, lockedAccess(scheme), mutual(t, ca))[0])
		box := newInbox()
		s := open(t, zkstore.Options{Servers: []string{proxy.Addr()}, Chroot: "/kafka", SessionTimeout: time.Minute,
			SecureACL: true, TLS: ca.Config(ca.Issue(t, "kafka")), SASL: login}, box.notify)
		paths := grow(t, s, 30)
		before := s.Stats().Requests
		read(t, s, gets(paths, true)...)
		if n := s.Stats().Requests - before; n >= int64(len(paths)) {
			t.Errorf("%s: %d requests, so the bulk connection was not used", scheme, n)
		}
		proxy.Drop()
		await(t, "a new connection", func() bool { return s.Stats().Disconnects > 0 && s.State() == zkstore.Connected })
		mustApply(t, s, zkpaths.Unfenced, set(paths[0], "again", 0))
		box.await(t, zkpaths.Notice{Type: zkpaths.NodeDataChanged, Path: paths[0]})
	}
}

func TestRefusalsEndDial(t *testing.T) {
	ca, foreign := certtest.NewAuthority(t), certtest.NewAuthority(t)
	plain, secured := serve(t, lockedAccess(), nil), serve(t, lockedAccess(), mutual(t, ca))
	enforcing := serve(t, lockedAccess("sasl"), nil)
	good, wrong := ca.Config(ca.Issue(t, "kafka")), &zkstore.Login{User: "kafka", Password: "bad-s3cr3t"}
	// By default Go withholds a certificate whose issuer the server does not list.
	insistent := ca.Config(foreign.Issue(t, "kafka"))
	insistent.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &insistent.Certificates[0], nil }
	for _, tc := range []struct {
		name    string
		servers []string
		tls     *tls.Config
		sasl    *zkstore.Login
		want    string
	}{
		{"L-084 no certificate", secured, ca.Config(), nil, "requires a client certificate"},
		{"L-084 foreign certificate", secured, insistent, nil, "(unknown certificate authority)"},
		{"L-084 expired certificate", secured, ca.Config(ca.Issue(t, "kafka", certtest.Expired)), nil, "as expired"},
		{"L-087 no login", enforcing, nil, nil, "requires a login"},
		{"L-088 TLS to the plaintext port", plain, good, nil, "does not speak TLS"},
		{"L-088 L-090 plaintext to the TLS port", secured, nil, nil, "the port speaks TLS"},
		{"L-091 foreign server", serve(t, lockedAccess(), mutual(t, foreign)), good, nil, "unknown authority"},
		{"L-091 another host", serve(t, lockedAccess(), mutual(t, ca, certtest.Hosts("other.test"))), good, nil, "not for the host 127.0.0.1"},
		{"L-091 expired server", serve(t, lockedAccess(), mutual(t, ca, certtest.Expired)), good, nil, "expired on"},
		{"L-092 wrong password", secured, good, wrong, `refused the SASL user "kafka"`},
		{"L-092 on two servers", []string{plain[0], enforcing[0]}, nil, wrong, `refused the SASL user "kafka"`},
		{"server without SASL", serve(t, zkserver.Access{}, nil), nil, kafkaUser, "does not offer SASL"},
		{"certificate not asked for", serve(t, lockedAccess(), ca.Config(ca.Issue(t, "zookeeper"))), good, nil, "no identity in this process, which is x509:CN=kafka"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			opt := zkstore.Options{Servers: tc.servers, TLS: tc.tls, SASL: tc.sasl, SecureACL: true, SessionTimeout: time.Minute}
			s, err := zkstore.Dial(t.Context(), opt, nil)
			if err == nil {
				s.Close(t.Context())
			}
			if !errors.Is(err, zkstore.ErrRefused) || !strings.Contains(err.Error(), tc.want) || strings.Contains(fmt.Sprintf("%v %+v", err, opt), "s3cr3t") {
				t.Errorf("%v, want %q", err, tc.want)
			}
		})
	}
}

func TestOneRefusingServerDoesNotEndDial(t *testing.T) {
	bad, good := serve(t, zkserver.Access{}, nil)[0], serve(t, lockedAccess(), nil)[0]
	var tried atomic.Bool
	open(t, zkstore.Options{Servers: []string{bad, good}, SASL: kafkaUser, SessionTimeout: time.Minute,
		Dialer: func(ctx context.Context, network, _ string) (net.Conn, error) { // servers are shuffled
			if tried.Swap(true) {
				return new(net.Dialer).DialContext(ctx, network, good)
			}
			return new(net.Dialer).DialContext(ctx, network, bad)
		}}, nil)
}

// Each attempt renews the session on the server. It must not keep /controller for a client that can do nothing.
func TestSessionThatCannotLogInAgainExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		opt := embedded(t, zkserver.Options{Access: lockedAccess()})
		login, dial := *kafkaUser, opt.Dialer
		var first net.Conn
		opt.SASL, opt.SessionTimeout = &login, 10*time.Second
		opt.Dialer = func(ctx context.Context, network, addr string) (net.Conn, error) {
			conn, err := dial(ctx, network, addr)
			if first == nil {
				first = conn
			} else {
				login.Password = "outdated"
			}
			return conn, err
		}
		s := open(t, opt, nil)
		first.Close()
		time.Sleep(time.Minute) // virtual
		if s.State() != zkstore.Expired {
			t.Errorf("the session is %s", s.State())
		}
	})
}

func TestCheckIdentityBySASLAndCertificate(t *testing.T) {
	ca := certtest.NewAuthority(t)
	conf := mutual(t, ca)
	conf.ClientAuth = tls.VerifyClientCertIfGiven
	servers := serve(t, lockedAccess(), conf)
	clients := map[string]zkstore.Options{
		"sasl:kafka":    {TLS: ca.Config(), SASL: kafkaUser},
		"sasl:other":    {TLS: ca.Config(), SASL: &zkstore.Login{User: "other", Password: "s3cr3t"}},
		"x509:CN=kafka": {TLS: ca.Config(ca.Issue(t, "kafka"))},
		"x509:CN=other": {TLS: ca.Config(ca.Issue(t, "other"))},
		"digest:kafka":  {TLS: ca.Config(), Auth: digest("kafka:s3cr3t")},
	}
	for _, owner := range []string{"sasl:kafka", "x509:CN=kafka"} {
		t.Run("L-095 "+owner, func(t *testing.T) {
			as := func(name string) *zkstore.Session {
				opt := clients[name]
				opt.Servers, opt.Chroot, opt.SecureACL, opt.SessionTimeout = servers, "/"+owner, true, time.Minute
				return open(t, opt, nil)
			}
			mustApply(t, as(owner), zkpaths.Unfenced, create("/brokers", ""), create("/brokers/ids", ""))
			for name := range clients {
				err := as(name).CheckIdentity(t.Context())
				if (err == nil) != (name == owner) || err != nil && !strings.Contains(err.Error(), owner+", but this process is "+name) {
					t.Errorf("%s: %v", name, err)
				}
			}
		})
	}
}

// unifiedListener accepts both TLS and plaintext, as client.portUnification does.
// It closes the first connection, like a server that has no quorum yet.
type unifiedListener struct {
	net.Listener
	conf    *tls.Config
	started bool
}

type peekedConn struct {
	net.Conn
	r *bufio.Reader
}

func (c peekedConn) Read(p []byte) (int, error) { return c.r.Read(p) }

func (l *unifiedListener) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		c := peekedConn{conn, bufio.NewReader(conn)}
		switch first, err := c.r.Peek(1); {
		case err != nil || !l.started:
			l.started = true
			c.Close()
		case first[0] == 0x16:
			return tls.Server(c, l.conf), nil
		default:
			return c, nil
		}
	}
}

func TestRestartOfUnifiedPortIsNoRefusal(t *testing.T) {
	ca := certtest.NewAuthority(t)
	for name, client := range map[string]*tls.Config{"plaintext": nil, "TLS": ca.Config()} {
		t.Run(name, func(t *testing.T) {
			servers := serveThrough(t, zkserver.Access{}, func(l net.Listener) net.Listener {
				return &unifiedListener{Listener: l, conf: ca.Config(ca.Issue(t, "zookeeper"))}
			})
			open(t, zkstore.Options{Servers: servers, TLS: client, SessionTimeout: time.Minute}, nil)
		})
	}
}
