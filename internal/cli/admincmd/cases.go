package admincmd

import (
	"os"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/tools/cases"
)

func casesCommand() *cobra.Command {
	group := &cobra.Command{Use: "cases", Short: "Replay incidents described in case files", Args: cobra.NoArgs, Hidden: true, RunE: cmdutil.RequireSubcommand}
	group.Example = "  zkcontroller cases run testdata/cases"
	group.AddCommand(&cobra.Command{
		Use: "run DIR...", Short: "Replay the cases in folders or files; exit code 1 if one fails", Args: cobra.MinimumNArgs(1),
		Long: `A case is a JSON file that describes an incident: the state of a cluster, what
happens to it, and what must hold afterwards. Cases run inside this
process and need no running cluster. The repository has many in testdata/cases.`,
		Example: group.Example,
		RunE: func(cmd *cobra.Command, paths []string) error {
			for _, p := range paths {
				if _, err := os.Stat(p); err != nil {
					return cmdutil.UsageError("%w", err)
				}
			}
			passed, failed, skipped, err := cases.Run(cmd.Context(), paths, cmd.OutOrStdout())
			if err != nil {
				return err
			}
			if failed > 0 || passed+skipped == 0 {
				return cmdutil.WithCode(1, cmdutil.ErrSilent)
			}
			return nil
		},
	})
	return group
}
