package inspectcmd

import (
	"bufio"
	"context"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/eventlog"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
)

func timelineReplayCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "replay FILE...", Short: "Run the controller on an event log again, and compare what it does", Args: cobra.MinimumNArgs(1),
		Long: `Gives this program's controller the inputs in an event log, and compares its
reads, writes and requests with the logged ones. It connects to nothing. It
needs every event since the controller started: after --event-log-max has begun
a new file, give both, oldest first.

The exit code is 0 if all events go the same way, 1 at the first difference,
2 if nothing can be replayed, and 5 if only a part can. A log from another
revision of the controller is replayed as far as both act alike; the rest
counts as not replayable, unless --any-revision is given.`,
		Example: `  zkcontroller timeline replay events.jsonl
  zkcontroller timeline replay events.jsonl.1 events.jsonl --until 20 --show`,
	}
	until := cmd.Flags().String("until", "", "last event to replay: SEQ in every run, or RUN:SEQ for that run alone")
	show := cmd.Flags().Bool("show", false, "print every event with all its writes and requests")
	anyRevision := cmd.Flags().Bool("any-revision", false, "report a difference even if another revision of the controller wrote the log")
	format := cmdutil.FormatFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, files []string) error {
		r, err := replayerUntil(*until)
		if err != nil {
			return err
		}
		if *show && *format != "table" {
			return cmdutil.UsageError("--show prints text; leave it out, or -o %s", *format)
		}
		r.AnyRevision = *anyRevision
		out := bufio.NewWriter(cmd.OutOrStdout())
		if *show {
			r.Show = func(s eventlog.Step) { s.Print(out) }
		}
		stop := cmdutil.ShowProgress(cmd.ErrOrStderr(), "replaying")
		err = replayFiles(cmd.Context(), r, files)
		stop()
		if err := out.Flush(); err != nil {
			return err
		}
		res, names := r.Result(), strings.Join(files, ", ")
		switch {
		case cmd.Context().Err() != nil:
			res.Exit = report.Interrupted
		case err != nil:
			return cmdutil.UsageError("%w", err)
		case len(res.Runs) == 0 && r.Only != "":
			return cmdutil.UsageError("%s: no run is named %s; replay without --until lists the runs", names, r.Only)
		case res.Exit == report.Usage && !slices.ContainsFunc(res.Runs, func(run *eventlog.Run) bool { return run.Missing != "" }):
			return cmdutil.UsageError("%s: no events of a controller; give a file written with --event-log", names)
		}
		return cmdutil.PrintReport(cmd, *format, res, res.Exit, func(w io.Writer, _ report.Style) error { return res.Print(w) })
	}
	return cmd
}

func replayerUntil(until string) (r *eventlog.Replayer, err error) {
	r = &eventlog.Replayer{}
	if until == "" {
		return r, nil
	}
	seq := until
	if run, rest, ok := strings.Cut(until, ":"); ok {
		r.Only, seq = run, rest
	}
	if r.Until, err = strconv.ParseUint(seq, 10, 64); err != nil || r.Until == 0 {
		return nil, cmdutil.UsageError("--until %s: give the number of an event, such as 20, or RUN:20", until)
	}
	return r, nil
}

func replayFiles(ctx context.Context, r *eventlog.Replayer, names []string) error {
	for _, name := range names {
		f, err := os.Open(name)
		if err != nil {
			return err
		}
		err = r.Read(ctx, name, f)
		f.Close()
		if err != nil {
			return err
		}
	}
	return nil
}
