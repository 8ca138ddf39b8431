package cmdutil

import (
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/security/clientconfig"
	"github.com/zkcontroller/zkcontroller/internal/security/keystore/java"
)

// CommandConfig is the name of the flag with a Kafka client's properties.
const CommandConfig = "command-config"

// CommandConfigFlag adds --command-config to a command that connects to brokers.
func CommandConfigFlag(f *pflag.FlagSet) {
	f.String(CommandConfig, "", "`FILE` of client properties for brokers with TLS or SASL")
}

// ReadCommandConfig returns the settings of --command-config, or those for PLAINTEXT.
func ReadCommandConfig(cmd *cobra.Command) (c clientconfig.Config, err error) {
	if !cmd.Flags().Changed(CommandConfig) {
		return c, nil
	}
	if c, err = clientconfig.ReadWith(FlagsOf(cmd).Text(CommandConfig), java.Decoder{}, KerberosLogin); err != nil {
		return c, UsageError("--command-config %w", err)
	}
	if c.Note != "" {
		fmt.Fprintln(cmd.ErrOrStderr(), "note:", report.Printable(c.Note))
	}
	if len(c.Ignored) > 0 {
		fmt.Fprintf(cmd.ErrOrStderr(), "warning: %s: ignoring %s\n", c.File, report.Printable(humanize.List(c.Ignored)))
	}
	return c, nil
}

// warnOfUnusedCommandConfig is for a call that connects to no broker.
func warnOfUnusedCommandConfig(cmd *cobra.Command) {
	if cmd.Flags().Changed(CommandConfig) {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning: --command-config is ignored, because this call connects to no broker")
	}
}
