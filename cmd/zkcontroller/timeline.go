package main

import "github.com/spf13/cobra"

func timelineCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "timeline", Short: "Find out what the controller did, and why", Args: cobra.NoArgs, RunE: requireSubcommand,
		Example: "  zkcontroller timeline replay events.jsonl",
	}
	cmd.AddCommand(timelineReplayCommand())
	return cmd
}
