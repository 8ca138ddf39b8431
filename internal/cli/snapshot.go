package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tools/errkind"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

func snapshotCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "snapshot", Short: "Save, load and compare a cluster's metadata", Args: cobra.NoArgs, RunE: requireSubcommand,
		Long: `A snapshot is Kafka's part of a ZooKeeper tree, without secrets, in one file.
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

// isSourceFile reports whether output is the file that source, a name for snapshot.Open, refers to.
func isSourceFile(output, source string) bool {
	source, _, _ = strings.Cut(source, "#/")
	in, _ := os.Stat(source)
	out, _ := os.Stat(output)
	return os.SameFile(in, out)
}

// openSnapshotFile is snapshot.Open with progress, warnings and an exit code.
func openSnapshotFile(cmd *cobra.Command, name string) (*zkmeta.Tree, snapshot.Header, error) {
	stop := showProgress(cmd.ErrOrStderr(), "loading "+name)
	t, h, err := snapshot.Open(name)
	stop()
	if err != nil {
		return nil, h, usageError("%s", report.Printable(err.Error()))
	}
	for _, w := range h.Warnings {
		fmt.Fprint(cmd.ErrOrStderr(), report.Wrap("warning: ", "  ", report.Printable(w)))
	}
	return t, h, nil
}

// takeFromFile returns Kafka's part of the tree in a file, without secrets.
func takeFromFile(cmd *cobra.Command, name string, consumers bool) (*zkmeta.Tree, snapshot.Header, error) {
	t, h, err := openSnapshotFile(cmd, name)
	if err != nil {
		return nil, h, err
	}
	if t, err = snapshot.Take(cmd.Context(), t, consumers); errors.Is(err, snapshot.ErrNoCluster) {
		err = errkind.Unreachable.Errorf("%s: %w; use a copy of the whole tree", name, err)
	}
	return t, h, err
}

// takeFromSource is like takeFromFile for the source that the flags name.
func takeFromSource(cmd *cobra.Command, s *source, consumers bool) (t *zkmeta.Tree, h snapshot.Header, err error) {
	if file := cmd.Flag("snapshot").Value.String(); file != "" && !cmd.Flags().Changed("zookeeper") {
		return takeFromFile(cmd, file, consumers)
	}
	err = s.read(cmd, func(ctx context.Context, r *reading) error {
		t, h, err = snapshot.TakeLive(ctx, r.root.(*zkstore.Reader), r.tree, consumers)
		if errors.Is(err, snapshot.ErrNoCluster) {
			return errkind.Unreachable.Errorf("%s%s: %w; check the chroot in the brokers' zookeeper.connect", r.info.Address, r.info.Chroot, err)
		}
		return err
	})
	return t, h, err
}

// unreadableError returns an error with exit code 5 if there are paths.
func unreadableError(paths []string, consequence string) error {
	if len(paths) == 0 {
		return nil
	}
	return errkind.Partial.Errorf("could not read %s, so %s; log in as the brokers do (JAAS file, --zk-tls-config-file or zkc.zk.digest), or use ZooKeeper's data folder",
		report.Printable(report.Names(paths)), consequence)
}
