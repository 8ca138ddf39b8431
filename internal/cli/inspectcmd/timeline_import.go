package inspectcmd

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline/txnlog"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
)

// importedLog is what timeline import prints with -o json or yaml.
type importedLog struct {
	File         string    `json:"file"`
	Transactions int       `json:"transactions"`
	Chroot       string    `json:"chroot"`
	First        time.Time `json:"first"`
	Last         time.Time `json:"last"`
}

func timelineImportCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "import DIR FILE", Short: "Make an event log from ZooKeeper's transaction logs", Args: cobra.ArbitraryArgs,
		Long: `Turns the logs in a ZooKeeper data directory into a new FILE for timeline show
and explain, also if Kafka's own controller was in charge. Causes are inferred,
and secrets are left out. The directory is only read; its server may be running.

Give DATADIR,LOGDIR if zoo.cfg has a dataLogDir. Append #/CHROOT to select one
of several clusters.`,
		Example: `  zkcontroller timeline import /var/lib/zookeeper night.jsonl
  zkcontroller timeline import '/zk/data,/zk/log#/kafka' night.jsonl`,
	}
	format := cmdutil.FormatFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) != 2 || args[1] == "" || args[1] == "-" {
			return cmdutil.UsageError("give a directory and the name of a new file, as in timeline import /var/lib/zookeeper night.jsonl")
		}
		path := args[1]
		out, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
		if err != nil {
			return cmdutil.UsageError("%w; give the name of a new file", err)
		}
		stop := cmdutil.ShowProgress(cmd.ErrOrStderr(), "importing "+args[0])
		s, err := txnlog.Import(cmd.Context(), args[0], out)
		stop()
		printEventWarnings(cmd, s.Warnings)
		if err := errors.Join(err, out.Close()); err != nil {
			os.Remove(path)
			return cmp.Or(cmd.Context().Err(), errkind.Usage.Wrap(err))
		}
		if *format != "table" {
			return cmdutil.PrintData(cmd.OutOrStdout(), *format, importedLog{path, s.Transactions, cmp.Or(s.Chroot, "/"), s.First.UTC(), s.Last.UTC()}, nil, nil)
		}
		_, err = fmt.Fprint(cmd.OutOrStdout(), report.Wrap("", "  ", fmt.Sprintf("%s: %s below %s, from %s to %s", path, humanize.Counted(s.Transactions, "transaction"),
			cmp.Or(s.Chroot, "/"), s.First.Local().Format(time.DateTime), s.Last.Local().Format(time.DateTime))))
		return err
	}
	return cmd
}
