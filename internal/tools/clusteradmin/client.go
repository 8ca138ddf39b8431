package clusteradmin

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/admin/zkwait"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/security/clientconfig"
)

// Client is a client whose errors have a kind and explain failures of TLS and SASL.
type Client struct {
	*kgo.Client
	settings clientconfig.Config
	seeds    []string      // the bootstrap servers
	timeout  time.Duration // zero unless NewClient made the client
	traffic  *traffic      // stays empty unless NewClient made the client

	// Unanswered limits the requests that may wait for ZooKeeper. A client that replaces another must take it over.
	Unanswered *zkwait.Limit
}

// NewClient returns a client that finds the controller and retries when it moves.
func NewClient(servers string, timeout time.Duration, settings clientconfig.Config) (Client, error) {
	options := append([]kgo.Opt{kgo.ClientID("zkcontroller"), kgo.RetryTimeout(timeout)}, settings.Options(min(timeout, 5*time.Second))...)
	seeds, err := settings.Seeds(servers)
	if err != nil {
		return Client{}, errkind.Usage.Errorf("--bootstrap-server %s: %w", servers, err)
	}
	traffic := &traffic{lost: map[int16]int{}}
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(seeds...), kgo.WithHooks(traffic))...)
	if err != nil {
		return Client{}, errkind.Usage.Errorf("--bootstrap-server %s: %w", servers, err)
	}
	return Client{client, settings, seeds, timeout, traffic, new(zkwait.Limit)}, nil
}

// ClientOf wraps a client that has its own way to the brokers, such as a network in memory.
func ClientOf(client *kgo.Client) Client { return Client{Client: client, traffic: new(traffic)} }

// Replace lets c know whether a broker has answered old, which may be the zero Client.
func (c Client) Replace(old Client) {
	if old.answered() {
		c.traffic.answered.Store(true)
	}
}

func (c Client) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if c.isLimited(req) {
		resp, err := c.requestLimited(ctx, anyBroker, req)
		return resp, c.explain(ctx, req, err)
	}
	resp, err := c.Client.Request(ctx, req)
	return resp, c.explain(ctx, req, err)
}

func (c Client) Broker(id int) requester { return oneBroker{c, id} }

var errLongString = errors.New("has a name or value of more than 32767 bytes, which Kafka's protocol cannot carry; shorten that")

// explain gives err the kind Refused if either side refused the other, none if the request
// cannot be sent to these brokers, and otherwise Unreachable.
func (c Client) explain(ctx context.Context, req kmsg.Request, err error) error {
	if err == nil {
		return nil
	}
	if strings.Contains(err.Error(), "broker is too old") { // kgo has sent nothing, and does not export this error
		return fmt.Errorf("the brokers are too old for %s; use --zookeeper", kmsg.NameForKey(req.Key()))
	}
	if errors.Is(err, errLongString) || strings.Contains(err.Error(), "field too long to encode") { // nor this one
		return fmt.Errorf("%s %w", kmsg.NameForKey(req.Key()), errLongString)
	}
	err = c.withoutGuess(err)
	if len(c.seeds) == 0 { // from ClientOf, so there is no address to examine
		return errkind.Unreachable.Wrap(err)
	}
	switch e := c.settings.Diagnose(ctx, c.seeds[0], err); {
	case e == nil:
		return errkind.Unreachable.Errorf("ask the brokers (%s): %w", kmsg.NameForKey(req.Key()), err)
	case e.Closed:
		return errkind.Unreachable.Errorf("--bootstrap-server: %w", e)
	default:
		return errkind.Refused.Errorf("--bootstrap-server: %w", e)
	}
}

func (c Client) answered() bool { return c.traffic != nil && c.traffic.answered.Load() }

// withoutGuess keeps a closed connection from being blamed on SASL or TLS once a broker has answered.
func (c Client) withoutGuess(err error) error {
	if c.answered() {
		return clientconfig.WithoutGuess(err)
	}
	return err
}

type oneBroker struct {
	client Client
	id     int
}

func (b oneBroker) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	if b.client.isLimited(req) {
		resp, err := b.client.requestLimited(ctx, b.id, req)
		return resp, b.client.explain(ctx, req, err)
	}
	resp, err := b.client.Client.Broker(b.id).Request(ctx, req)
	return resp, b.client.explain(ctx, req, err)
}
