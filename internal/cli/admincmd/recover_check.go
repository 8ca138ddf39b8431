package admincmd

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tools/recovery"
)

func recoverCheckCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "check FILE... --backup OLD", Short: "Say which records a restore of a backup would lose",
		Long:    cmdutil.Experimental + `Compares a backup of ZooKeeper with the scans of all brokers, and lists the records that would be truncated or hidden if the brokers started in the worst order. It also names each topic whose disks contradict the backup's settings. It writes nothing, and exits with 1 if a restore would do harm.`,
		Example: `  zkcontroller recover check broker-*.json --backup /backup/zookeeper`,
	}
	var in recoverInput
	in.addFlags(cmd, "an old ZooKeeper data `FOLDER`, or a snapshot")
	format := cmdutil.FormatFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, files []string) error {
		if in.backup == "" {
			return cmdutil.UsageError("give --backup, the old ZooKeeper data folder or snapshot to compare")
		}
		disks, backup, err := in.open(cmd, files)
		if err != nil {
			return err
		}
		c, err := recovery.Check(disks, backup)
		if err != nil {
			return explainObstacles(cmd, *format, err)
		}
		exit := report.OK
		if len(c.Losses)+len(c.Problems) > 0 {
			exit = report.Findings
		}
		return cmdutil.PrintReport(cmd, *format, c, exit, func(w io.Writer, _ report.Style) error { return printComparison(w, c) })
	}
	return cmd
}

func printComparison(w io.Writer, c *recovery.Comparison) error {
	if len(c.Losses)+len(c.Problems) == 0 {
		_, err := fmt.Fprint(w, report.Wrap("", "", "A restore would truncate or hide no record on "+humanize.Brokers(c.Brokers)+
			", unless their files allow unclean leader elections. Settings, users and ACLs would go back to those of the backup, and an outdated retention or cleanup policy can delete records even if the disks do not contradict it."))
		return err
	}
	var rows [][]string
	for _, l := range c.Losses {
		rows = append(rows, []string{fmt.Sprintf("%s-%d", l.Topic, l.Partition), fmt.Sprintf("%d to %d", l.From, l.To-1), l.Effect, l.Why})
	}
	if len(rows) > 0 {
		if err := cmdutil.PrintTable(w, []string{"PARTITION", "OFFSETS", "WOULD BE", "BECAUSE"}, rows); err != nil {
			return err
		}
		fmt.Fprintln(w)
	}
	printSentences(w, "After a restore", c.Problems)
	_, err := fmt.Fprintln(w, `Do not restore this backup. "recover build --backup" keeps the records, and takes its other data.`)
	return err
}
