package cmdutil

import (
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
)

// BrokerFlags adds --probe and, unless the command has it, --bootstrap-server with --command-config.
func BrokerFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.Bool("probe", false, "also ask the brokers, at their registered endpoints")
	if f.Lookup("bootstrap-server") == nil {
		KeyFlag(f, "bootstrap-server", "bootstrap.servers", "also ask the brokers, which are found through `HOST:PORT`[,...]")
		CommandConfigFlag(f)
	}
}

// BrokerClient returns the client that the flags of BrokerFlags describe, or nil if they do not ask
// for one. timeout is the command's --timeout.
func BrokerClient(cmd *cobra.Command, timeout time.Duration) (*brokermeta.Client, error) {
	f := cmd.Flags()
	probe, _ := f.GetBool("probe") // false if the command lacks the flag
	switch {
	case probe && f.Changed("snapshot"):
		return nil, UsageError("--probe needs a live cluster; it does not work with --snapshot")
	case !probe && !f.Changed("bootstrap-server"):
		return nil, nil
	}
	settings, err := ReadCommandConfig(cmd)
	if err != nil {
		return nil, err
	}
	// A silent broker must leave time for ZooKeeper, and for asking again.
	client := &brokermeta.Client{Config: settings, Probe: probe, Timeout: timeout / 5}
	if f.Changed("bootstrap-server") {
		servers := FlagsOf(cmd).Text("bootstrap-server")
		if strings.TrimSpace(servers) == "" {
			return nil, UsageError("--bootstrap-server needs HOST:PORT")
		}
		if client.Bootstrap, err = settings.Seeds(servers); err != nil {
			return nil, UsageError("--bootstrap-server %s: %w", servers, err)
		}
	}
	return client, nil
}
