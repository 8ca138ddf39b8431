package inspectcmd

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

type diffReport struct {
	Report      string                `json:"report"`
	Schema      int                   `json:"schema"`
	Exit        report.Exit           `json:"exit"`
	Complete    bool                  `json:"complete"`
	Unreadable  []string              `json:"unreadable,omitempty"`
	Differences []snapshot.Difference `json:"differences"`
}

func snapshotDiffCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "diff A [B]", Short: "Compare a snapshot with another, or with the cluster", Args: fileArgs(2),
		Long: `Prints a line for each broker, topic, partition or other znode that differs
between A and B. Without B, it compares A with the live cluster. The exit code
is 1 if they differ. Secrets are not compared.`,
		Example: `  zkcontroller snapshot diff before.jsonl after.jsonl
  zkcontroller snapshot diff before.jsonl --zookeeper 127.0.0.1:2181`,
	}
	from, format := cmdutil.SourceFlags(cmd), cmdutil.FormatFlag(cmd)
	all := cmd.Flags().Bool("all", false, "also compare the epochs of partitions, versions, zxids, times and notifications")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) == 2 && (cmd.Flags().Changed("zookeeper") || cmd.Flags().Changed("snapshot")) {
			return cmdutil.UsageError("give only one of a second file, --zookeeper and --snapshot")
		}
		a, _, err := cmdutil.TakeFromFile(cmd, args[0], true)
		if err != nil {
			return err
		}
		var b *zkmeta.Tree
		if _, consumers := a.Get(zkpaths.Consumers); len(args) == 2 {
			b, _, err = cmdutil.TakeFromFile(cmd, args[1], consumers)
		} else {
			b, _, err = takeFromSource(cmd, from, consumers)
		}
		if err != nil {
			return err
		}
		stop := cmdutil.ShowProgress(cmd.ErrOrStderr(), "comparing")
		r := diffReport{Report: "diff", Schema: 1, Exit: report.OK, Complete: true, Differences: snapshot.Diff(a, b, *all)}
		stop()
		r.Unreadable = slicesx.SortedSet(append(snapshot.Unreadable(a), snapshot.Unreadable(b)...))
		if err := cmdutil.UnreadableError(r.Unreadable, "the comparison is incomplete"); err != nil {
			r.Exit, r.Complete = report.Incomplete, false
			fmt.Fprintln(cmd.ErrOrStderr(), "warning:", err)
		}
		if len(r.Differences) > 0 {
			r.Exit = report.Findings
		}
		return cmdutil.PrintReport(cmd, *format, r, r.Exit, func(w io.Writer, _ report.Style) error { return snapshot.PrintDiff(w, r.Differences) })
	}
	return cmd
}
