package cmdutil

import (
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/node/devsecurity"
	"github.com/zkcontroller/zkcontroller/internal/security/clientconfig"
	"github.com/zkcontroller/zkcontroller/internal/security/keystore/java"
)

// BrokerFlags adds --probe and, unless the command has it, --bootstrap-server with --command-config.
func BrokerFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.Bool("probe", true, "ask the brokers, at their registered endpoints")
	if f.Lookup("bootstrap-server") == nil {
		KeyFlag(f, "bootstrap-server", "bootstrap.servers", "also ask the brokers, which are found through `HOST:PORT`[,...]")
		CommandConfigFlag(f)
	}
}

// probes reports whether the brokers are to be asked at their registered endpoints. The default
// of --probe does not apply to a snapshot.
func probes(cmd *cobra.Command) bool {
	f := cmd.Flags()
	if f.Changed("snapshot") && !f.Changed("probe") {
		return false
	}
	probe, _ := f.GetBool("probe") // false if the command lacks the flag
	return probe
}

// orDevLogin returns settings, the contents of --command-config. Without that flag, a command that logs in to the
// ZooKeeper of dev --secure logs in to its brokers too. Setting the flag would make a change go through the brokers.
func orDevLogin(cmd *cobra.Command, settings clientconfig.Config) (clientconfig.Config, error) {
	dir := os.Getenv(SecureDirVariable)
	onDevZooKeeper := dir != "" && filepath.Dir(FlagsOf(cmd).Text(ZKTLSFlag)) == filepath.Clean(dir)
	if !onDevZooKeeper || settings.File != "" {
		return settings, nil
	}
	return clientconfig.Read(filepath.Join(dir, devsecurity.AdminFile), java.Decoder{})
}

// BrokerClient returns the client that the flags of BrokerFlags describe, or nil if they do not ask
// for one. timeout is the command's --timeout.
func BrokerClient(cmd *cobra.Command, timeout time.Duration) (*brokermeta.Client, error) {
	f := cmd.Flags()
	probe := probes(cmd)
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
	if settings, err = orDevLogin(cmd, settings); err != nil {
		return nil, err
	}
	// A silent broker must leave time for ZooKeeper, and for asking again.
	client := &brokermeta.Client{Config: settings, Probe: probe, SkipByHand: true, Timeout: timeout / 5}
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
