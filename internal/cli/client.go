package cli

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/security/clientconfig"
	"github.com/zkcontroller/zkcontroller/internal/security/keystore/java"
	"github.com/zkcontroller/zkcontroller/internal/tools/errkind"
)

const commandConfig = "command-config"

func commandConfigFlag(f *pflag.FlagSet) {
	f.String(commandConfig, "", "`FILE` of client properties for brokers with TLS or SASL")
}

// readCommandConfig returns the settings of --command-config, or those for PLAINTEXT.
func readCommandConfig(cmd *cobra.Command) (c clientconfig.Config, err error) {
	if !cmd.Flags().Changed(commandConfig) {
		return c, nil
	}
	if c, err = clientconfig.Read(flagsOf(cmd).text(commandConfig), java.Decoder{}); err != nil {
		return c, usageError("--command-config %w", err)
	}
	if len(c.Ignored) > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: %s: ignoring %s\n", c.File, report.Printable(humanize.List(c.Ignored)))
	}
	return c, nil
}

// warnOfUnusedCommandConfig is for a call that connects to no broker.
func warnOfUnusedCommandConfig(cmd *cobra.Command) {
	if cmd.Flags().Changed(commandConfig) {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning: --command-config is ignored, because this call connects to no broker")
	}
}

// brokerClient is a client whose errors have a kind and explain failures of TLS and SASL.
type brokerClient struct {
	*kgo.Client
	settings clientconfig.Config
	seed     string // the first bootstrap server
}

// kafkaClient returns a client that finds the controller and retries when it moves.
func kafkaClient(servers string, timeout time.Duration, settings clientconfig.Config) (brokerClient, error) {
	options := append([]kgo.Opt{kgo.ClientID("zkcontroller"), kgo.RetryTimeout(timeout)}, settings.Options(min(timeout, 5*time.Second))...)
	seeds := strings.Split(servers, ",")
	client, err := kgo.NewClient(append(options, kgo.SeedBrokers(seeds...))...)
	if err != nil {
		return brokerClient{}, errkind.Usage.Errorf("--bootstrap-server %s: %w", servers, err)
	}
	return brokerClient{client, settings, seeds[0]}, nil
}

func (c brokerClient) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	resp, err := c.Client.Request(ctx, req)
	return resp, c.explain(ctx, req, err)
}

func (c brokerClient) Broker(id int) requester { return oneBroker{c, id} }

// explain gives err the kind Refused if either side refused the other, none if the brokers lack the
// request, and otherwise Unreachable.
func (c brokerClient) explain(ctx context.Context, req kmsg.Request, err error) error {
	if err == nil {
		return nil
	}
	if strings.Contains(err.Error(), "broker is too old") { // kgo has sent nothing, and does not export this error
		return fmt.Errorf("the brokers are too old for %s; use --zookeeper", kmsg.NameForKey(req.Key()))
	}
	switch e := c.settings.Diagnose(ctx, c.seed, err); {
	case e == nil:
		return errkind.Unreachable.Errorf("ask the brokers (%s): %w", kmsg.NameForKey(req.Key()), err)
	case e.Closed:
		return errkind.Unreachable.Errorf("--bootstrap-server: %w", e)
	default:
		return errkind.Refused.Errorf("--bootstrap-server: %w", e)
	}
}

type oneBroker struct {
	client brokerClient
	id     int
}

func (b oneBroker) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	resp, err := b.client.Client.Broker(b.id).Request(ctx, req)
	return resp, b.client.explain(ctx, req, err)
}
