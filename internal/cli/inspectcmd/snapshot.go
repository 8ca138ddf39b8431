package inspectcmd

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

const notABackup = "This is not a backup: it has no ACLs, user quotas, credentials or delegation tokens."

func snapshotCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "snapshot", Short: "Save, load and compare a cluster's metadata", Args: cobra.NoArgs, RunE: cmdutil.RequireSubcommand,
		Long: `A snapshot is a file with the znodes of a Kafka cluster, without secrets.
These commands never write to a cluster.

Wherever a snapshot is read, you can also name ZooKeeper's data folder (or
DATADIR,LOGDIR), one of its snapshot files, a zk-shell copy or a ZooNavigator
export. If it holds several clusters, select one with NAME#/chroot.`,
		Example: `  zkcontroller snapshot save before.jsonl --zookeeper 127.0.0.1:2181
  zkcontroller snapshot diff before.jsonl --zookeeper 127.0.0.1:2181
  zkcontroller dev --load before.jsonl`,
	}
	cmd.AddCommand(snapshotSaveCommand(), snapshotLoadCommand(), snapshotDiffCommand())
	return cmd
}

// fileArgs accepts from one to most file names.
func fileArgs(most int) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 || args[0] == "" {
			return errors.New("missing the name of the snapshot file")
		}
		return cobra.MaximumNArgs(most)(cmd, args)
	}
}

// takeFromSource is like TakeFromFile for the source that the flags name.
func takeFromSource(cmd *cobra.Command, s *cmdutil.Source, consumers bool) (t *zkmeta.Tree, h snapshot.Header, err error) {
	if file := cmd.Flag("snapshot").Value.String(); file != "" && !cmd.Flags().Changed("zookeeper") {
		return cmdutil.TakeFromFile(cmd, file, consumers)
	}
	var noQuorum string
	err = s.Read(cmd, func(ctx context.Context, r *cmdutil.OpenSource) error {
		noQuorum = r.NoQuorum
		t, h, err = snapshot.TakeLive(ctx, r.Root.(*zkstore.Reader), r.Tree, consumers)
		if errors.Is(err, snapshot.ErrNoCluster) {
			return errkind.Unreachable.Errorf("%s%s: %w; check the chroot in the brokers' zookeeper.connect", r.Info.Address, r.Info.Chroot, err)
		}
		return err
	})
	if err == nil && noQuorum != "" {
		report.PrintLine(cmd.ErrOrStderr(), "warning:", noQuorum, "has no quorum and serves in read-only mode, so this copy may be behind; save another when the ensemble is back")
	}
	return t, h, err
}
