package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/base/userfile"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/snapshot"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
)

const defaultConfirm = 2 * time.Second

// examination holds the flags of doctor.
type examination struct {
	from       *source
	format     *string
	failOn     report.Severity
	ignore     []string
	confirm    time.Duration
	since      string
	all, probe bool
}

func doctorCommand() *cobra.Command {
	e := &examination{failOn: report.Error}
	cmd := &cobra.Command{
		Use: "doctor", Short: "Say what is wrong with a cluster, why, and what to type", Args: cobra.NoArgs, RunE: e.run,
		Long: `Say what is wrong with a cluster, why, and what to type. It never writes.
The exit code is 1 for findings at or above --fail-on, 3 if ZooKeeper does not
answer or has no cluster, 4 if TLS or the login to ZooKeeper fails, and 5 if
some znodes could not be read.

` + doctor.Help(),
		Example: `  zkcontroller doctor --zookeeper localhost:2181
  zkcontroller doctor --zookeeper localhost:2181 --fail-on warning \
    --ignore 'one-rack@test-*' -o json`,
	}
	e.sharedFlags(cmd)
	f := cmd.Flags()
	f.BoolVar(&e.probe, "probe", false, "connect to the endpoints of all registered brokers; with --command-config, also log in")
	commandConfigFlag(f)
	f.StringVar(&e.since, "since", "", "take lost ids, assignments and brokers from this earlier snapshot `FILE`")
	return cmd
}

// sharedFlags adds the flags that kraft check has too.
func (e *examination) sharedFlags(cmd *cobra.Command) {
	e.from, e.format = sourceFlags(cmd), formatFlag(cmd)
	e.from.access = anyChroot
	f := cmd.Flags()
	f.Var(&e.failOn, "fail-on", "the lowest `SEVERITY` that gives exit code 1: error, warning, info or never")
	f.BoolVar(&e.all, "all", false, "also print findings of severity info, and long lists of findings and commands")
	f.StringArrayVar(&e.ignore, "ignore", nil, "hide `NAME[@ABOUT]`, with * and ? as wildcards, or each line of @FILE; may be repeated")
	f.DurationVar(&e.confirm, "confirm", defaultConfirm, "look again after this time and report only what still holds; 0 looks once")
}

func (e *examination) run(cmd *cobra.Command, _ []string) error {
	began := time.Now()
	o, err := e.options(cmd)
	if err != nil {
		return err
	}
	r, err := e.examine(cmd, o, func(ctx context.Context, r *reading, o doctor.Options) (*doctor.Report, error) {
		return doctor.Examine(ctx, r.root, o)
	})
	if r == nil {
		return err
	}
	if err != nil {
		r.Exit = exitWord(cmd, err)
		err = withCode(r.Exit.Code(), err)
	}
	return cmp.Or(err, printReport(cmd, *e.format, r, r.Exit, func(w io.Writer, style report.Style) error {
		style.All = e.all || e.failOn == report.Info
		return r.Print(w, style, time.Since(began))
	}))
}

// options checks the flags and reads the files that they name. --ignore also
// accepts the names in more.
func (e *examination) options(cmd *cobra.Command, more ...string) (doctor.Options, error) {
	o := doctor.Options{FailOn: e.failOn}
	switch {
	case e.confirm < 0:
		return o, usageError("--confirm %v: give a time such as 2s, or 0 to look once", e.confirm)
	case e.probe && cmd.Flags().Changed("snapshot"):
		return o, usageError("--probe needs a live cluster; it does not work with --snapshot")
	case e.probe:
		o.Probe = probeEndpoint
	}
	settings, err := readCommandConfig(cmd)
	if err != nil {
		return o, err
	}
	o.Client = probingClient(settings)
	for _, word := range e.ignore {
		patterns, err := ignorePatterns(cmd.Context(), word, more)
		if err != nil {
			return o, usageError("--ignore %s: %w", word, err)
		}
		o.Ignore = append(o.Ignore, patterns...)
	}
	if !cmd.Flags().Changed("since") {
		return o, nil
	}
	stop := showProgress(cmd.ErrOrStderr(), "loading "+e.since)
	tree, h, err := snapshot.Open(e.since)
	stop()
	if err != nil {
		return o, usageError("--since: %w", err)
	}
	for _, warning := range h.Warnings {
		fmt.Fprintln(cmd.ErrOrStderr(), "warning:", report.Printable(warning))
	}
	o.Since, err = zkmeta.Read(cmd.Context(), tree)
	return o, err
}

func ignorePatterns(ctx context.Context, word string, more []string) ([]doctor.Pattern, error) {
	file, ok := strings.CutPrefix(word, "@")
	if !ok {
		p, err := doctor.ParsePattern(word, more...)
		return []doctor.Pattern{p}, err
	}
	data, err := readUntilDone(ctx, func() ([]byte, error) { return userfile.Read(file, userfile.List) })
	if err != nil {
		return nil, err
	}
	return doctor.ParsePatterns(data, more...)
}

// judgeFunc examines an open source.
type judgeFunc func(context.Context, *reading, doctor.Options) (*doctor.Report, error)

// examine opens the source and calls judge within --timeout. If it does not get that
// far, it returns a report of its own, or none for a usage error.
func (e *examination) examine(cmd *cobra.Command, o doctor.Options, judge judgeFunc) (_ *doctor.Report, err error) {
	deadline := time.Now().Add(e.from.timeout)
	r, err := e.from.open(cmd)
	if r == nil {
		return nil, err
	}
	defer func() {
		if errors.As(err, new(timeLimit)) {
			go r.close() // waiting for a silent server would exceed --timeout, and the session owns no nodes
		} else {
			r.close()
		}
	}()
	if misplaced := doctor.CheckConnect(r.config.ZooKeeperConnect, r.connect); misplaced != nil && !cmd.Flags().Changed("snapshot") {
		return misplaced, nil
	}
	if exitWord(cmd, err) == report.Usage {
		return nil, err
	} else if err != nil {
		return doctor.Unread(r.info, report.Unreachable), err
	}
	stopProgress := showProgress(cmd.ErrOrStderr(), "examining the cluster")
	defer func() { stopProgress() }()
	o.Source, o.Connect = r.info, r.connect
	ctx, cancel := context.WithCancelCause(cmd.Context())
	defer cancel(nil)
	if r.live() {
		o.Now = time.Now
		limit := time.AfterFunc(time.Until(deadline), func() { cancel(timeLimit(e.from.timeout)) })
		defer limit.Stop()
		if e.confirm > 0 {
			o.Wait = func(ctx context.Context) error {
				deadline = deadline.Add(e.confirm) // the pause does not count towards --timeout
				limit.Reset(time.Until(deadline))
				stopProgress()
				e.pause(ctx, cmd.ErrOrStderr())
				stopProgress = showProgress(cmd.ErrOrStderr(), "looking again")
				return ctx.Err()
			}
		}
	}
	found, err := judge(ctx, r, o)
	switch {
	case errors.Is(err, doctor.ErrOtherCluster):
		return nil, usageError("--since %s: %w", e.since, err)
	case err != nil:
		err = fmt.Errorf("the examination is incomplete: %w", cmp.Or(context.Cause(ctx), err))
	}
	return found, err
}

// pause waits for the next look. By default it is silent unless a person is watching.
func (e *examination) pause(ctx context.Context, notes io.Writer) {
	if e.confirm > defaultConfirm || onTerminal(notes) {
		fmt.Fprintf(notes, "looking again in %v\n", e.confirm)
	}
	select {
	case <-time.After(e.confirm):
	case <-ctx.Done():
	}
}
