package cli

import (
	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
)

// completeFlagValues lets shells complete the flags that have a fixed set of values, in
// cmd and below.
func completeFlagValues(cmd *cobra.Command) {
	values := map[string][]string{
		"log-format": {"text", "json"},
		"log-level":  {"error", "warn", "info", "debug", "trace"},
		"output":     cmdutil.Formats,
		"profile":    {"2.3", "2.6", "3.9"},
	}
	eachCommand(cmd, func(c *cobra.Command) {
		for name, choices := range values {
			// It fails where there is no such flag.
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
