package inspectcmd

import (
	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
)

func kraftCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "kraft", Short: "Check and rehearse the migration to KRaft", Args: cobra.NoArgs, RunE: cmdutil.RequireSubcommand,
		Long: `Find out beforehand whether Kafka 3.9 would migrate a cluster from ZooKeeper to
KRaft. These commands never write to the cluster.`,
		Example: `  zkcontroller kraft check --zookeeper 127.0.0.1:2181
  zkcontroller kraft rehearse --zookeeper 127.0.0.1:2181 --kafka /opt/kafka`,
	}
	cmd.AddCommand(kraftConfigsCommand(), kraftCheckCommand(), kraftRehearseCommand())
	return cmd
}
