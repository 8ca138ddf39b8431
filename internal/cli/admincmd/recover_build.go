package admincmd

import (
	"fmt"
	"io"
	"path"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/tools/recovery"
)

func recoverBuildCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "build FILE... --zookeeper HOST:PORT/PATH", Short: "Make ZooKeeper's data from the scans of all brokers",
		Long: cmdutil.Experimental + `Makes the znodes of a cluster in which the newest replica of each partition leads, and lists what it knew, what it guessed and what is lost. If a scan seems to be missing, the scans contradict each other or something deleted could return, it writes nothing and asks. Each answer is one flag.

With the flag --zookeeper, it asks and then writes them into a path of a running ZooKeeper that has no cluster. If that is cut short, no broker can start; run it again. --data-dir makes a data folder that replaces all of ZooKeeper's data.`,
		Example: `  zkcontroller recover build broker-*.json --acls acls.txt --zookeeper zk/kafka
  zkcontroller recover build broker-*.json --data-dir new-zookeeper
  zkcontroller recover build broker-*.json --backup old --save rebuilt.jsonl`,
	}
	var in recoverInput
	var out recovery.Output
	in.addFlags(cmd, "take settings, ACLs, quotas, users and evidence about old folders from this old ZooKeeper data `FOLDER`")
	f, format := cmd.Flags(), cmdutil.FormatFlag(cmd)
	f.StringVar(&out.DataDir, "data-dir", "", "the `FOLDER` to make; it must be new or empty")
	f.StringVar(&out.Snapshot, "save", "", "write a snapshot `FILE` for doctor and rehearse")
	f.StringVar(&out.Chroot, "chroot", "", "the `PATH` at the end of the brokers' zookeeper.connect (default: that in a --backup folder, or /)")
	all := f.String("brokers", "", "confirm that these `IDS` are all brokers whose disks survive")
	listing := f.String("acls", "", "take the ACLs from this `FILE`, the output of kafka-acls.sh --list, and not from the backup")
	keepMarks := f.Bool("keep-question-marks", false, "confirm that no ? in --acls is a replaced letter")
	var live liveOutput
	live.addFlags(cmd)
	gone := f.String("gone", "", "the `IDS` of scanned brokers that will not start again; they get no replicas")
	counts := f.StringArray("partitions", nil, "give a topic so many partitions, as `TOPIC=N`; those on no disk start empty; may be repeated")
	settings := retentionFlags(cmd, "whether the brokers have tiered storage, `on|off`, if the scans leave it open")
	cmd.RunE = func(cmd *cobra.Command, files []string) (err error) {
		var o recovery.Options
		if f.Changed("gone") {
			if o.Gone, err = cmdutil.ParseBrokers(*gone); err != nil {
				return cmdutil.UsageError("--gone %q: give different ids, such as 1,2", *gone)
			}
		}
		if f.Changed("brokers") {
			if o.Brokers, err = cmdutil.ParseBrokers(*all); err != nil {
				return cmdutil.UsageError("--brokers %q: give different ids, such as 1,2,3", *all)
			}
		}
		if o.Partitions, err = parsePartitionCounts(*counts); err != nil {
			return err
		}
		if o.Live, err = live.choose(cmd, out); err != nil {
			return err
		}
		o.SetACL = live.store.SecureACL
		noDestination := !o.Live && out.DataDir == "" && out.Snapshot == ""
		if noDestination || out.Snapshot == "-" {
			return cmdutil.UsageError("give --data-dir NEW for a ZooKeeper data folder, --save FILE for a snapshot, or the flag --zookeeper HOST:PORT/PATH to write into a running ZooKeeper")
		}
		if c := out.Chroot; c != "" && !validChroot(c) {
			return cmdutil.UsageError("--chroot %s: give the path at the end of the brokers' zookeeper.connect, such as /kafka", c)
		}
		if settings().RestoreRetention && in.backup == "" {
			return cmdutil.UsageError("--restore-retention needs --backup")
		}
		if err := out.Check(); err != nil {
			return err
		}
		if f.Changed("acls") {
			if o.ACLs, err = recovery.OpenACLs(*listing); err != nil {
				return err
			}
			o.KeepQuestionMarks = *keepMarks
		} else if *keepMarks {
			return cmdutil.UsageError("--keep-question-marks needs --acls")
		}
		disks, backup, err := in.open(cmd, files)
		if err != nil {
			return err
		}
		o.Backup, o.Settings = backup, settings()
		result, err := recovery.Build(disks, o)
		if err != nil {
			return explainObstacles(cmd, *format, err)
		}
		if o.Live {
			return live.write(cmd, *format, result)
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

func parsePartitionCounts(values []string) (map[string]int32, error) {
	counts := map[string]int32{}
	for _, value := range values {
		topic, number, _ := strings.Cut(value, "=")
		n, err := strconv.ParseInt(number, 10, 32)
		if err != nil || n < 1 || topic == "" || counts[topic] != 0 {
			return nil, cmdutil.UsageError("--partitions %q: name each topic once, with its number of partitions, such as orders=6", value)
		}
		counts[topic] = int32(n)
	}
	return counts, nil
}

// printAccount prints all that the operator must know before the write, whatever the output.
func printAccount(w io.Writer, r *recovery.Result) {
	printDeferred(w, r.Deferred) // first, since they can fill many screens
	printSentences(w, "Known", r.Known)
	printSentences(w, "Guessed", r.Guessed)
	printSentences(w, "Lost", r.Lost)
	printSentences(w, "WARNING", r.Warnings)
	printCopies(w, r.Copies)
	printRefill(w, r.Refill)
}

func printRebuilt(w io.Writer, r *recovery.Result, out recovery.Output, chroot string) {
	printAccount(w, r)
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
			"Stop ALL ZooKeeper servers. If other applications use them, build with --zookeeper instead: these steps take their znodes away.",
			"On EACH, move version-2 out of dataDir and out of dataLogDir. Leave myid where it is.",
			"Copy " + filepath.Join(out.DataDir, "version-2") + " into each dataDir, owned by ZooKeeper's user.",
			"Start the ZooKeeper servers, then the brokers in any order, and run doctor.",
		} {
			fmt.Fprint(w, report.Wrap(fmt.Sprintf("  %d. ", i+1), "     ", step))
		}
	}
}

// validChroot reports whether c is a clean, printable, absolute path outside ZooKeeper's own /zookeeper.
func validChroot(c string) bool {
	reserved := strings.HasPrefix(c+"/", "/zookeeper/")
	return path.IsAbs(c) && c == path.Clean(c) && !reserved && report.Printable(c) == c
}
