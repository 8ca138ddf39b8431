package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/zkcontroller/zkcontroller/internal/base/logging"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/cli/servecmd"
	"github.com/zkcontroller/zkcontroller/internal/config"
	"github.com/zkcontroller/zkcontroller/internal/rules/configkeys"
	"github.com/zkcontroller/zkcontroller/internal/security/keystore/java"
	"github.com/zkcontroller/zkcontroller/internal/tests/certtest"
	"github.com/zkcontroller/zkcontroller/internal/tests/testenv"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkserver"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// zkJAASFlag writes a JAAS file and returns the flag of Java that names it.
func zkJAASFlag(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "jaas.conf")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return "-Djava.security.auth.login.config=" + path
}

const zkClientSection = `Client { a.DigestLoginModule required username="kafka" password="s3cr3t"; };`

// lockedZooKeeper requires SASL on both ports, and a certificate on the secure one.
type lockedZooKeeper struct {
	plain, secure string
	tls           string // a client's settings, for propertiesFile
}

// newLockedZooKeeper also puts a valid login into KAFKA_OPTS.
func newLockedZooKeeper(t *testing.T) lockedZooKeeper {
	ca := certtest.NewAuthority(t)
	stores := func(name, key, trust string) string {
		return fmt.Sprintf(" %[1]s.location=%[3]s %[1]s.password=%[5]s %[2]s.location=%[4]s %[2]s.password=%[5]s ",
			key, trust, ca.Issue(t, name).KeyStore(t, certtest.JKS), ca.TrustStore(t, certtest.JKS), certtest.Password)
	}
	flag := zkJAASFlag(t, zkClientSection+`Server { a.DigestLoginModule required user_kafka="s3cr3t"; };`)
	t.Setenv("KAFKA_OPTS", flag)
	cfg, err := zkserver.ParseZooCfgWith(testenv.PropertiesFile(t, "dataDir=x secureClientPort=1 sessionRequireClientSASLAuth=true authProvider.1=a.SASLAuthenticationProvider"+
		stores("zookeeper", "ssl.keyStore", "ssl.trustStore")), flag, java.Decoder{})
	if err != nil {
		t.Fatal(err)
	}
	cfg.ClientAddr, cfg.SecureAddr, cfg.Options.DataDir = "127.0.0.1:0", "127.0.0.1:0", ""
	z, err := servecmd.StartZooKeeper(cfg, logging.Discard(logrus.InfoLevel))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { z.Close() })
	return lockedZooKeeper{z.Address(), z.Ports[1].Addr().String(), "zookeeper.ssl.client.enable=true" + stores("kafka", "zookeeper.ssl.keystore", "zookeeper.ssl.truststore")}
}

// expectZooKeeperExit runs a command and checks its exit code and error, and that it prints no secret.
func expectZooKeeperExit(t *testing.T, words string, code int, want string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var out awaitedLog
	root := rootCommand()
	root.SetOut(&out)
	root.SetErr(&out)
	root.SetArgs(strings.Fields(words))
	err := root.ExecuteContext(ctx)
	if said := fmt.Sprint(&out, err); cmdutil.ExitCode(err) != code || !strings.Contains(said, want) || strings.Contains(said, "s3cr3t") {
		t.Errorf("%s: exit code %d, want %d and %q:\n%s", words, cmdutil.ExitCode(err), code, want, said)
	}
}

func TestClusterOnLockedZooKeeper(t *testing.T) {
	z := newLockedZooKeeper(t)
	at := " --zookeeper " + z.secure + "/kafka"
	words := strings.Fields("broker --controller --log-level error --config " + testenv.PropertiesFile(t, z.tls+"zookeeper.set.acl=true broker.id=1 listeners=PLAINTEXT://127.0.0.1:0") + at)
	ended := make(chan error, 1)
	go func() { ended <- run(t.Context(), words, io.Discard); close(ended) }()
	t.Cleanup(func() { <-ended })
	changed := make(chan struct{}, 16)
	r, disconnect, err := cmdutil.DialReader(t.Context(), zkstore.Options{Servers: []string{z.plain}, Log: logging.Discard(logrus.InfoLevel),
		SASL: &zkstore.Login{User: "kafka", Password: "s3cr3t"}}, cmdutil.Patience{}, func(zkpaths.Notice) { changed <- struct{}{} })
	if err != nil {
		t.Fatal(err)
	}
	defer disconnect()
	read := func(op zkpaths.ReadOp, path string) zkpaths.Node {
		nodes, err := r.Read(t.Context(), []zkpaths.Read{{Op: op, Path: path, Watch: op == zkpaths.Exists}})
		if err != nil {
			t.Fatal(err)
		}
		return nodes[0]
	}
	for _, path := range []string{"/controller", "/brokers/ids/1", "/config/users", "/consumers"} {
		for read(zkpaths.Exists, "/kafka"+path).Code != zkpaths.OK {
			select {
			case <-changed:
			case err := <-ended:
				t.Fatal(err)
			case <-time.After(time.Minute):
				t.Fatal("no ", path)
			}
		}
	}
	t.Run("L-093 ACLs", func(t *testing.T) {
		for paths := []string{""}; len(paths) > 0; paths = paths[1:] {
			for _, child := range read(zkpaths.GetChildren, "/kafka"+paths[0]).Children {
				paths = append(paths, paths[0]+"/"+child)
			}
			want := []string{"sasl:kafka 31", "world:anyone 1", "x509:CN=kafka 31"}
			switch paths[0] {
			case "/consumers":
				want = []string{"world:anyone 31"}
			case "/config/users", "/config/brokers", "/delegation_token/tokens":
				want = slices.Delete(want, 1, 2)
			}
			acl, code, err := r.ACL(t.Context(), "/kafka"+paths[0])
			var got []string
			for _, a := range acl {
				got = append(got, fmt.Sprintf("%s:%s %d", a.Scheme, a.ID, a.Perms))
			}
			if slices.Sort(got); code != zkpaths.NoNode && !slices.Equal(got, want) {
				t.Errorf("%s: %q, %v; want %q", paths[0], got, err, want)
			}
		}
	})
	t.Run("L-098 tools", func(t *testing.T) {
		flags := at + " --zk-tls-config-file " + testenv.PropertiesFile(t, z.tls+"foreign=1 broker.id=x zookeeper.connect=127.0.0.1:1")
		for _, words := range []string{"topics create --topic t --replica-assignment 1", "topics list", "zk ls /config/users", "config show"} {
			expectZooKeeperExit(t, words+flags, 0, "")
		}
	})
	t.Run("system properties", func(t *testing.T) {
		flags := strings.NewReplacer("zookeeper.", "-Dzookeeper.", "ssl.client.enable", "client.secure", "ssl.keystore", "ssl.keyStore", "ssl.truststore", "ssl.trustStore")
		t.Setenv("KAFKA_OPTS", os.Getenv("KAFKA_OPTS")+" "+flags.Replace(z.tls))
		expectZooKeeperExit(t, "zk ls /"+at, 0, "brokers")
	})
}

func TestLockedZooKeeperRefuses(t *testing.T) {
	z := newLockedZooKeeper(t)
	login := os.Getenv("KAFKA_OPTS")
	changed := func(from, to string) string { return zkJAASFlag(t, strings.Replace(zkClientSection, from, to, 1)) }
	foreign := certtest.NewAuthority(t).TrustStore(t, certtest.JKS)
	for _, tc := range []struct {
		name, address, settings, opts string
		code                          int
		want                          string
	}{
		{"L-087", z.plain, "", login + " -Dzookeeper.sasl.client=false", 4, "requires a login"},
		{"L-088", z.plain, z.tls, login, 4, "does not speak TLS"},
		{"L-089", z.plain, "zookeeper.set.acl=true", "", 2, "zookeeper.set.acl is true, but"},
		{"L-090", z.secure, "", login, 4, "the port speaks TLS"},
		{"L-091 authority", z.secure, z.tls + "zookeeper.ssl.truststore.location=" + foreign, login, 4, "unknown authority"},
		{"L-091 password", z.secure, z.tls + "zookeeper.ssl.truststore.password=bad-s3cr3t", login, 2, "is incorrect"},
		{"L-092", z.secure, z.tls, changed("s3cr3t", "bad-s3cr3t"), 4, `refused the SASL user "kafka"`},
		{"revocation", z.secure, z.tls + "zookeeper.ssl.crl.enable=true", login, 2, "zookeeper.ssl.crl.enable"},
		{"no boolean", z.plain, "zookeeper.ssl.client.enable=yes", login, 2, "zookeeper.ssl.client.enable"},
		{"foreign module", z.plain, "", changed("Digest", "Ldap"), 2, "LdapLoginModule in section Client"},
		{"Kerberos without credentials", z.plain, "", changed("Digest", "Krb5"), 2, "section Client: "},
		{"no password", z.plain, "", changed("password", "passwd"), 2, "has no login"},
		{"no section", z.plain, "", login + " -Dzookeeper.sasl.clientconfig=Other", 2, "section Other"},
		{"no JAAS file", z.plain, "", login + ".gone", 2, "no such file"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Setenv("KAFKA_OPTS", tc.opts)
			t.Setenv("ZKC_CONFIG", testenv.PropertiesFile(t, tc.settings))
			commands := []string{"broker --ids 1", "doctor"}
			if tc.name == "L-092" { // each way of dialing has its own exit codes
				commands = append(commands, "run --broker-id 9", "status", "kraft check", "zk create /a", "topics create --topic t --replica-assignment 1")
			}
			for _, words := range commands {
				expectZooKeeperExit(t, words+" --zookeeper "+tc.address, tc.code, tc.want)
			}
		})
	}
	expectZooKeeperExit(t, "run --broker-id 9 --zookeeper "+z.plain+" --config "+testenv.PropertiesFile(t, z.tls), 4, "ClientCnxnSocketNetty")
	tool := "zk ls / --zookeeper " + z.plain + " --zk-tls-config-file " + testenv.PropertiesFile(t, "ssl.truststore.location=x")
	expectZooKeeperExit(t, tool, 2, "would not be encrypted")
	expectZooKeeperExit(t, tool+" --config "+testenv.PropertiesFile(t, "zookeeper.ssl.client.enable=false"), 2, "would not be encrypted")
	expectZooKeeperExit(t, tool+".gone", 2, "no such file")
}

func TestEveryZooKeeperSecurityKeyHasAnEffectOrIsRefused(t *testing.T) {
	z := newLockedZooKeeper(t)
	effect := func(setting string) (string, error) {
		c, err := config.Load(config.Source{File: testenv.PropertiesFile(t, z.tls+"zookeeper.connect="+z.secure+" "+setting)})
		if err != nil {
			return "", err
		}
		o, err := cmdutil.StoreOptions(c, logging.Discard(logrus.InfoLevel))
		if err != nil || o.TLS == nil {
			return "plaintext", err
		}
		return fmt.Sprint(o.SecureACL, o.TLS.MinVersion, o.TLS.MaxVersion, o.TLS.CipherSuites, o.TLS.InsecureSkipVerify), nil
	}
	usual, err := effect("")
	if err != nil {
		t.Fatal(err)
	}
	for k := range configkeys.All() {
		if strings.HasPrefix(k.Name, "zookeeper.ssl.") || k.Name == "zookeeper.set.acl" {
			if _, err := effect(k.Name + "=foreign"); err == nil || !strings.HasPrefix(err.Error(), k.Name) {
				t.Errorf("%s=foreign: %v", k.Name, err)
			}
		}
	}
	for setting := range strings.FieldsSeq(`set.acl=true ssl.client.enable=false ssl.protocol=TLSv1.3 ssl.enabled.protocols=TLSv1.2
		ssl.cipher.suites=TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256 ssl.endpoint.identification.algorithm=`) {
		if got, err := effect("zookeeper." + setting); err != nil || got == usual {
			t.Errorf("%s has no effect: %v", setting, err)
		}
	}
}

// Kafka's zookeeper-server-start.sh takes its flags from KAFKA_OPTS.
func TestZooKeeperIsLockedByKafkaOpts(t *testing.T) {
	t.Setenv("KAFKA_OPTS", zkJAASFlag(t, `Server { a.DigestLoginModule required user_kafka="s3cr3t"; };`)+" -Dzookeeper.sessionRequireClientSASLAuth=true")
	cfg, err := zkserver.ParseZooCfg(testenv.PropertiesFile(t, "dataDir=x clientPort=1 authProvider.sasl=a.SASLAuthenticationProvider"), os.Getenv("KAFKA_OPTS"))
	if err != nil || !slices.Equal(cfg.Options.Access.Enforce, []string{"sasl"}) {
		t.Errorf("%+v, %v", cfg, err)
	}
}
