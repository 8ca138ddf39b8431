package admincmd

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
)

func electCommand() *cobra.Command {
	group := &cobra.Command{Use: "elect", Short: "Request leader elections", Args: cobra.NoArgs, RunE: cmdutil.RequireSubcommand}
	preferred := electOne(false, &cobra.Command{
		Use: "preferred TOPIC|PARTITION... | --all", Short: "Make the first replica the leader where it is in sync",
		Example: `  zkcontroller elect preferred --all --zookeeper localhost:2181
  zkcontroller elect preferred orders payments-0 --zookeeper localhost:2181`,
	})
	unclean := electOne(true, &cobra.Command{
		Use: "unclean TOPIC|PARTITION... | --all", Short: "Elect a replica that is out of sync if there is no leader; may lose records",
		Example:     "  zkcontroller elect unclean orders-0 --bootstrap-server kafka:9092",
		Annotations: map[string]string{cmdutil.BrokersOnly: ""},
	})
	group.Example = preferred.Example + "\n" + unclean.Example
	group.AddCommand(preferred, unclean)
	return group
}

const uncleanHelp = `The live replica whose log has the records of all other live replicas becomes
the leader. If there is none and the ISR is empty, the log with the latest
leader epoch wins, unless another replica would lose records that it knows to
be committed. The command then names the folders to copy first; use --dry-run.

Any other partition is listed and stays offline. The exit code is then 5, or 4
if no partition could be elected.`

func electOne(unclean bool, cmd *cobra.Command) *cobra.Command {
	cmd.Long = "A topic stands for all its partitions. A file of partitions has this form:\n\n  " + planfile.ElectionForm
	cmdutil.ElectionFlags(cmd)
	m := cmdutil.MutationFlags(cmd)
	var first, longest bool
	if unclean {
		cmd.Long = uncleanHelp + "\n\n" + cmd.Long
		cmd.Flags().BoolVar(&first, "first", false, "elect the first live replica, as Kafka does, even if it is empty or another has more records")
		cmd.Flags().BoolVar(&longest, "longest", false, "compare the logs, which is the default")
		cmdutil.HideFlags(cmd.Flags(), "longest")
	} else {
		m.NeverAsk(cmd)
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if first && longest {
			return cmdutil.UsageError("give --first or --longest, not both")
		}
		selection, err := cmdutil.ReadElection(cmd)
		if err != nil {
			return err
		}
		return m.Run(cmd, func(ctx context.Context, admin clusteradmin.Admin) (clusteradmin.Change, error) {
			tps, err := selection.Resolve(ctx, admin)
			if err != nil {
				return clusteradmin.Change{}, err
			}
			if unclean && !first {
				return clusteradmin.PrepareLongestElection(ctx, admin, tps)
			}
			return clusteradmin.PrepareElection(ctx, admin, unclean, tps)
		})
	}
	return cmd
}
