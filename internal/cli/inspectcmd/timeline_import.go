package inspectcmd

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline/txnlog"
	"github.com/zkcontroller/zkcontroller/internal/tools/errkind"
)

func timelineImportCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "import DIR -o FILE", Short: "Make a record from ZooKeeper's transaction logs", Args: cobra.ExactArgs(1),
		Long: `Turns the logs in a ZooKeeper data directory into a file for timeline show and
explain, also if Kafka's own controller was in charge. Causes are inferred, and
secrets are left out. The directory is only read; its server may be running.

Give DATADIR,LOGDIR if zoo.cfg has a dataLogDir. Append #/CHROOT to select one
of several clusters.`,
		Example: `  zkcontroller timeline import /var/lib/zookeeper -o night.jsonl
  zkcontroller timeline import '/zk/data,/zk/log#/kafka' -o night.jsonl`,
	}
	path := cmd.Flags().StringP("output", "o", "", "the `FILE` to create")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if *path == "" || *path == "-" || slices.Contains(cmdutil.Formats, *path) {
			return cmdutil.UsageError("give the name of a new file, as in -o night.jsonl")
		}
		out, err := os.OpenFile(*path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if err != nil {
			return cmdutil.UsageError("%w; give -o the name of a new file", err)
		}
		stop := cmdutil.ShowProgress(cmd.ErrOrStderr(), "importing "+args[0])
		s, err := txnlog.Import(cmd.Context(), args[0], out)
		stop()
		printEventWarnings(cmd, s.Warnings)
		if err := errors.Join(err, out.Close()); err != nil {
			os.Remove(*path)
			return cmp.Or(cmd.Context().Err(), errkind.Usage.Wrap(err))
		}
		_, err = fmt.Fprint(cmd.OutOrStdout(), report.Wrap("", "  ", fmt.Sprintf("%s: %s below %s, from %s to %s", *path, humanize.Counted(s.Transactions, "transaction"),
			cmp.Or(s.Chroot, "/"), s.First.Local().Format(time.DateTime), s.Last.Local().Format(time.DateTime))))
		return err
	}
	return cmd
}
