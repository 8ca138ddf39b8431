package inspectcmd

import (
	"cmp"
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tools/doctor"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/configs"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/guide"
	"github.com/zkcontroller/zkcontroller/internal/tools/kraft/readiness"
)

// kraftStatus holds the flags of kraft status.
type kraftStatus struct {
	doctorFlags
	configs string
}

func kraftStatusCommand() *cobra.Command {
	k := &kraftStatus{doctorFlags: doctorFlags{failOn: report.Error, confirm: defaultConfirm, from: &cmdutil.Source{Access: cmdutil.AnyChroot}}}
	cmd := &cobra.Command{
		Use: "status", Short: "Show how far the migration has come, and the next step", Args: cobra.NoArgs, RunE: k.run,
		Long: cmdutil.Experimental + `Show the phase of the migration to KRaft, the mode of each broker and
controller, and the next step with its commands. The last lines answer
"may I finalize?", with yes only if every server has confirmed what that needs.

It reads ZooKeeper and asks the brokers and controllers; it never writes. Give
--bootstrap-server several brokers: those in KRaft mode are not in ZooKeeper.

The exit code is 1 if something must be repaired before the migration goes on.`,
		Example: `  zkcontroller kraft status --configs migration --zookeeper zk1:2181 \
    --bootstrap-server b1:9092,b2:9092`,
	}
	f := cmd.Flags()
	cmdutil.ZooKeeperFlag(f)
	cmdutil.BrokerFlags(cmd)
	f.Lookup("probe").Hidden = true // the brokers are always asked
	k.format = cmdutil.FormatFlag(cmd)
	cmdutil.DurationVar(f, &k.from.Timeout, "timeout", time.Minute, "how long to wait for the cluster")
	f.StringVar(&k.configs, "configs", "", "the `DIR` that kraft configs wrote")
	f.StringArrayVar(&k.ignore, "ignore", nil, "go on despite the finding `NAME[@ABOUT]` of kraft check; may be repeated")
	return cmd
}

func (k *kraftStatus) run(cmd *cobra.Command, _ []string) (err error) {
	var o guide.Options
	_ = cmd.Flags().Set("probe", "true") // the flag exists
	if o.Check.Options, err = k.options(cmd, readiness.Names()...); err != nil {
		return err
	}
	o.Client = k.brokers
	o.Client.Timeout /= 2 // there is one more round of requests than in doctor
	if cmd.Flags().Changed("configs") {
		if o.Configs, err = configs.Read(k.configs); err != nil {
			return cmdutil.UsageError("--configs: %w", err)
		}
	}
	var s *guide.Status
	unopened, err := k.check(cmd, o.Check.Options, func(ctx context.Context, from *cmdutil.OpenSource, common doctor.Options) (_ *doctor.Report, err error) {
		o.Check.Options = common
		s, err = guide.Read(ctx, from.Root, o)
		return nil, err
	})
	if unopened != nil {
		s = guide.Unread(readiness.Unchecked(unopened))
	} else if s == nil {
		return err
	}
	if err != nil {
		s.Exit = cmdutil.ExitStatus(cmd, err)
		err = cmdutil.WithCode(s.Exit.Code(), err)
	}
	return cmp.Or(err, cmdutil.PrintReport(cmd, *k.format, s, s.Exit, s.Print))
}
