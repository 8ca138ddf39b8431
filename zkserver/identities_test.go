package zkserver

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
)

// own creates a node that only the client may use, and checks whom its ACL names.
func (c *rawClient) own(path, scheme, id string) {
	c.t.Helper()
	c.must(zkwire.OpCreate, (&zkwire.CreateRequest{Path: path, ACL: []ACL{entry(PermAll, "auth", "")}}).Append(nil))
	if acl := c.must(zkwire.OpGetACL, zkwire.AppendString(nil, path)).ACLs(); !slices.Equal(acl, []ACL{entry(PermAll, scheme, id)}) {
		c.t.Errorf("the ACL of %s is %v", path, acl)
	}
}

func (c *rawClient) refused(want zkwire.Err, op int32, body []byte) {
	c.t.Helper()
	if err, _ := c.do(op, body); err != want {
		c.t.Errorf("op %d: %v, want %v", op, err, want)
	}
}

func TestCertificateIdentities(t *testing.T) {
	certs, pool := map[string][]tls.Certificate{}, x509.NewCertPool()
	for _, name := range []string{"server", "kafka", "other", "admin"} {
		path := pemPair(t, name)
		pair, err := tls.LoadX509KeyPair(path, path)
		if err != nil {
			t.Fatal(err)
		}
		certs[name] = []tls.Certificate{pair}
		pool.AddCert(pair.Leaf)
	}
	s := serverFor(t, Options{Clock: NewManualClock(), Access: Access{X509: true, X509Super: "CN=admin"}})
	as := func(name string, check tls.ClientAuthType) *rawClient {
		l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: certs["server"], ClientCAs: pool, ClientAuth: check})
		if err != nil {
			t.Fatal(err)
		}
		go s.Serve(l)
		var nc net.Conn
		if nc, err = tls.Dial("tcp", l.Addr().String(), &tls.Config{RootCAs: pool, Certificates: certs[name]}); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { nc.Close() })
		c := &rawClient{t: t, nc: nc}
		if !c.connect(zkwire.ConnectRequest{Timeout: 10000, Password: make([]byte, 16)}) {
			t.Fatalf("%s gets no session", name)
		}
		return c
	}
	const verified = tls.VerifyClientCertIfGiven
	auth := (&zkwire.AuthRequest{Scheme: "x509"}).Append(nil)
	as("kafka", verified).own("/a", "x509", "CN=kafka")
	as("kafka", verified).set("/a", "again")
	as("kafka", verified).must(zkwire.OpAuth, auth)
	as("admin", verified).set("/a", "super")
	as("other", verified).refused(zkwire.ErrNoAuth, zkwire.OpGetData, pathBody("/a"))
	as("kafka", tls.RequestClientCert).refused(zkwire.ErrNoAuth, zkwire.OpGetData, pathBody("/a"))
	as("none", verified).refused(zkwire.ErrAuthFailed, zkwire.OpAuth, auth)
}

func TestSASL(t *testing.T) {
	jaas := zooCfg(t, `Client { a.B required user_client="x"; };
Server { // user_gone="x"
  org.apache.zookeeper.server.auth.DigestLoginModule required
  user_kafka="a;b}" user_other = plain /* too */ user_admin="x" user_super="x";
};`)
	for required, refusal := range map[bool]zkwire.Err{false: zkwire.ErrAuthFailed, true: zkwire.ErrSessionClosedNeedsSASL} {
		cfg, err := ParseZooCfg(zooCfg(t, fmt.Sprint("dataDir=/x\nclientPort=1\nsuperUser=admin\nsessionRequireClientSASLAuth=", required,
			"\nauthProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider")), "-Djava.security.auth.login.config="+jaas)
		if err != nil || len(cfg.Warnings) > 0 {
			t.Fatal(cfg, err)
		}
		s := serverFor(t, Options{Clock: NewManualClock(), Access: cfg.Options.Access})
		as := func(user, password string, want zkwire.Err) *rawClient {
			c := dial(t, s, 10*time.Second)
			if got, _ := c.login(user, password); got != want {
				t.Errorf("%s: %v, want %v", user, got, want)
			}
			return c
		}
		as("kafka", "a;b}", zkwire.OK).own("/a", "sasl", "kafka")
		as("admin", "x", zkwire.OK).set("/a", "x")
		as("super", "x", zkwire.OK).set("/a", "x")
		as("other", "plain", zkwire.OK).refused(zkwire.ErrNoAuth, zkwire.OpGetData, pathBody("/a"))
		for user, password := range map[string]string{"kafka": "wrong", "nobody": "", "client": "x", "gone": "x"} {
			as(user, password, refusal).gone()
		}
		if required {
			dial(t, s, 10*time.Second).refused(refusal, zkwire.OpGetData, pathBody("/"))
		}
	}
}

func TestJAASThatCannotBe(t *testing.T) {
	for text, want := range map[string]string{
		`Server { com.sun.security.auth.module.Krb5LoginModule required; };`: "Krb5LoginModule is not supported",
		`Server { a.B required user_a="${secret}"; };`:                       "not expanded",
		`Server { a.B required user_a=; };`:                                  "no password",
		`Server { a.B required user_a='secret'; };`:                          "double quotes",
		`Server { a.B required user_a="secret; };`:                           "line 1",
		`Server { a.B required user_a="secret";`:                             "does not end",
	} {
		_, err := ParseZooCfg(zooCfg(t, "dataDir=/x\nclientPort=1"), "-Djava.security.auth.login.config="+zooCfg(t, text))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %v, want %q", text, err, want)
		}
	}
}
