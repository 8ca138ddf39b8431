package admincmd

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/tools/recovery"
	"github.com/zkcontroller/zkcontroller/zkpaths"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// liveOutput holds the flags with which "recover build" writes into a running ZooKeeper.
type liveOutput struct {
	dryRun, yes bool
	timeout     time.Duration
	store       zkstore.Options
}

func (o *liveOutput) addFlags(cmd *cobra.Command) {
	f := cmd.Flags()
	cmdutil.ZooKeeperFlag(f)
	cmdutil.DurationVar(f, &o.timeout, "timeout", 30*time.Second, "how long to wait for each answer of ZooKeeper")
	f.BoolVar(&o.dryRun, "dry-run", false, "with --zookeeper, check the path and print the report; change nothing")
	f.BoolVarP(&o.yes, "yes", "y", false, "with --zookeeper, skip the confirmation prompt")
}

// choose reports whether the output is ZooKeeper. Only the flag chooses it: an address in the
// environment or in a file may be that of another cluster.
func (o *liveOutput) choose(cmd *cobra.Command, files recovery.Output) (bool, error) {
	switch address := cmd.Flag("zookeeper"); {
	case !address.Changed && (o.dryRun || o.yes):
		return false, cmdutil.UsageError("--dry-run and --yes need the flag --zookeeper HOST:PORT/PATH; this command does not take the address from elsewhere")
	case !address.Changed:
		return false, nil
	case address.Value.String() == "":
		return false, cmdutil.UsageError("--zookeeper is empty; give the brokers' zookeeper.connect")
	case files.DataDir != "" || files.Snapshot != "":
		return false, cmdutil.UsageError("give --zookeeper, or else --data-dir and --save")
	case files.Chroot != "":
		return false, cmdutil.UsageError("--chroot is for --data-dir; put the path at the end of --zookeeper, as in zookeeper.connect")
	}
	c, log, err := cmdutil.LoadConfig(cmd)
	if err == nil {
		o.store, err = cmdutil.StoreOptions(c, log)
	}
	return true, err
}

// write checks the path, shows the report, asks, and writes.
func (o *liveOutput) write(cmd *cobra.Command, format string, r *recovery.Result) error {
	ctx, stdout, stderr := cmd.Context(), cmd.OutOrStdout(), cmd.ErrOrStderr()
	live, err := recovery.NewLive(r, o.store.Chroot, cmdutil.ConnectFlags(cmd))
	if err != nil {
		return err
	}
	z, err := o.dial(cmd, live)
	if err != nil {
		return err
	}
	defer cmdutil.CloseSession(ctx, z.session.Close, o.store.Log)
	site, err := live.Check(ctx, z)
	if err != nil {
		return err
	}

	asks := !o.yes && !o.dryRun
	w := stdout
	if format != "table" || asks && cmdutil.OnTerminal(cmd.InOrStdin()) {
		w = stderr // where the question is
	}
	printAccount(w, r)
	where := strings.Join(o.store.Servers, ",") + o.store.Chroot
	cmdutil.PrintChangeOn(w, "ZooKeeper "+where, describeWrite(live, site, r))
	if asks {
		if !cmdutil.OnTerminal(cmd.InOrStdin()) {
			return errkind.Refused.Errorf("nothing was written, since there is no terminal to ask on; read the report, and add --yes")
		}
		if err := cmdutil.PromptToContinue(ctx, cmd.InOrStdin(), stderr); err != nil {
			return err
		}
	}
	if !o.dryRun {
		stop := cmdutil.ShowProgress(stderr, "writing the znodes")
		err = live.Write(ctx, z, site)
		if stop(); err != nil {
			return err
		}
	}
	return cmdutil.PrintReport(cmd, format, r, report.OK, func(w io.Writer, _ report.Style) error {
		if o.dryRun {
			fmt.Fprintln(w, "Nothing was written (--dry-run).")
		} else {
			fmt.Fprint(w, report.Wrap("", "", "Wrote the cluster into "+where+", which must be the brokers' zookeeper.connect. "+
				"Act on the report above, then start the brokers in any order, and run doctor (docs/recovery.md)."))
		}
		return nil
	})
}

func describeWrite(live *recovery.Live, s recovery.Site, r *recovery.Result) string {
	var text strings.Builder
	line := func(applies bool, sentence string) {
		if applies {
			text.WriteString(report.Wrap("  ", "    ", sentence))
		}
	}
	line(s.Unfinished, "remove the znodes of an interrupted recover build")
	line(len(s.Missing) > 0, "create "+live.Chroot+", which does not exist")
	line(true, fmt.Sprintf("write %s into %s", humanize.Counted(r.Tree.Len()-1, "znode"), live.Chroot))
	line(len(s.Others) > 0, "leave as they are: "+humanize.List(s.Others))
	line(live.Secured() && len(s.Missing) == 0, "leave the ACL of "+live.Chroot+" itself as it is")
	line(live.BackupChroot() != live.Chroot, "NOTE: the backup has this cluster in "+live.BackupChroot()+"; compare the path with the brokers' zookeeper.connect")
	return text.String()
}

// dial opens a session without the chroot, which only the write may create.
func (o *liveOutput) dial(cmd *cobra.Command, live *recovery.Live) (timedStore, error) {
	opt := o.store
	opt.Chroot, opt.ExistingChroot = "", true
	opt.ACL = live.ACL
	z := timedStore{timeout: o.timeout}
	ctx, cancel := z.limit(cmd.Context())
	defer cancel()
	defer cmdutil.ShowProgress(cmd.ErrOrStderr(), "connecting to ZooKeeper")()
	var err error
	if z.session, err = cmdutil.DialTool(ctx, zkstore.Dial, opt, cmdutil.PatienceOf(cmd), func(zkpaths.Notice) {}); err != nil {
		return z, cmdutil.TimedOut(ctx, cmdutil.DialError(err, opt))
	}
	if err = z.session.Sync(ctx); err != nil { // this server of an ensemble may lag
		cmdutil.CloseSession(ctx, z.session.Close, opt.Log)
	}
	return z, cmdutil.TimedOut(ctx, err)
}

// timedStore applies --timeout to each call, so that it does not limit the size of the cluster.
type timedStore struct {
	session *zkstore.Session
	timeout time.Duration
}

func (z timedStore) limit(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, z.timeout, cmdutil.TimeLimit(z.timeout))
}

func (z timedStore) Read(ctx context.Context, reads []zkpaths.Read) ([]zkpaths.Node, error) {
	ctx, cancel := z.limit(ctx)
	defer cancel()
	nodes, err := z.session.Read(ctx, reads)
	return nodes, cmdutil.TimedOut(ctx, err)
}

func (z timedStore) Transact(ctx context.Context, writes []zkpaths.Write) ([]zkpaths.Outcome, error) {
	ctx, cancel := z.limit(ctx)
	defer cancel()
	outcomes, err := z.session.Transact(ctx, writes)
	return outcomes, cmdutil.TimedOut(ctx, err)
}
