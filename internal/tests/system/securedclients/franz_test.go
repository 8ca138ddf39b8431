package securedclients

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
)

// runFranz is the driver for franz-go. Besides those of administer, the operations are:
//
//	produce TOPIC, produce-idempotent TOPIC
//	consume TOPIC [GROUP]   returns the first record
//	reauthenticate TOPIC    works until the client has logged in again on an open connection
func runFranz(l login, limit time.Duration, words []string) string {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	values, err := (&franzClient{login: l}).run(ctx, words)
	if e, ok := errors.AsType[*kerr.Error](err); ok {
		return fmt.Sprintf("error %d: %v", e.Code, err)
	} else if err != nil {
		return fmt.Sprint("error -1: ", err)
	}
	slices.Sort(values)
	return strings.TrimSpace("ok " + strings.Join(values, " "))
}

type franzClient struct {
	login
	dials, logins atomic.Int32
}

func (f *franzClient) run(ctx context.Context, w []string) ([]string, error) {
	options, err := f.options(w)
	if err != nil {
		return nil, err
	}
	c, err := kgo.NewClient(options...)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	switch w[0] {
	case "produce", "produce-idempotent":
		return nil, c.ProduceSync(ctx, &kgo.Record{Topic: w[1], Value: []byte("hello")}).FirstErr()
	case "consume":
		fetches := c.PollRecords(ctx, 1)
		if err := fetches.Err(); err != nil || fetches.Empty() {
			return nil, err
		}
		return []string{string(fetches.Records()[0].Value)}, nil
	case "log-dirs": // the client drops the error code when it merges the responses of all brokers
		return administer(ctx, c.Broker(1), w)
	case "reauthenticate":
		for pace := time.Tick(100 * time.Millisecond); err == nil && f.logins.Load() <= f.dials.Load(); <-pace {
			_, err = administer(ctx, c.SeedBrokers()[0], []string{"describe", w[1]})
		}
		return nil, err
	}
	return administer(ctx, c, w)
}

func (f *franzClient) options(w []string) ([]kgo.Opt, error) {
	config, err := f.tlsConfig()
	dial := new(net.Dialer).DialContext
	if f.tls {
		dial = (&tls.Dialer{Config: config}).DialContext
	}
	options := []kgo.Opt{
		kgo.SeedBrokers(f.addr), kgo.RequestTimeoutOverhead(patience), kgo.MetadataMinAge(100 * time.Millisecond),
		kgo.Dialer(func(ctx context.Context, network, addr string) (net.Conn, error) {
			f.dials.Add(1)
			return dial(ctx, network, addr)
		}),
	}
	if f.mechanism != "" {
		options = append(options, kgo.SASL(f.sasl()))
	}
	switch w[0] {
	case "produce":
		options = append(options, kgo.DisableIdempotentWrite())
	case "consume":
		options = append(options, kgo.ConsumeTopics(w[1]), kgo.FetchMaxWait(50*time.Millisecond))
		if len(w) > 2 {
			options = append(options, kgo.ConsumerGroup(w[2]), kgo.DisableAutoCommit())
		}
	case "brokers", "topics":
		options = append(options, kgo.RequestRetries(0))
	}
	return options, err
}

func (f *franzClient) tlsConfig() (*tls.Config, error) {
	config := &tls.Config{InsecureSkipVerify: f.anyHost}
	if f.trust != "" {
		text, err := os.ReadFile(f.trust)
		if err != nil {
			return nil, err
		}
		config.RootCAs = x509.NewCertPool()
		config.RootCAs.AppendCertsFromPEM(text)
	}
	if f.key == "" {
		return config, nil
	}
	key, err := tls.LoadX509KeyPair(f.key, f.key)
	config.Certificates = []tls.Certificate{key}
	return config, err
}

func (f *franzClient) sasl() sasl.Mechanism {
	auth := scram.Auth{User: f.user, Pass: f.password, IsToken: f.delegation}
	switch f.mechanism {
	case "SCRAM-SHA-256":
		return counted{auth.AsSha256Mechanism(), &f.logins}
	case "SCRAM-SHA-512":
		return counted{auth.AsSha512Mechanism(), &f.logins}
	case "OAUTHBEARER":
		token := unsecuredToken(fmt.Sprintf(`{"sub":%q,"exp":%d}`, f.user, time.Now().Add(time.Hour).Unix()))
		return counted{oauth.Auth{Token: cmp.Or(f.token, token)}.AsMechanism(), &f.logins}
	}
	return counted{plain.Plain(func(context.Context) (plain.Auth, error) {
		l := f.login
		if l.nextUser != "" && f.logins.Load() > f.dials.Load() {
			l = user("PLAIN", l.nextUser)
		}
		return plain.Auth{Zid: l.actAs, User: l.user, Pass: l.password}, nil
	}), &f.logins}
}

// counted counts the logins of a mechanism.
type counted struct {
	sasl.Mechanism
	logins *atomic.Int32
}

func (c counted) Authenticate(ctx context.Context, host string) (sasl.Session, []byte, error) {
	c.logins.Add(1)
	return c.Mechanism.Authenticate(ctx, host)
}
