package inspectcmd

import (
	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
)

func kraftCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "kraft", Short: "Check, rehearse and guide the migration to KRaft", Args: cobra.NoArgs, RunE: cmdutil.RequireSubcommand,
		Long: cmdutil.Experimental + `Find out beforehand whether Kafka 3.9 would migrate a cluster from ZooKeeper to
KRaft, write the servers' files for it, and follow it step by step. These
commands never write to the cluster.`,
		Example: `  zkcontroller kraft check --zookeeper 127.0.0.1:2181
  zkcontroller kraft rehearse --zookeeper 127.0.0.1:2181 --kafka /opt/kafka
  zkcontroller kraft status --zookeeper 127.0.0.1:2181`,
	}
	cmd.AddCommand(kraftConfigsCommand(), kraftCheckCommand(), kraftRehearseCommand(), kraftStatusCommand())
	return cmd
}
