package zktest

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/zkcontroller/zkcontroller/internal/node/cluster"
	"github.com/zkcontroller/zkcontroller/internal/node/devsecurity"
	"github.com/zkcontroller/zkcontroller/internal/node/nodesecurity"
	"github.com/zkcontroller/zkcontroller/internal/security/clientconfig"
	"github.com/zkcontroller/zkcontroller/internal/security/tlsconn"
)

// Secure gives a Cluster TLS, SASL and ACLs, with a new authority and new passwords for three
// users: "admin" is a super user, "alice" may use all topics, groups and transactional ids, and
// "nobody" has no rights. Bootstrap and Controller then return SASL_SSL listeners, and
// ZooKeeper's port requires [ZooKeeper.TLS]. The methods of Cluster and ZooKeeper, including
// [ZooKeeper.Dial], need no credentials.
//
// It replaces the server's SuperDigest, and cannot be combined with [KRaftMigration] or used
// for a ZooKeeper alone.
func Secure() Option { return func(s *settings) { s.secure = true } }

func newCredentials(s settings) (*devsecurity.Credentials, error) {
	var o devsecurity.Options
	if s.inMemory {
		o.Hosts = []string{controllerHost}
		for _, id := range s.brokers {
			o.Hosts = append(o.Hosts, brokerHost(id))
		}
	} else if host, _, _ := net.SplitHostPort(s.address); host != "" {
		o.Hosts = []string{host}
	}
	return devsecurity.New(o)
}

// secure applies the option Secure, if it is set. keys are the brokers' other settings.
func (c *Cluster) secure(ctx context.Context, o *cluster.ClusterOptions, keys map[string]string) (err error) {
	if c.credentials == nil {
		return nil
	}
	src := c.credentials.Source(keys)
	if o.Security, err = nodesecurity.Load(src); err != nil {
		return err
	}
	for i := range o.Brokers {
		o.Brokers[i].Settings = src.Keys
	}
	return c.credentials.Prepare(ctx, o)
}

// Client returns a franz-go client that is closed when the test ends, or fails the test. It logs
// in as one of the users of [Secure]; without that option, user must be "". It also works with
// [InMemory].
func (c *Cluster) Client(t testing.TB, user string, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	all := []kgo.Opt{kgo.SeedBrokers(c.Bootstrap()...)}
	switch password := c.Password(user); {
	case c.credentials == nil && user == "":
		all = append(all, kgo.Dialer(c.DialKafka))
	case password == "":
		t.Fatalf("zktest: there is no user %q; start the cluster with Secure, and give admin, alice or nobody", user)
	default:
		all = append(all, kgo.Dialer(c.dialTLS), kgo.SASL(scram.Auth{User: user, Pass: password}.AsSha512Mechanism()))
	}
	client, err := kgo.NewClient(append(all, options...)...)
	if err != nil {
		t.Fatalf("zktest: %v", err)
	}
	t.Cleanup(client.Close)
	return client
}

// dialTimeout is franz-go's default.
const dialTimeout = 10 * time.Second

func (c *Cluster) dialTLS(ctx context.Context, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	conn, err := c.DialKafka(ctx, network, address)
	if err == nil {
		conn, err = tlsconn.Handshake(ctx, conn, c.TLS(), address)
	}
	if err != nil {
		return nil, err
	}
	return conn, nil
}

// TLS returns a new client configuration that trusts the brokers, or nil without [Secure].
func (c *Cluster) TLS() *tls.Config {
	if c.credentials == nil {
		return nil
	}
	return c.credentials.ClientTLS("")
}

// TLS returns a new client configuration with admin's certificate, the only one that the server's
// port admits. It returns nil without [Secure].
func (z *ZooKeeper) TLS() *tls.Config { return z.clientTLS.Clone() }

// Password returns a user's password for SCRAM and PLAIN, or "" if [Secure] has made no such user.
func (c *Cluster) Password(user string) string {
	if c.credentials == nil {
		return ""
	}
	return c.credentials.Password(user)
}

// SecureDir returns a temporary directory with the files of "zkcontroller dev --secure", such as
// alice.properties, but without truststore.p12. It fails the test without [Secure], and with
// [InMemory].
func (c *Cluster) SecureDir(t testing.TB) string {
	t.Helper()
	if c.credentials == nil || c.memory != nil {
		t.Fatal("zktest: SecureDir needs a cluster that was started with Secure and without InMemory")
	}
	dir := filepath.Join(t.TempDir(), "secure")
	if err := c.credentials.Write(dir, c.parts.BootstrapOn); err != nil {
		t.Fatalf("zktest: %v", err)
	}
	return dir
}

// ClientOptions returns franz-go's options for the servers, TLS and SASL in the properties file
// of a Java or librdkafka client, such as those of "zkcontroller dev --secure". Stores must be
// unencrypted PEM. Keys of producers and consumers are ignored.
func ClientOptions(file string) ([]kgo.Opt, error) {
	c, err := clientconfig.Read(file, nil)
	if err != nil {
		return nil, fmt.Errorf("zktest: %w", err)
	}
	return c.Options(dialTimeout), nil
}
