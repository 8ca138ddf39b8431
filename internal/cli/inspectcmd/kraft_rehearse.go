package inspectcmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/base/parse"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/brokermeta"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/node/kraftprocess"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/readiness"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/rehearsal"
)

// kraftRehearsal holds the flags of kraft rehearse.
type kraftRehearsal struct {
	kraftCheck
	trial       rehearsal.Options
	until, heap string
}

func kraftRehearseCommand() *cobra.Command {
	k := &kraftRehearsal{}
	cmd := &cobra.Command{
		Use: "rehearse", Short: "Let a real KRaft controller migrate a copy of the cluster", Args: kraftCheckArgs, RunE: k.run,
		Long: cmdutil.Experimental + `Runs kraft check, copies the znodes, and lets a KRaft controller of Kafka 3.9
migrate the copy. The later stages change topics and users through KRaft,
restart the controller, and roll back. The exit code is 0 if all of that works.

Without --server-properties, it asks live brokers for their settings, and exits
with 5 if none describes them. On a secured cluster, give the files.

It needs Java 11 or later. The cluster is only read, and the copy has loopback
addresses and made-up secrets in place of the real ones.`,
		Example: `  zkcontroller kraft rehearse --kafka /opt/kafka --zookeeper localhost:2181
  zkcontroller kraft rehearse --kafka /opt/kafka --snapshot zookeeper-data/ \
    --controller-properties controller.properties --anyway --keep trial`,
	}
	k.from, k.format = &cmdutil.Source{Access: cmdutil.AnyChroot}, cmdutil.FormatFlag(cmd)
	f := cmd.Flags()
	cmdutil.ZooKeeperFlag(f)
	cmdutil.SnapshotFlag(cmd)
	cmdutil.DurationVar(f, &k.from.Timeout, "timeout", 10*time.Minute, "how long the whole rehearsal may take")
	f.StringVar(&k.trial.Kafka, "kafka", "", "the `DIR` of an unpacked Kafka 3.9.x, or of its jars (required)")
	f.StringArrayVar(&k.controllers, "controller-properties", nil, "the properties `FILE` of a planned KRaft controller; of several, all are checked and the first is rehearsed")
	f.StringArrayVar(&k.servers, "server-properties", nil, "a broker's properties `FILE`, or a directory of them, for the check; may be repeated")
	f.StringVar(&k.metadataVersion, "metadata-version", "", "the `VERSION` to format the controller with (default: its inter.broker.protocol.version, else 3.9)")
	f.StringVar(&k.until, "until", "back", "the last `STAGE`: copy, change, failover or back (the rollback)")
	f.BoolVar(&k.trial.AsIfRegistered, "as-if-registered", false, "also register the brokers that only replica lists name")
	f.BoolVar(&k.trial.Anyway, "anyway", false, "go on after errors of the check, to see what they do")
	f.StringVar(&k.heap, "heap", "", "the JVM's heap `SIZE`, such as 512m or 2g (default: by partitions and brokers)")
	f.StringVar(&k.trial.Keep, "keep", "", "keep the controller's files and the copy in this new `DIR`")
	cmdutil.NumberVar(f, &k.trial.Port, "port", 0, "the loopback `PORT` of the KRaft controller; the copy gets the next one (default: free ones)")
	f.BoolVar(&k.all, "all", false, "also print findings of severity info, and long lists of findings and commands")
	f.StringArrayVar(&k.ignore, "ignore", nil, "hide `NAME[@ABOUT]` from the check, as for kraft check; may be repeated")
	cmdutil.DurationVar(f, &k.confirm, "confirm", defaultConfirm, "check again after this time and report only what still holds; 0 checks once")
	return cmd
}

func (k *kraftRehearsal) run(cmd *cobra.Command, _ []string) (err error) {
	deadline := time.Now().Add(k.from.Timeout)
	if err := cmp.Or(kraftprocess.CheckPlatform(), k.checkFlags(cmd)); err != nil {
		return err
	}
	o, err := k.checkOptions(cmd)
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(o.Files, isControllerFile); i >= 0 {
		k.trial.Controller = o.Files[i].Keys
	}
	if !cmd.Flags().Changed("snapshot") && !slices.ContainsFunc(o.Files, isBrokerFile) {
		// Only their settings show a protocol version that cannot migrate.
		k.brokers = &brokermeta.Client{Probe: true, SkipByHand: true, Timeout: min(k.from.Timeout, time.Minute) / 5}
		o.Ask = k.brokers.Ask
	}
	defer holdSignals(cmd)()
	ctx, cancel := context.WithDeadline(cmd.Context(), deadline)
	defer cancel()
	k.trial.Progress = func(step string) func(rehearsal.Step) { return k.progress(cmd, step, cancel) }
	t, err := rehearsal.Prepare(ctx, k.trial)
	if ctx.Err() != nil && err != nil {
		return cmdutil.WithCode(cmdutil.ExitStatus(cmd, err).Code(), fmt.Errorf("ask Java for its version within --timeout: %w", err))
	} else if err != nil {
		return cmdutil.UsageError("%w", err)
	}
	defer func() { err = cmp.Or(t.Close(), err) }()
	if err := k.read(cmd, t, o); err != nil {
		return err
	}
	r := t.Run(ctx)
	return cmdutil.PrintReport(cmd, *k.format, r, r.Exit, func(w io.Writer, style report.Style) error {
		style.All = k.all
		return r.Print(w, style)
	})
}

func isBrokerFile(f *readiness.File) bool { return !isControllerFile(f) }

// read lets t read the cluster, and closes the session. If that fails, it prints the report.
func (k *kraftRehearsal) read(cmd *cobra.Command, t *rehearsal.Trial, o readiness.Options) error {
	unread, err := k.check(cmd, o.Options, func(ctx context.Context, from *cmdutil.OpenSource, common doctor.Options) (*doctor.Report, error) {
		o.Options, o.Redacted = common, from.Redacted
		if err := t.Read(ctx, from.Root, from.Tree, o); err != nil {
			return doctor.Unread(from.Info, report.Unreachable), err
		}
		return nil, nil
	})
	if unread == nil {
		return err
	}
	if err != nil {
		unread.Exit = cmdutil.ExitStatus(cmd, err)
		err = cmdutil.WithCode(unread.Exit.Code(), err)
	}
	return cmp.Or(err, cmdutil.PrintReport(cmd, *k.format, t.Unread(unread.Header), unread.Exit, func(w io.Writer, style report.Style) error {
		return report.PrintFindings(w, unread.Findings, style)
	}))
}

// heapSize matches the sizes that are read as the JVM reads them, in powers of 1024.
var heapSize = regexp.MustCompile(`^(\d{1,6})([mg])(?:i?b)?$`)

func (k *kraftRehearsal) checkFlags(cmd *cobra.Command) error {
	k.trial.LastStep = map[string]string{"copy": "compare", "change": "change", "failover": "failover", "back": "back"}[k.until]
	if m := heapSize.FindStringSubmatch(strings.ToLower(k.heap)); m != nil {
		n, _ := strconv.ParseInt(m[1], 10, 64)
		k.trial.Heap = n << map[string]int{"m": 20, "g": 30}[m[2]]
	} else if n, err := parse.Size(k.heap); err == nil && n >= 1<<20 {
		k.trial.Heap = n
	}
	switch {
	case k.trial.Kafka == "":
		return cmdutil.UsageError("give --kafka DIR, the folder of an unpacked Apache Kafka 3.9.x")
	case k.trial.LastStep == "":
		return cmdutil.UsageError("--until %q: give copy, change, failover or back", k.until)
	case k.trial.Heap == 0 && cmd.Flags().Changed("heap"):
		return cmdutil.UsageError("--heap %q: give a size such as 512m or 2g", k.heap)
	case k.trial.Keep == "" && cmd.Flags().Changed("keep"):
		return cmdutil.UsageError("--keep needs the name of a new folder")
	case k.trial.Port < 0 || k.trial.Port > 65534:
		return cmdutil.UsageError("--port %d: give a port from 1 to 65534", k.trial.Port)
	case k.from.Timeout <= 0:
		return cmdutil.UsageError("--timeout %v: give a time such as 10m", k.from.Timeout)
	}
	return nil
}

// progress prints the line of each step when it ends. With -o json or yaml, that goes to standard error.
// It calls cancel if standard output fails, because nobody would see the verdict.
func (k *kraftRehearsal) progress(cmd *cobra.Command, step string, cancel func()) func(rehearsal.Step) {
	w := cmd.OutOrStdout()
	if *k.format != "table" {
		w = cmd.ErrOrStderr()
	}
	stop := func() {}
	if cmdutil.OnTerminal(cmd.ErrOrStderr()) {
		stop = cmdutil.ShowProgress(cmd.ErrOrStderr(), "in the step "+step)
	}
	return func(s rehearsal.Step) {
		stop()
		if _, err := fmt.Fprint(w, s); err != nil && *k.format == "table" {
			cancel()
		}
	}
}

// holdSignals makes sure that cmd can clean up: a repeated interrupt and a hangup
// only cancel its context, and a closed pipe only fails its writes.
func holdSignals(cmd *cobra.Command) (release func()) {
	router, ok := cmd.Context().Value(cmdutil.RouterKey{}).(*cmdutil.SignalRouter)
	if !ok {
		return func() {}
	}
	signals := make(chan os.Signal, 1)
	router.Subscribers <- signals
	if !signal.Ignored(syscall.SIGHUP) {
		signal.Notify(signals, syscall.SIGHUP)
	}
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	done := make(chan struct{})
	go func() {
		select {
		case s := <-signals:
			router.First(s)
		case <-done:
		}
	}()
	return func() { close(done) }
}
