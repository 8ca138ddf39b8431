package doctor

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// answerRules apply only if the brokers are asked.
var answerRules = []rule{
	{"broker-unreachable", report.Error, findBrokerUnreachable, "no endpoint accepts connections (--probe)", "check the process and its network"},
	{"broker-login-fails", report.Error, findBrokerLoginFails, "TLS or SASL fails (--probe)", "check --command-config and the listener"},
	{"broker-without-metadata", report.Error, findBrokerWithoutMetadata, "it may refuse the controller (--probe)", "give the controller ClusterAction"},
}

// loginTimeout covers TLS, SASL and one request.
const loginTimeout = 10 * time.Second

// AllowController is the remedy for a broker whose ACLs refuse the controller.
const AllowController = "allow the controller's principal ClusterAction on the cluster, or add it to super.users"

// ErrNoMetadata means that a broker answers clients but knows no brokers, not even itself.
var ErrNoMetadata = errors.New("it has no metadata, so it is refusing the controller or has not heard from one")

// Client is the Kafka client of --command-config.
type Client struct {
	File     string
	Protocol kafka.SecurityProtocol
	// Ask logs in to an endpoint and requests metadata. It may return ErrNoMetadata,
	// and is called concurrently.
	Ask func(ctx context.Context, address string) error
}

// AskEach returns the result of Ask for each broker. A nil client asks none.
func (c *Client) AskEach(ctx context.Context, brokers []kafka.Broker) map[kafka.BrokerID]error {
	if c == nil {
		return nil
	}
	errs := make([]error, len(brokers))
	inParallel(len(brokers), func(i int) { errs[i] = c.askBroker(ctx, brokers[i]) })
	results := map[kafka.BrokerID]error{}
	for i, b := range brokers {
		results[b.ID] = errs[i]
	}
	return results
}

// askBroker tries each listener with the client's protocol, since some may be for brokers only.
func (c *Client) askBroker(ctx context.Context, b kafka.Broker) error {
	err := fmt.Errorf("it has no %s listener; change security.protocol in %s", c.Protocol, c.File)
	for _, e := range b.Endpoints {
		if e.Protocol != c.Protocol {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, loginTimeout)
		err = c.Ask(ctx, address(e))
		if cancel(); err == nil || errors.Is(err, ErrNoMetadata) {
			break
		}
		err = fmt.Errorf("%s: %w", address(e), err)
	}
	return err
}

// logIn asks the brokers that probe has not found unreachable.
func (c *check) logIn(ctx context.Context) {
	if c.Probe == nil {
		return
	}
	var brokers []kafka.Broker
	for _, b := range c.registrations() {
		if c.unreachable[b.ID] == nil {
			brokers = append(brokers, kafka.Broker{ID: b.ID, Endpoints: b.Payload.Endpoints})
		}
	}
	c.logins = c.Client.AskEach(ctx, brokers)
	c.err = ctx.Err()
}

func findBrokerLoginFails(c *check) {
	for _, b := range c.cluster.Brokers {
		if err := c.logins[b.ID]; err != nil && !errors.Is(err, ErrNoMetadata) && c.holds(humanize.Broker(b.ID), 0) {
			c.add(humanize.Broker(b.ID), "%v", err).
				remedy("all brokers fail", "check "+c.Client.File).
				remedy("others work", "compare this broker's listeners, certificate and users with theirs")
		}
	}
}

func findBrokerWithoutMetadata(c *check) {
	for _, b := range c.cluster.Brokers {
		if errors.Is(c.logins[b.ID], ErrNoMetadata) && c.holds(humanize.Broker(b.ID), 0) {
			c.add(humanize.Broker(b.ID), "%v", ErrNoMetadata).
				remedy("the controller logs CLUSTER_AUTHORIZATION_FAILED", AllowController+"; then elect a new controller", c.newElection()).
				remedy("it logs failed connections", "correct the TLS and SASL settings of the inter-broker listener")
		}
	}
}
