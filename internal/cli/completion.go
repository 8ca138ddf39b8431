package cli

import (
	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/brokers"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
)

// completeFlagValues lets shells complete the flags that have a fixed set of values, in
// cmd and below. A command's own completion of such a flag is kept.
func completeFlagValues(cmd *cobra.Command) {
	var ops []string
	for _, op := range brokers.FaultOps {
		ops = append(ops, cobra.CompletionWithDesc(op.Op, op.Does))
	}
	values := map[string][]string{
		"api":        {"LeaderAndIsr", "UpdateMetadata", "StopReplica"},
		"log-format": {"text", "json"},
		"log-level":  {"error", "warn", "info", "debug", "trace"},
		"op":         ops,
		"output":     cmdutil.Formats,
		"profile":    {"A\tKafka 2.3", "B\tKafka 2.6", "C\tKafka 3.9"},
	}
	eachCommand(cmd, func(c *cobra.Command) {
		for name, choices := range values {
			// It fails where there is no such flag, or the flag has a completion.
			_ = c.RegisterFlagCompletionFunc(name, cobra.FixedCompletions(choices, cobra.ShellCompDirectiveNoFileComp))
		}
	})
}

// eachCommand calls visit for cmd and all commands below it.
func eachCommand(cmd *cobra.Command, visit func(*cobra.Command)) {
	visit(cmd)
	for _, c := range cmd.Commands() {
		eachCommand(c, visit)
	}
}
