package zkserver

import (
	"crypto/tls"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
	"github.com/zkcontroller/zkcontroller/internal/security/digestmd5"
	"github.com/zkcontroller/zkcontroller/internal/security/keystore/java"
	"github.com/zkcontroller/zkcontroller/internal/tests/certtest"
)

// login returns the code and the token of the server's last answer.
func (c *rawClient) login(user, password string) (zkwire.Err, []byte) {
	c.t.Helper()
	challenge := c.must(zkwire.OpSASL, zkwire.AppendString(nil, "")).Buffer()
	response, _, err := digestmd5.Respond(string(challenge), user, password, "x")
	if err != nil {
		c.t.Fatal(err)
	}
	code, d := c.do(zkwire.OpSASL, zkwire.AppendString(nil, response))
	return code, d.Buffer()
}

func createWith(path string, acl ...ACL) []byte {
	return (&zkwire.CreateRequest{Path: path, ACL: acl}).Append(nil)
}

func lockedServer(t *testing.T) *Server {
	return serverFor(t, Options{Clock: NewManualClock(), Access: Access{X509: true, SASL: true, SASLUsers: map[string]string{"kafka": "pw"}}})
}

func TestSASLUsers(t *testing.T) {
	s := lockedServer(t)
	t.Run("L-081 owner and others", func(t *testing.T) {
		owner, other := dial(t, s, time.Minute), dial(t, s, time.Minute)
		owner.login("kafka", "pw")
		owner.own("/a", "sasl", "kafka")
		owner.must(zkwire.OpCreate, createWith("/b", entry(PermAll, "auth", ""), entry(PermRead, "world", "anyone")))
		other.refused(zkwire.ErrNoAuth, zkwire.OpGetData, pathBody("/a"))
		other.refused(zkwire.ErrNoAuth, zkwire.OpGetACL, zkwire.AppendString(nil, "/a"))
		other.must(zkwire.OpGetData, pathBody("/b"))
		for _, path := range []string{"/a", "/b"} {
			other.refused(zkwire.ErrNoAuth, zkwire.OpSetData, (&zkwire.SetDataRequest{Path: path, Version: -1}).Append(nil))
		}
	})
	t.Run("L-082 failed login", func(t *testing.T) {
		for user, password := range map[string]string{"kafka": "wrong", "nobody": "pw"} {
			c := dial(t, s, time.Minute)
			if code, token := c.login(user, password); code != zkwire.ErrAuthFailed || token != nil {
				t.Errorf("%s: %v, %q", user, code, token)
			}
			c.gone()
		}
	})
}

func TestCertificateUsers(t *testing.T) {
	ca := certtest.NewAuthority(t)
	conf := ca.Config(ca.Issue(t, "zookeeper"))
	conf.ClientAuth = tls.RequireAndVerifyClientCert
	l, err := tls.Listen("tcp", "127.0.0.1:0", conf)
	if err != nil {
		t.Fatal(err)
	}
	go lockedServer(t).Serve(l)
	alice := func(t *testing.T) *rawClient {
		nc, err := tls.Dial("tcp", l.Addr().String(), ca.Config(ca.Issue(t, "alice")))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { nc.Close() })
		c := &rawClient{t: t, nc: nc}
		if !c.connect(zkwire.ConnectRequest{Timeout: 60000, Password: make([]byte, 16)}) {
			t.Fatal("no session")
		}
		return c
	}
	t.Run("L-083 whoAmI", func(t *testing.T) {
		d := alice(t).must(zkwire.OpWhoAmI, nil)
		var ids []string
		for range d.Int32() {
			ids = append(ids, fmt.Sprintf("%s:%s", d.Buffer(), d.Buffer()))
		}
		if slices.Sort(ids); !slices.Equal(ids, []string{"ip:127.0.0.1", "x509:CN=alice"}) {
			t.Error(ids)
		}
	})
	t.Run("L-085 with SASL", func(t *testing.T) {
		c := alice(t)
		c.login("kafka", "pw")
		c.must(zkwire.OpCreate, createWith("/both", entry(PermAll, "auth", "")))
		acl := c.must(zkwire.OpGetACL, zkwire.AppendString(nil, "/both")).ACLs()
		if len(acl) != 2 || !slices.Contains(acl, entry(PermAll, "sasl", "kafka")) || !slices.Contains(acl, entry(PermAll, "x509", "CN=alice")) {
			t.Error(acl)
		}
	})
	t.Run("L-086 spelling", func(t *testing.T) {
		c := alice(t)
		c.refused(zkwire.ErrInvalidACL, zkwire.OpCreate, createWith("/dn", entry(PermAll, "x509", "alice")))
		c.must(zkwire.OpCreate, createWith("/dn", entry(PermAll, "x509", "cn=alice")))
		c.refused(zkwire.ErrNoAuth, zkwire.OpGetData, pathBody("/dn"))
	})
}

func TestJavaStores(t *testing.T) {
	ca := certtest.NewAuthority(t)
	for _, format := range []string{certtest.PKCS12, certtest.JKS} {
		wrong := fmt.Sprintf("dataDir=/x\nsecureClientPort=1\nssl.enabledProtocols=TLSv1.2\nssl.keyStore.password=bad-s3cr3t\nssl.keyStore.location=%s\nssl.trustStore.location=%s\n",
			ca.Issue(t, "zookeeper").KeyStore(t, format), ca.TrustStore(t, format))
		right := zooCfg(t, wrong+fmt.Sprintf("ssl.keyStore.passwordPath=%s\nssl.trustStore.passwordPath=%[1]s", zooCfg(t, certtest.Password+"\n")))
		cfg, err := ParseZooCfgWith(right, "", java.Decoder{})
		if err != nil || cfg.Warnings != nil || cfg.TLS.MaxVersion != tls.VersionTLS12 || !cfg.TLS.ClientCAs.Equal(ca.Pool()) {
			t.Errorf("%s: %+v, %v", format, cfg, err)
		}
		_, err = ParseZooCfgWith(zooCfg(t, wrong), "", java.Decoder{})
		if err == nil || !strings.Contains(err.Error(), "ssl.keyStore.password: ") || strings.Contains(err.Error(), "s3cr3t") {
			t.Errorf("%s with a wrong password: %v", format, err)
		}
		if _, err := ParseZooCfg(right, ""); err == nil || !strings.Contains(err.Error(), "PEM") {
			t.Errorf("%s without a decoder: %v", format, err)
		}
	}
}

func TestZooCfgFromWindowsStaysLocked(t *testing.T) {
	const rest = "\r\nenforce.auth.schemes=digest\r\ndataDir=/\\u00e9\r\nclientPort=1\r\n"
	for _, first := range []string{"\uFEFFenforce.auth.enabled=true", "enforce.auth.enabled=\\\r\n  true"} {
		cfg, err := ParseZooCfg(zooCfg(t, first+rest), "")
		if err != nil || len(cfg.Options.Access.Enforce) != 1 || cfg.Options.DataDir != "/é" {
			t.Errorf("%q: %+v, %v", first, cfg, err)
		}
	}
}

// Apache's server also starts with these lines, and accepts anonymous plaintext clients.
func TestLinesThatLockNothingAreReported(t *testing.T) {
	for _, line := range []string{
		"enforce.auth.schemes=digest", "ssl.clientAuth=need", "ssl.keyStore.password=s3cr3t", "client.portUnification=true", "requireClientAuthScheme=sasl",
	} {
		cfg, err := ParseZooCfg(zooCfg(t, "dataDir=/x\nclientPort=1\n"+line), "")
		if err != nil {
			t.Fatal(err)
		}
		key, _, _ := strings.Cut(line, "=")
		if said := fmt.Sprint(cfg.Warnings); !strings.Contains(said, key) || strings.Contains(said, "s3cr3t") {
			t.Errorf("%s: %s", line, said)
		}
	}
}

func TestExpiredCertificateIsReported(t *testing.T) {
	store := certtest.NewAuthority(t).Issue(t, "zookeeper", certtest.Expired).KeyStore(t, certtest.PEM)
	cfg, err := ParseZooCfg(zooCfg(t, "dataDir="+t.TempDir()+"\nsecureClientPort=2182\nssl.clientAuth=none\nssl.keyStore.location="+store+"\n"), "")
	if err != nil || len(cfg.Warnings) != 1 || !strings.Contains(cfg.Warnings[0], "expired on") {
		t.Errorf("%+v, %v", cfg, err)
	}
}
