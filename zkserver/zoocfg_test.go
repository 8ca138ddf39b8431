package zkserver

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/zkcontroller/zkcontroller/internal/protocol/zkwire"
)

func zooCfg(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "zoo.cfg")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestParseZooCfg(t *testing.T) {
	least := Options{ClientPort: 2181, MaxClientCnxns: 60, PurgeRetain: 3, DataDir: "/x"}
	with := func(change func(*Options)) Options {
		o := least
		change(&o)
		return o
	}
	for _, c := range []struct {
		name, text, flags string
		want              ZooCfg
	}{
		{name: "the least", text: "dataDir=/x\nclientPort=2181", want: ZooCfg{ClientAddr: ":2181", Options: least}},
		{name: "flags without effect, and zeros in front", text: "dataDir=/x\nclientPort=02181\ntickTime=0500\nsnapCount=0x10",
			flags: "-Dzookeeper.admin.enableServer=false -Dlog4j.debug -Dzookeeper.fsync.warningthresholdms=20 -Dzookeeper.enforceQuota=true",
			want: ZooCfg{ClientAddr: ":2181", Options: with(func(o *Options) { o.TickTime, o.SnapCount = 500*time.Millisecond, 16 }),
				Warnings: []string{"zoo.cfg: these keys have no effect here: -Dzookeeper.enforceQuota"}}},
		{name: "a full one, in the forms of Java's properties", text: `
# comment
! comment
clientPort: 2182
clientPortAddress=127.0.0.1
  tickTime = 500
dataDir /tmp/zk\
   \u0020data
dataLogDir=/tmp/log
minSessionTimeout=-1
maxSessionTimeout=9000
maxClientCnxns=0
4lw.commands.whitelist=stat, ruok
extendedTypesEnabled=true
DigestAuthenticationProvider.superDigest=super:D/InIHSb7yEEbrWz8b9l71RjZJU=
forceSync=no
jute.maxbuffer=0x200000
snapCount=7
autopurge.snapRetainCount=2
autopurge.purgeInterval=24
initLimit=5
syncLimit
metricsProvider.httpPort=7000
clientport=1
`, flags: "-Xmx1g -Dzookeeper.extendedTypesEnabled=false -Dznode.container.checkIntervalMs=100 -Dzookeeper.snapCount=9 -Dorg.slf4j.x=y -Dzookeeper.4lw.commands.whitelist=*",
			want: ZooCfg{ClientAddr: "127.0.0.1:2182", Warnings: []string{
				"zoo.cfg: Apache ZooKeeper ignores jute.maxbuffer in this place: give it as -Djute.maxbuffer in SERVER_JVMFLAGS",
				"zoo.cfg: these keys have no effect here: clientport, metricsProvider.httpPort"},
				Options: Options{ClientPort: 2182, TickTime: 500 * time.Millisecond, MaxSessionTimeout: 9 * time.Second, DataDir: "/tmp/zk data", LogDir: "/tmp/log",
					FourLetterWords: []string{"stat", "ruok"}, ExtendedTypes: true, SuperDigest: "super:D/InIHSb7yEEbrWz8b9l71RjZJU=", NoForceSync: true,
					MaxBuffer: 1 << 21, SnapCount: 7, PurgeRetain: 3, PurgeInterval: 24 * time.Hour, ContainerCheck: 100 * time.Millisecond}}},
		{name: "the longest request is a flag of Java's", text: "dataDir=/x\nclientPort=2181", flags: "-Djute.maxbuffer=0x200000 -Dzookeeper.maxClientCnxns=7",
			want: ZooCfg{ClientAddr: ":2181", Options: with(func(o *Options) { o.MaxBuffer, o.MaxClientCnxns = 1<<21, 7 })}},
		{name: "an escape in a folder's name", text: "# für Zoë\ndataDir=/zo\\u00eb\nclientPort=2181",
			want: ZooCfg{ClientAddr: ":2181", Options: with(func(o *Options) { o.DataDir = "/zoë" })}},
		{name: "the official image's", text: "dataDir=/x\ninitLimit=5\nsyncLimit=2\nstandaloneEnabled=true\nadmin.enableServer=true\nserver.1=localhost:2888:3888;2181",
			want: ZooCfg{ClientAddr: ":2181", Options: least, Warnings: []string{"zoo.cfg: these keys have no effect here: admin.enableServer"}}},
		{name: "a server with an address for clients", text: "dataDir=/x\nserver.1=localhost:2888:3888:participant;127.0.0.1:2181",
			want: ZooCfg{ClientAddr: "127.0.0.1:2181", Options: least}},
		{name: "who may come in", text: "dataDir=/x\nclientPort=2181\nenforce.auth.enabled=true\nenforce.auth.schemes=digest, ip\nskipACL=yes\nauthProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider",
			want: ZooCfg{ClientAddr: ":2181", Options: with(func(o *Options) { o.Access = Access{SASL: true, SkipACL: true, Enforce: []string{"digest", "ip"}} })}},
		{name: "a missing key store", text: "dataDir=/x\nclientPort=2181\nsecureClientPort=2281\nssl.keyStore.location=/x/server.jks\nssl.clientAuth=none\nssl.keyStore.password=secret",
			want: ZooCfg{ClientAddr: ":2181", Options: least,
				Warnings: []string{"the secure client port 2281 stays closed: ssl.keyStore.location: open /x/server.jks: no such file or directory; give the path of a readable file"}}},
	} {
		path := zooCfg(t, c.text)
		got, err := ParseZooCfg(path, c.flags)
		if err != nil {
			t.Errorf("%s: %v", c.name, err)
			continue
		}
		for i := range got.Warnings {
			got.Warnings[i] = strings.ReplaceAll(got.Warnings[i], filepath.Dir(path)+"/", "")
		}
		if diff := cmp.Diff(&c.want, got, cmpopts.IgnoreFields(ZooCfg{}, "TLS")); diff != "" {
			t.Errorf("%s (-want +got):\n%s", c.name, diff)
		}
	}
}

// TestForceSync: only the one word that Apache knows lets a power cut take what
// was acknowledged.
func TestForceSync(t *testing.T) {
	for value, off := range map[string]bool{"no": true, "yes": false, "No": false, "false": false, "FALSE": false, "": false, "off": false} {
		cfg, err := ParseZooCfg(zooCfg(t, "dataDir=/x\nclientPort=1\nforceSync="+value), "")
		if err != nil || cfg.Options.NoForceSync != off {
			t.Errorf("forceSync=%s: not synced is %v, %v", value, cfg != nil && cfg.Options.NoForceSync, err)
		}
	}
}

func TestZooCfgThatCannotBe(t *testing.T) {
	dynamic := func(text string) string {
		return "dataDir=/x\nclientPort=1\ndynamicConfigFile=" + zooCfg(t, text)
	}
	for text, want := range map[string]string{
		"clientPort=x": `zoo.cfg: clientPort is "x": it must be a whole number`,
		"clientPort=2181\nreconfigEnabled=perhaps":                                       `zoo.cfg: reconfigEnabled is "perhaps": it must be true or false`,
		"clientPort=2181\ntickTime=9999999999":                                           "zoo.cfg: tickTime",
		"clientPort":                                                                     `zoo.cfg: clientPort is ""`,
		"clientPort=2181":                                                                "dataDir is not set",
		"clientPort=2181\ndatadir=data":                                                  "not datadir): write dataDir=FOLDER",
		"dataDir=/x\nclientPort=1\nserver.1=a:1:2\nserver.2=b:1:2":                       "server.N names 2 servers",
		"dataDir=/x\nclientPort=1\npeerType=observer":                                    "a member of an ensemble",
		dynamic("server.1=a:1:2;3\nserver.2=b:1:2;3"):                                    "server.N names 2 servers",
		"dataDir=/x\nclientPort=1\ndynamicConfigFile=/no":                                "cannot be read",
		"dataDir=/x\nserver.1=a:1:2;x":                                                   "is not a valid port",
		"dataDir=/x\ntickTime=2000":                                                      "neither clientPort nor secureClientPort is set",
		"dataDir=/x\nsecureClientPort=1\nssl.keyStore.location=/x.jks":                   "no port would be open: the secure client port 1 stays closed",
		"clientPort=0x1":                                                                 `zoo.cfg: clientPort is "0x1": it must be a whole number`,
		"clientPort=2181\ndataLogDir=/tmp/x":                                             "dataDir is not set",
		"dataDir=/no/such\nclientPort=1\ndatadir.autocreate=false":                       "the data is missing",
		"dataDir=/x\nclientPort=2181\nmaxSessionTimeout=100":                             "the longest must not be below the shortest",
		"dataDir=/x\nclientPort=1\nsessionRequireClientSASLAuth=true":                    "sessionRequireClientSASLAuth requires the scheme sasl",
		"dataDir=/x\nclientPort=1\nenforce.auth.enabled=true":                            "enforce.auth.schemes names none",
		"dataDir=/x\nclientPort=1\nenforce.auth.enabled=true\nenforce.auth.schemes=x509": "enforce.auth.schemes requires the scheme x509",
		"dataDir=/x\nclientPort=1\nauthProvider.1=com.example.Ours":                      "authProvider.1 is com.example.Ours",
		"dataDir=/x\nclientPort=1\nDigestAuthenticationProvider.digestAlg=SHA3-256":      "only SHA1",
		"dataDir=/x\nclientPort=1\nDigestAuthenticationProvider.enabled=false":           "leave the line out",
	} {
		_, err := ParseZooCfg(zooCfg(t, text), "")
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
	if _, err := ParseZooCfg(filepath.Join(t.TempDir(), "none"), ""); err == nil {
		t.Error("a file that is not there was read")
	}
}

// pemPair makes a key and a certificate for 127.0.0.1 in one PEM file.
func pemPair(t *testing.T, name string) string {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	tmpl := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: name}, NotAfter: time.Now().Add(time.Hour), IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, IsCA: true, BasicConstraintsValid: true}
	cert, err := x509.CreateCertificate(rand.Reader, tmpl, tmpl, &key.PublicKey, key)
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), name)
	text := append(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert})...)
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestTLSPort(t *testing.T) {
	server, clientPEM := pemPair(t, "server.pem"), pemPair(t, "client.pem")
	cfg, err := ParseZooCfg(zooCfg(t, "dataDir=/x\nsecureClientPort=1\nsecureClientPortAddress=127.0.0.1\nssl.keyStore.location="+server+"\nssl.trustStore.location="+clientPEM), "")
	if err != nil || cfg.TLS == nil || len(cfg.Warnings) != 0 || cfg.SecureAddr != "127.0.0.1:1" || cfg.ClientAddr != "" {
		t.Fatalf("%+v, %v", cfg, err)
	}
	log, out := logged()
	s := serverFor(t, Options{Clock: NewManualClock(), Log: log})
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- s.Serve(tls.NewListener(l, cfg.TLS)) }()
	pool := x509.NewCertPool()
	text, err := os.ReadFile(server)
	if err != nil {
		t.Fatal(err)
	}
	pool.AppendCertsFromPEM(text)
	pair, err := tls.LoadX509KeyPair(clientPEM, clientPEM)
	if err != nil {
		t.Fatal(err)
	}
	nc, err := tls.Dial("tcp", l.Addr().String(), &tls.Config{RootCAs: pool, Certificates: []tls.Certificate{pair}})
	if err != nil {
		t.Fatal(err)
	}
	c := &rawClient{t: t, nc: nc}
	if !c.connect(zkwire.ConnectRequest{Timeout: 10000, Password: make([]byte, 16)}) {
		t.Fatal("no session over TLS")
	}
	c.create("/tls", "", 0)
	if !c.exists("/tls") {
		t.Error("the node is not there")
	}
	// Plain bytes on the TLS port do no harm, and neither does a client without a certificate.
	plain, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	p := &rawClient{t: t, nc: plain}
	if p.connect(zkwire.ConnectRequest{Timeout: 10000, Password: make([]byte, 16)}) {
		t.Error("a session without TLS")
	}
	plain.Close()
	if nc, err := tls.Dial("tcp", l.Addr().String(), &tls.Config{RootCAs: pool}); err == nil {
		p := &rawClient{t: t, nc: nc}
		if p.connect(zkwire.ConnectRequest{Timeout: 10000, Password: make([]byte, 16)}) {
			t.Error("a session without a certificate")
		}
		nc.Close()
	}
	c.must(zkwire.OpCloseSession, nil)
	nc.Close()
	s.Close()
	if out.count() != 2 { // one line each
		t.Errorf("the log: %s", out)
	}
	if err := <-ended; err != nil {
		t.Errorf("Serve: %v", err)
	}
}

func TestTLSThatCannotBe(t *testing.T) {
	good := pemPair(t, "good.pem")
	empty := zooCfg(t, "nothing")
	for keys, want := range map[string]string{
		"":                      "ssl.keyStore.location is not set",
		"ssl.crl=true":          "ssl.crl=true asks for",
		"ssl.authProvider=ours": "only x509",
		"ssl.keyStore.location=/no/x.pem\nssl.clientAuth=none":                                                              "no such file",
		"ssl.keyStore.location=" + good + "\nssl.keyStore.type=BCFKS\nssl.clientAuth=none":                                  "ssl.keyStore.type: ",
		"ssl.keyStore.location=" + good:                                                                                     "ssl.trustStore.location is not set",
		"ssl.keyStore.location=" + good + "\nssl.clientAuth=maybe":                                                          "ssl.clientAuth is",
		"ssl.keyStore.location=" + good + "\nssl.trustStore.location=/x.p12":                                                "ssl.trustStore.location: open /x.p12",
		"ssl.keyStore.location=" + good + "\nssl.trustStore.location=" + empty:                                              "is not a key or trust store",
		"ssl.keyStore.location=" + good + "\nssl.protocol=TLSv1.1\nssl.clientAuth=none":                                     "ssl.protocol: ",
		"ssl.keyStore.location=" + good + "\nssl.keyStore.passwordPath=/no/x":                                               "no such file",
		"ssl.keyStore.location=" + empty + "\nssl.clientAuth=none":                                                          "ssl.keyStore.location: ",
		"ssl.keyStore.location=" + good + "\nssl.clientAuth=want\nssl.trustStore.location=/no/y.pem\nssl.keyStore.type=PEM": "no such file",
	} {
		cfg, err := ParseZooCfg(zooCfg(t, "dataDir=/x\nclientPort=1\nsecureClientPort=2\n"+keys), "")
		if err != nil {
			t.Errorf("%q: %v", keys, err)
			continue
		}
		if cfg.TLS != nil || cfg.SecureAddr != "" || len(cfg.Warnings) != 1 || !strings.Contains(cfg.Warnings[0], want) {
			t.Errorf("%q: warnings %q, want %q", keys, cfg.Warnings, want)
		}
	}
	cfg, err := ParseZooCfg(zooCfg(t, "dataDir=/x\nclientPort=1\nsecureClientPort=2\nssl.clientAuth=none\nssl.keyStore.location="+good), "")
	if err != nil || cfg.TLS == nil {
		t.Errorf("without client certificates: %+v, %v", cfg, err)
	}
}
