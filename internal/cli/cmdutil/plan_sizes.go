package cmdutil

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
)

// SizesFlags adds --sizes and, unless the command has it, --bootstrap-server with --command-config.
func SizesFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	f.String("sizes", "", "`FILE` of partition sizes: {\"t-0\":1048576} or the output of kafka-log-dirs.sh --describe")
	if f.Lookup("bootstrap-server") == nil {
		KeyFlag(f, "bootstrap-server", "bootstrap.servers", "HOST:PORT[,HOST:PORT...] of brokers to ask for partition sizes")
		CommandConfigFlag(f)
	}
}

// ReadSizesFile returns the sizes of --sizes, or nil without that flag.
func ReadSizesFile(cmd *cobra.Command) (planfile.Sizes, error) {
	if !cmd.Flags().Changed("sizes") {
		return nil, nil
	}
	return parseInput(cmd, "sizes", planfile.ParseSizes)
}

// ReadSizes returns the sizes of --sizes, or else of --bootstrap-server, or else nil.
func ReadSizes(cmd *cobra.Command) (planfile.Sizes, error) {
	f := cmd.Flags()
	if f.Changed("sizes") || !f.Changed("bootstrap-server") {
		if !f.Changed("bootstrap-server") && !probes(cmd) {
			warnOfUnusedCommandConfig(cmd)
		}
		return ReadSizesFile(cmd)
	}
	timeout, err := f.GetDuration("timeout")
	if err != nil {
		return nil, err
	}
	settings, err := ReadCommandConfig(cmd)
	if err != nil {
		return nil, err
	}
	client, err := clusteradmin.NewClient(FlagsOf(cmd).Text("bootstrap-server"), timeout, settings)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	defer ShowProgress(cmd.ErrOrStderr(), "asking the brokers for sizes")()
	ctx, cancel := context.WithTimeoutCause(cmd.Context(), timeout, TimeLimit(timeout))
	defer cancel()
	sizes, err := clusteradmin.ByRequest{Client: client, Timeout: timeout}.Sizes(ctx)
	return sizes, TimedOut(ctx, err)
}
