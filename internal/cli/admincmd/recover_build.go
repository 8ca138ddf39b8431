package admincmd

import (
	"fmt"
	"io"
	"path"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tools/errkind"
	"github.com/zkcontroller/zkcontroller/internal/tools/recovery"
)

func recoverBuildCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "build FILE... --data-dir NEW", Short: "Make ZooKeeper's data from the scans of all brokers",
		Long: `Makes a new ZooKeeper data folder in which the newest replica of each partition leads, and lists what it knew, what it guessed and what is lost. If a scan seems to be missing or the scans contradict each other, it writes nothing and says which flag decides.`,
		Example: `  zkcontroller recover build broker-*.json --data-dir new-zookeeper
  zkcontroller recover build broker-*.json --backup old --save rebuilt.jsonl`,
	}
	var in recoverInput
	var out recovery.Output
	in.addFlags(cmd, "take settings, ACLs, quotas and users from this old ZooKeeper data `FOLDER`")
	f, format := cmd.Flags(), cmdutil.FormatFlag(cmd)
	f.StringVar(&out.DataDir, "data-dir", "", "the `FOLDER` to make; it must be new or empty")
	f.StringVar(&out.Snapshot, "save", "", "write a snapshot `FILE` for doctor and rehearse")
	f.StringVar(&out.Chroot, "chroot", "", "the `PATH` at the end of the brokers' zookeeper.connect (default: that in a --backup folder, or /)")
	all := f.String("brokers", "", "confirm that these `IDS` are all brokers whose disks survive")
	cmd.RunE = func(cmd *cobra.Command, files []string) (err error) {
		var o recovery.Options
		if f.Changed("brokers") {
			if o.Brokers, err = cmdutil.ParseBrokers(*all); err != nil {
				return cmdutil.UsageError("--brokers %q: give different ids, such as 1,2,3", *all)
			}
		}
		if out.DataDir == "" && out.Snapshot == "" || out.Snapshot == "-" {
			return cmdutil.UsageError("give --data-dir NEW for a ZooKeeper data folder, or --save FILE for a snapshot")
		}
		if c := out.Chroot; c != "" && (c[0] != '/' || c != path.Clean(c) || strings.HasPrefix(c+"/", "/zookeeper/") || report.Printable(c) != c) {
			return cmdutil.UsageError("--chroot %s: give the path at the end of the brokers' zookeeper.connect, such as /kafka", c)
		}
		if err := out.Check(); err != nil {
			return err
		}
		disks, backup, err := in.open(cmd, files)
		if err != nil {
			return err
		}
		o.Backup = backup
		result, err := recovery.Build(disks, o)
		if err != nil {
			return explainObstacles(cmd.ErrOrStderr(), err)
		}
		stop := cmdutil.ShowProgress(cmd.ErrOrStderr(), "writing the znodes")
		chroot, err := out.Write(cmd.Context(), result, backup)
		if stop(); err != nil {
			return errkind.Other.Wrap(err)
		}
		if *format != "table" { // a person must see them even if a program reads the output
			printSentences(cmd.ErrOrStderr(), "WARNING", result.Warnings)
		}
		return cmdutil.PrintReport(cmd, *format, result, report.OK, func(w io.Writer, _ report.Style) error {
			printRebuilt(w, result, out, chroot)
			return nil
		})
	}
	return cmd
}

func printRebuilt(w io.Writer, r *recovery.Result, out recovery.Output, chroot string) {
	printSentences(w, "Known", r.Known)
	printSentences(w, "Guessed", r.Guessed)
	printSentences(w, "Lost", r.Lost)
	printSentences(w, "WARNING", r.Warnings)
	if out.Snapshot != "" {
		fmt.Fprint(w, report.Wrap("", "", "Wrote "+out.Snapshot+". No broker is registered in it, so doctor and rehearse take all brokers for down "+
			"and all partitions for offline. To look for other problems, and to try it with emulated brokers:"))
		fmt.Fprintf(w, "  %s\n  %s\n", report.Command("doctor", "--snapshot", out.Snapshot, "--ignore", "broker-down", "--ignore", "unknown-broker", "--ignore", "offline-partition"),
			report.Command("dev", "--load", out.Snapshot))
	}
	if out.DataDir != "" {
		where := "for a zookeeper.connect without a chroot; if the brokers have one, build again with --chroot"
		if chroot != "/" {
			where = "for the chroot " + chroot
		}
		fmt.Fprint(w, report.Wrap("", "", fmt.Sprintf("Wrote %s, %s. Next (docs/recovery.md):", out.DataDir, where)))
		for i, step := range []string{
			"Stop ALL ZooKeeper servers.",
			"On EACH, move version-2 out of dataDir and out of dataLogDir. Leave myid where it is.",
			"Copy " + filepath.Join(out.DataDir, "version-2") + " into each dataDir, owned by ZooKeeper's user.",
			"Start the ZooKeeper servers, then the brokers in any order, and run doctor.",
		} {
			fmt.Fprint(w, report.Wrap(fmt.Sprintf("  %d. ", i+1), "     ", step))
		}
	}
}
