package inspectcmd

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/base/platform"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
)

func snapshotLoadCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "load FILE --data-dir DIR", Short: "Make a ZooKeeper data folder from a snapshot", Args: fileArgs(1),
		Long: `Makes a data folder for "zookeeper", "dev" or Apache ZooKeeper. It has no
ephemeral znodes and no secrets, and every client may read and write all znodes.
A folder that already has ZooKeeper data is refused.`,
		Example: `  zkcontroller snapshot load prod.jsonl.gz --data-dir ./copy`,
	}
	dir := cmd.Flags().String("data-dir", "", "the folder to make")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *dir == "" {
			return cmdutil.UsageError("give --data-dir DIR, the folder to make")
		}
		if err := platform.CheckDataFolder("snapshot load", "serve the snapshot from memory with dev --load"); err != nil {
			return err
		}
		t, _, err := cmdutil.TakeFromFile(cmd, args[0], true)
		if err != nil {
			return err
		}
		stop := cmdutil.ShowProgress(cmd.ErrOrStderr(), "writing "+*dir)
		err = snapshot.Load(*dir, t)
		if stop(); errors.Is(err, snapshot.ErrHasData) {
			return errkind.Refused.Wrap(err)
		} else if err != nil {
			return errkind.Other.Wrap(err)
		}
		fmt.Fprintf(cmd.OutOrStdout(), "Loaded %s. To serve it, alone or with emulated brokers:\n  %s\n  %s\n", *dir,
			report.Command("zookeeper", "--listen", "2181", "--data-dir", *dir), report.Command("dev", "--load", args[0], "--data-dir", *dir))
		report.PrintLine(cmd.ErrOrStderr(), notABackup)
		return cmdutil.UnreadableError(snapshot.Unreadable(t), "the folder is incomplete")
	}
	return cmd
}
