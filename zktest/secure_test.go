package zktest_test

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/zkcontroller/zkcontroller/zktest"
)

func produceTo(ctx context.Context, client *kgo.Client) error {
	return client.ProduceSync(ctx, &kgo.Record{Topic: "t", Value: []byte("v")}).FirstErr()
}

func TestSecureInMemory(t *testing.T) {
	t.Parallel()
	inBubble(t, 5*time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		check(t, produceTo(ctx, c.Client(t, "alice")))
		if err := produceTo(ctx, c.Client(t, "nobody")); !errors.Is(err, kerr.TopicAuthorizationFailed) {
			t.Errorf("nobody produces with the result %v", err)
		}
		check(t, c.Bounce(ctx, 1))
		check(t, c.CreateTopic(ctx, "later", 1, 1))
		fetches := c.Client(t, "alice", kgo.ConsumeTopics("t"), kgo.ConsumerGroup("g")).PollFetches(ctx)
		if fetches.NumRecords() != 1 {
			t.Errorf("%d records, %v", fetches.NumRecords(), fetches.Err())
		}
	}, zktest.Secure(), zktest.Topic("t", 1, 3))
}

func TestClientWithoutSecure(t *testing.T) {
	inBubble(t, time.Minute, func(ctx context.Context, t *testing.T, c *zktest.Cluster) {
		check(t, produceTo(ctx, c.Client(t, "")))
		if c.TLS() != nil || c.ZooKeeper.TLS() != nil || c.Password("alice") != "" {
			t.Error("the cluster has credentials")
		}
	}, zktest.Topic("t", 1, 1))
}

func TestSecureOverTCP(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	options := []zktest.Option{zktest.Secure(), zktest.Brokers(1), zktest.Topic("t", 1, 1), zktest.DataDir(t.TempDir())}
	check(t, zktest.StartCluster(t, options...).Close()) // leaves other passwords behind
	c := zktest.StartCluster(t, options...)
	fromFile, err := zktest.ClientOptions(filepath.Join(c.SecureDir(t), "alice.properties"))
	check(t, err)
	byHand := []kgo.Opt{kgo.SeedBrokers(c.Bootstrap()...), kgo.DialTLSConfig(c.TLS()), kgo.SASL(plain.Auth{User: "alice", Pass: c.Password("alice")}.AsMechanism())}
	for _, options := range [][]kgo.Opt{fromFile, byHand} {
		client, err := kgo.NewClient(options...)
		check(t, err)
		t.Cleanup(client.Close)
		check(t, produceTo(ctx, client))
	}
	for want, config := range map[string]*tls.Config{"imok": c.ZooKeeper.TLS(), "": c.TLS()} {
		var answer []byte
		conn, err := (&tls.Dialer{Config: config}).DialContext(ctx, "tcp", c.ZooKeeper.Connect())
		if err == nil {
			context.AfterFunc(ctx, func() { conn.Close() })
			_, _ = io.WriteString(conn, "ruok") // the read fails too
			answer, err = io.ReadAll(conn)
		}
		if string(answer) != want {
			t.Errorf("ZooKeeper answers %q (%v), want %q", answer, err, want)
		}
	}
}

func TestSecureErrors(t *testing.T) {
	_, alone := zktest.NewZooKeeper(zktest.Secure())
	_, migrating := zktest.NewCluster(t.Context(), zktest.Secure(), zktest.KRaftMigration("kafka"))
	_, missing := zktest.ClientOptions("missing.properties")
	for want, err := range map[string]error{"needs a cluster": alone, "cannot be Secure": migrating, "missing.properties": missing} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
