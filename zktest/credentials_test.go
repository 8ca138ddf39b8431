package zktest_test

import (
	"context"
	"crypto/sha1"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/zkcontroller/zkcontroller/zkserver"
	"github.com/zkcontroller/zkcontroller/zktest"
)

func TestRightsOfTheThreeUsers(t *testing.T) {
	inBubble(t, 5*time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		for user, want := range map[string][2]error{
			"admin":  {nil, nil},
			"alice":  {nil, kerr.ClusterAuthorizationFailed},
			"nobody": {kerr.TransactionalIDAuthorizationFailed, kerr.ClusterAuthorizationFailed},
		} {
			client := c.Client(t, user, kgo.TransactionalID("of-"+user))
			if _, _, err := client.ProducerID(ctx); !errors.Is(err, want[0]) {
				t.Errorf("%s uses a transactional id: %v, want %v", user, err, want[0])
			}
			acl := kadm.NewACLs().Topics("x").Allow("User:x").Operations(kadm.OpRead)
			created, err := kadm.NewClient(client).CreateACLs(ctx, acl)
			if err == nil {
				err = created[0].Err
			}
			if !errors.Is(err, want[1]) {
				t.Errorf("%s creates an ACL: %v, want %v", user, err, want[1])
			}
		}
	}, zktest.Secure(), zktest.Brokers(1))
}

func TestKafkaPortsNeedTLSAndSASL(t *testing.T) {
	inBubble(t, 5*time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		for _, address := range append(c.Bootstrap(), c.Controller()) {
			raw, err := c.DialKafka(ctx, "tcp", address)
			check(t, err)
			config := c.TLS()
			config.ServerName, _, _ = strings.Cut(address, ":")
			conn := tls.Client(raw, config)
			check(t, conn.HandshakeContext(ctx)) // so DialKafka has not started TLS
			const metadataV0 = "\x00\x00\x00\x0e\x00\x03\x00\x00\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00"
			if got := answerTo(conn, metadataV0); got != "" {
				t.Errorf("%s answers %q without a login", address, got)
			}
			check(t, c.Client(t, "alice", kgo.SeedBrokers(address)).Ping(ctx))
		}
	}, zktest.Secure(), zktest.Brokers(1))
}

func TestEachClusterHasItsOwnCredentials(t *testing.T) {
	inBubble(t, time.Minute, func(_ context.Context, t *testing.T, c *zktest.Cluster) {
		other := zktest.StartCluster(t, zktest.InMemory(), zktest.Secure(), zktest.Brokers(1))
		if c.TLS().RootCAs.Equal(other.TLS().RootCAs) {
			t.Error("two clusters have the same authority")
		}
		for _, user := range []string{"admin", "alice", "nobody"} {
			if c.Password(user) == other.Password(user) {
				t.Errorf("%s has the password %q in both", user, c.Password(user))
			}
		}
		if c.Password("bob") != "" {
			t.Error("bob has a password")
		}
		if first, zkFirst := c.TLS(), c.ZooKeeper.TLS(); first == c.TLS() || zkFirst == c.ZooKeeper.TLS() {
			t.Error("callers share a TLS configuration")
		}
	}, zktest.Secure(), zktest.Brokers(1))
}

func TestSecureReplacesTheSuperDigest(t *testing.T) {
	sum := sha1.Sum([]byte("super:secret"))
	own := zktest.Server(func(o *zkserver.Options) { o.SuperDigest = "super:" + base64.StdEncoding.EncodeToString(sum[:]) })
	for want, options := range map[error][]zktest.Option{nil: {own}, zk.ErrNoAuth: {own, zktest.Secure()}} {
		inBubble(t, time.Minute, func(_ context.Context, t *testing.T, c *zktest.Cluster) {
			conn, _ := connect(t, c.ZooKeeper, longSession, c.ZooKeeper.DialTimeout)
			_, err := conn.Create("/private", nil, 0, zk.DigestACL(zk.PermAll, "someone", "else"))
			check(t, err) // Dial needs no credentials
			check(t, conn.AddAuth("digest", []byte("super:secret")))
			if _, _, err := conn.Get("/private"); !errors.Is(err, want) {
				t.Errorf("the super user reads with the result %v, want %v", err, want)
			}
		}, append(options, zktest.Brokers(1))...)
	}
}

func TestMisuseOfCredentialsFailsTheTest(t *testing.T) {
	inBubble(t, time.Minute, func(_ context.Context, t *testing.T, secured *zktest.Cluster) {
		plain := zktest.StartCluster(t, zktest.InMemory(), zktest.Brokers(1))
		mustFail(t, `no user "alice"`, func(t testing.TB) { plain.Client(t, "alice") })
		mustFail(t, `no user "bob"`, func(t testing.TB) { secured.Client(t, "bob") })
		mustFail(t, `no user ""`, func(t testing.TB) { secured.Client(t, "") })
		mustFail(t, "seed", func(t testing.TB) { plain.Client(t, "", kgo.SeedBrokers()) })
		mustFail(t, "without InMemory", func(t testing.TB) { secured.SecureDir(t) })
	}, zktest.Secure(), zktest.Brokers(1))
	plain := zktest.StartCluster(t, zktest.Brokers(1))
	mustFail(t, "with Secure", func(t testing.TB) { plain.SecureDir(t) })
}

func TestFilesOfSecureDir(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	c := zktest.StartCluster(t, zktest.Secure(), zktest.Brokers(1), zktest.Topic("t", 1, 1), zktest.SessionTimeout(longSession))
	dir := c.SecureDir(t)
	if _, err := os.Stat(filepath.Join(dir, "truststore.p12")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("truststore.p12: %v", err)
	}
	optionsOf := func(name, more string) ([]kgo.Opt, error) {
		text, err := os.ReadFile(filepath.Join(dir, name))
		check(t, err)
		file := filepath.Join(t.TempDir(), name)
		check(t, os.WriteFile(file, append(text, more...), 0o600))
		return zktest.ClientOptions(file)
	}
	for _, name := range []string{"alice.properties", "alice.librdkafka"} {
		options, err := optionsOf(name, "acks=0\ngroup.id=g\n")
		check(t, err)
		client, err := kgo.NewClient(options...)
		check(t, err)
		defer client.Close()
		check(t, produceTo(ctx, client))
		if acks, group := client.OptValue(kgo.RequiredAcks), client.OptValue(kgo.ConsumerGroup); acks != kgo.AllISRAcks() || group != "" {
			t.Errorf("%s: acks %v and group %q were taken from the file", name, acks, group)
		}
	}
	store := filepath.Join(dir, "store.jks")
	check(t, os.WriteFile(store, []byte("\xfe\xed\xfe\xed\x00\x00\x00\x02"), 0o600)) // how a JKS file begins
	if _, err := optionsOf("alice.properties", "ssl.truststore.type=JKS\nssl.truststore.location="+filepath.ToSlash(store)); err == nil || !strings.Contains(err.Error(), "PEM") {
		t.Errorf("a store that is not PEM: %v", err)
	}

	for user, want := range map[string]string{"admin": "imok", "alice": ""} {
		pem := filepath.Join(dir, user+".pem")
		certificate, err := tls.LoadX509KeyPair(pem, pem)
		check(t, err)
		config := c.TLS()
		config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &certificate, nil }
		got := ""
		conn, err := (&tls.Dialer{Config: config}).DialContext(ctx, "tcp", c.ZooKeeper.Connect())
		if err == nil {
			got = answerTo(conn, "ruok")
		}
		if got != want {
			t.Errorf("ZooKeeper answers %q (%v) to %s, want %q", got, err, user, want)
		}
	}
}
