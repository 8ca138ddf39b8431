package admincmd

import (
	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/tools/topicrestore"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func recoverTopicCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "topic NAME --from SNAPSHOT", Short: "Restore the znodes of one lost topic into a live cluster",
		Annotations: map[string]string{cmdutil.ThroughZooKeeper: ""},
		Args:        cobra.MatchAll(needArgs("the topic's name"), cobra.MaximumNArgs(1)),
		Long: cmdutil.Experimental + `For a topic whose znodes were removed by hand. It cannot bring back a topic that Kafka has deleted: those records are gone. Until the topic is restored, restart no broker, and do not create it again.

The snapshot may be old. Replicas and leaders come from the running brokers (Kafka 2.1 or later), which this machine must reach. If the topic's settings are lost too, they come from the snapshot, but delete nothing until you run the command that is printed.

The command refuses if the name is taken or marked for deletion, during a migration to KRaft, and if no replica is sure to have all acknowledged records. It ends by having a new controller elected, and waits for the leaders. Under "run" it exits with 5 instead, and you finish by starting another instance with --take-over. If it is cut short, run it again; many partitions need a longer --timeout.`,
		Example: `  zkcontroller recover topic orders --from s.jsonl --zookeeper zk:2181 --dry-run
  zkcontroller recover topic orders --from /backup/zookeeper --zookeeper zk:2181`,
	}
	from := cmd.Flags().String("from", "", "a `SNAPSHOT` or an old ZooKeeper data folder that has the topic")
	decided := retentionFlags(cmd, "whether the topic has tiered storage, `on|off`, if the brokers leave it open")
	m := cmdutil.MutationFlags(cmd)
	m.Target.Probes = true
	cmdutil.HideFlags(cmd.Flags(), "bootstrap-server", "inter-broker-protocol-version")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if reason := kafka.ValidTopicName(args[0]); reason != "" {
			return cmdutil.UsageError("%s", reason)
		}
		if *from == "" {
			return cmdutil.UsageError("give --from, a snapshot or an old ZooKeeper data folder that has the topic")
		}
		settings, err := cmdutil.ReadCommandConfig(cmd)
		if err != nil {
			return err
		}
		tree, header, err := snapshot.Open(*from)
		if err != nil {
			return errkind.Usage.Errorf("--from: %w", err)
		}
		for _, warning := range header.Warnings {
			report.PrintLine(cmd.ErrOrStderr(), "warning:", warning)
		}
		r := topicrestore.Restore{Topic: args[0], Settings: decided(),
			Probe: brokermeta.Client{Config: settings, Probe: true, Timeout: brokerTimeout}}
		if r.Snapshot, err = zkmeta.Read(cmd.Context(), tree); err != nil {
			return err
		}
		return m.Run(cmd, r.Prepare)
	}
	return cmd
}
