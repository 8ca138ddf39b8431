package inspectcmd

import (
	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
)

func timelineCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "timeline", Short: "Find out what the controller did, and why", Args: cobra.NoArgs, RunE: cmdutil.RequireSubcommand,
		Example: `  zkcontroller timeline explain orders-2 --admin 127.0.0.1:9097
  zkcontroller timeline show events.jsonl --partition orders-2`,
	}
	cmd.AddCommand(timelineShowCommand(), timelineExplainCommand(), timelineReplayCommand(), timelineImportCommand())
	return cmd
}
