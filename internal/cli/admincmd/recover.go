package admincmd

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/base/filelock"
	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/logscan"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/tools/recovery"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func recoverCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "recover", Short: "Bring a cluster back after ZooKeeper's data is lost", Args: cobra.NoArgs, RunE: cmdutil.RequireSubcommand,
		Long: cmdutil.Experimental + `The records are still on the brokers' disks, and these commands rebuild the znodes from there. Until then, do not delete meta.properties, create topics or restore a backup: each can destroy records. See docs/recovery.md.`,
		Example: `  zkcontroller recover scan /var/lib/kafka > broker-1.json
  zkcontroller recover build broker-*.json --zookeeper zk:2181/kafka`,
	}
	cmd.AddCommand(recoverScanCommand(), recoverBuildCommand(), recoverCheckCommand(), recoverTopicCommand())
	return cmd
}

func recoverScanCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "scan LOGDIR... > FILE", Short: "Describe the replicas on a stopped broker's disks", Args: needArgs("the broker's log directories"),
		Long:    cmdutil.Experimental + `Prints a JSON document for "recover build". Name all folders of the broker's log.dirs. The command only reads, and refuses a folder that a running broker has locked. The output has topic names and offsets, but no records.`,
		Example: `  zkcontroller recover scan /data/1/kafka /data/2/kafka > broker-1.json`,
	}
	var o logscan.Options
	cmd.Flags().BoolVar(&o.Verify, "verify", true, "read the segments that were not flushed, as a starting broker does; false misses what a power failure has damaged")
	cmd.RunE = func(cmd *cobra.Command, dirs []string) error {
		stderr, shown := cmd.ErrOrStderr(), time.Now()
		o.Progress = func(dir string, done, total int) {
			if time.Since(shown) > 2*time.Second {
				shown = time.Now()
				report.PrintLine(stderr, fmt.Sprintf("%s: %d of %d folders", dir, done, total))
			}
		}
		s, err := logscan.Read(cmd.Context(), dirs, o)
		if errors.Is(err, logscan.ErrRunning) {
			return errkind.Refused.Wrap(err)
		} else if err != nil {
			return errkind.Usage.Wrap(err)
		}
		if err := json.NewEncoder(cmd.OutOrStdout()).Encode(s); err != nil {
			return errkind.Other.Wrap(err)
		}
		for _, r := range s.Replicas {
			if r.Damage != "" {
				report.PrintLine(stderr, "damaged:", r.Damage)
			}
		}
		report.PrintLine(stderr, fmt.Sprintf("Scanned %s of broker %d in %s.", humanize.Counted(len(s.Replicas), "replica"), s.Broker,
			strings.Join(s.LogDirs, ", ")))
		if s.Unverified > 0 {
			fmt.Fprint(stderr, report.Wrap("", "", "The broker did not shut down cleanly. If its machine crashed or lost power, scan again without --verify=false: "+
				humanize.Counted(s.Unverified, "replica")+" may end earlier than this scan says."))
		}
		if !filelock.Supported {
			report.PrintLine(stderr, "warning: on this system the scan cannot tell whether the broker still runs; make sure that it was stopped")
		}
		return nil
	}
	return cmd
}

func needArgs(what string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if len(args) == 0 {
			return errors.New("missing " + what)
		}
		return nil
	}
}

// recoverInput holds the flags that build and check share.
type recoverInput struct {
	backup                     string
	ignore, disregard, answers []string
}

func (in *recoverInput) addFlags(cmd *cobra.Command, backupUsage string) {
	cmd.Args = needArgs("the files that recover scan has written")
	cmd.Flags().StringVar(&in.backup, "backup", "", backupUsage)
	cmd.Flags().StringArrayVar(&in.ignore, "ignore", nil, "leave out `REPLICAS`, given as TOPIC[:PARTITION][@BROKER]; may be repeated")
	cmd.Flags().StringArrayVar(&in.disregard, "disregard", nil, "go on despite unknown files or folders of this `NAME`; may be repeated")
	cmd.Flags().StringArrayVar(&in.answers, "answer", nil, "take the choice of this `NAME`, which a question has printed; may be repeated")
}

func (in *recoverInput) open(cmd *cobra.Command, files []string) (d *recovery.Disks, b *recovery.Backup, err error) {
	if cmd.Flags().Changed("backup") && in.backup == "" {
		return nil, nil, cmdutil.UsageError("--backup is empty; name an old ZooKeeper data folder or a snapshot")
	}
	if d, err = recovery.Open(files, in.ignore); err == nil {
		d.Answer(in.answers)
		err = d.Disregard(in.disregard)
	}
	if err != nil || in.backup == "" {
		return d, nil, err
	}
	defer cmdutil.ShowProgress(cmd.ErrOrStderr(), "reading "+in.backup)()
	b, err = recovery.OpenBackup(cmd.Context(), in.backup, d)
	return d, b, err
}

// printCopies prints the commands that save what the brokers will destroy.
func printCopies(w io.Writer, copies []recovery.Copies) {
	if len(copies) == 0 {
		return
	}
	fmt.Fprint(w, report.Wrap("", "", "These folders can lose records when their broker starts. To save them first, "+
		"set SAVE to a folder outside the log directories, and run on each broker's host:"))
	for _, c := range copies {
		printOnHost(w, c.Broker, c.Host, c.Commands)
	}
	fmt.Fprintln(w)
}

// printRefill prints the commands that restore the replication factor where replicas were left out.
func printRefill(w io.Writer, refill *recovery.Refill) {
	if refill == nil {
		return
	}
	fmt.Fprint(w, report.Wrap("", "", "To replace the replicas that are left out, move their folders away before the brokers start. "+
		"Set SAVE to a folder outside the log directories, and run on each broker's host:"))
	for _, m := range refill.Moves {
		printOnHost(w, m.Broker, m.Host, m.Commands)
	}
	fmt.Fprint(w, report.Wrap("", "", "Once the folders are moved and the brokers run, assign the replicas again. They fetch all records from their leaders:"))
	fmt.Fprintf(w, "  %s\n\n", strings.Join(refill.Reassignments, "\n  "))
}

// printOnHost prints commands under a comment that says where to run them.
func printOnHost(w io.Writer, broker kafka.BrokerID, host string, commands []string) {
	heading := humanize.Broker(broker)
	if host != "" {
		heading += ", scanned on " + report.Printable(host)
	}
	fmt.Fprintf(w, "  # %s\n  %s\n", heading, strings.Join(commands, "\n  "))
}

// printSentences prints a list under a heading, unless it is empty.
func printSentences(w io.Writer, heading string, sentences []string) {
	if len(sentences) > 0 {
		fmt.Fprintln(w, heading)
		for _, s := range sentences {
			fmt.Fprint(w, report.Wrap("  - ", "    ", s))
		}
		fmt.Fprintln(w)
	}
}
