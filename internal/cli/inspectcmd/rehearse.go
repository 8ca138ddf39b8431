package inspectcmd

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
	"github.com/zkcontroller/zkcontroller/internal/tools/rehearsal"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func rehearseCommand() *cobra.Command {
	group := &cobra.Command{
		Use: "rehearse", Short: "Try a change on a copy of the cluster; write nothing", Args: cobra.NoArgs, RunE: cmdutil.RequireSubcommand,
		Long: `Carry out a change on a copy of the cluster's metadata, with this program's
controller, and report who leads afterwards, what gets stuck and what it costs.
Nothing is written to the cluster. The exit code is 1 if the change is not safe.
Warnings, such as a partition that is offline during a restart, leave it at 0.
So does a change that is meant to destroy records; its answer is "destructive".

On a live cluster it asks the brokers whether they run, and for their static
settings and failed log directories. The exit code is 5 if none can be asked,
or if an ISR would shrink and they do not describe its min.insync.replicas.
It is also 5 if a stopped broker that is wiped may have the last copy of a log.
With --probe=false or --snapshot, give their server.properties with --config.
The report lists the values that it assumed.`,
		Example: `  zkcontroller rehearse stop 3 --zookeeper localhost:2181
  zkcontroller rehearse reassign plan.json --zookeeper localhost:2181
  zkcontroller rehearse restart 1-20 --snapshot prod.jsonl \
    --config server.properties`,
	}
	elect := &cobra.Command{Use: "elect", Short: "Rehearse leader elections", Args: cobra.NoArgs, RunE: cmdutil.RequireSubcommand}
	preferred := rehearseElect("preferred", "Rehearse making the first replica the leader")
	byZnodeFlag(preferred)
	elect.Example = preferred.Example
	unclean := rehearseElect("unclean", "Rehearse electing a replica that is out of sync where there is no leader")
	unclean.Flags().Bool("first", false, "elect the first live replica, as Kafka does, even if another has more records")
	elect.AddCommand(preferred, unclean)
	kill := rehearseBrokers("kill", "Rehearse the failure of brokers at the same moment", "3,4",
		func(ids []kafka.BrokerID) rehearsal.Change { return rehearsal.Lose{Brokers: ids} })
	group.AddCommand(rehearseReassign(), rehearseCancel(), elect, rehearseDelete(), rehearseGrow(), kill,
		rehearseBrokers("stop", "Rehearse a controlled shutdown of brokers, one after the other", "3",
			func(ids []kafka.BrokerID) rehearsal.Change { return rehearsal.Stop{Brokers: ids} }),
		rehearseBrokers("restart", "Rehearse a rolling restart", "1-20",
			func(ids []kafka.BrokerID) rehearsal.Change { return rehearsal.Restart{Brokers: ids} }),
		rehearseBrokers("wipe", "Rehearse brokers, running or down, coming back with empty disks", "3",
			func(ids []kafka.BrokerID) rehearsal.Change { return rehearsal.Wipe{Brokers: ids} }),
		rehearseAction("failover", "Rehearse the election of a new controller", "failover --writes",
			func(*cobra.Command, *rehearsal.Options) (rehearsal.Change, error) { return rehearsal.Failover{}, nil }))
	return group
}

// rehearseAction returns a subcommand with the flags that all of them have.
func rehearseAction(use, short, example string, read changeReader) *cobra.Command {
	cmd := &cobra.Command{Use: use, Short: short, Args: cobra.NoArgs,
		Example: "  zkcontroller rehearse " + example + " \\\n    --zookeeper localhost:2181"}
	f, run := cmd.Flags(), &rehearsalRun{from: cmdutil.SourceFlags(cmd)}
	cmdutil.BrokerFlags(cmd)
	cmdutil.FormatFlag(cmd)
	cmdutil.KeyFlag(f, "inter-broker-protocol-version", "inter.broker.protocol.version", "the brokers' protocol version")
	catchUp := f.String("catch-up", string(rehearsal.CatchUpAdded), "which replicas join ISRs: those added or brought back by the change (added), all or none")
	f.BoolVar(&run.options.Steps, "steps", false, "list the controller's events")
	f.BoolVar(&run.options.Writes, "writes", false, "list every znode write")
	f.StringVar(&run.eventLog, "event-log", "", "append the controller's events to this `FILE`, for timeline")
	f.StringVar(&run.after, "after", "", "save the resulting znodes to this snapshot `FILE`")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		switch run.options.CatchUp = rehearsal.CatchUp(*catchUp); run.options.CatchUp {
		case rehearsal.CatchUpAdded, rehearsal.CatchUpAll, rehearsal.CatchUpNone:
		default:
			return cmdutil.UsageError("--catch-up %q: give added, all or none", *catchUp)
		}
		run.options.ByZnode = cmdutil.FlagsOf(cmd).On("by-znode")
		return run.execute(cmd, read)
	}
	return cmd
}

func byZnodeFlag(cmd *cobra.Command) {
	cmd.Flags().Bool("by-znode", false, "make the change with a znode, as the live command does with --zookeeper")
}

func rehearseBrokers(name, short, example string, change func([]kafka.BrokerID) rehearsal.Change) *cobra.Command {
	cmd := rehearseAction(name+" BROKERS", short, name+" "+example, func(cmd *cobra.Command, _ *rehearsal.Options) (rehearsal.Change, error) {
		list := strings.Join(cmd.Flags().Args(), ",")
		if list == "" {
			return nil, cmdutil.UsageError("no broker: give ids, as in rehearse %s %s", name, example)
		}
		ids, err := cmdutil.ParseIDs(list)
		if err != nil {
			return nil, cmdutil.UsageError("brokers %q: give ids and ranges such as 1-3,7, each broker once", list)
		}
		return change(ids), nil
	})
	cmd.Args = cobra.ArbitraryArgs
	return cmd
}

func rehearseReassign() *cobra.Command {
	cmd := rehearseAction("reassign PLAN", "Rehearse the reassignments of a plan", "reassign plan.json", readReassign)
	cmd.Long = `PLAN is Kafka's reassignment file, the output or folder of reassign generate, or - for standard input.

The report counts each broker's replicas and preferred leaders in the plan's topics. It warns if the plan concentrates the preferred leaders, because automatic leader balancing then moves the leaders there too.`
	f := cmd.Flags()
	f.String(cmdutil.PlanFlag, "", "the plan")
	cmdutil.ArgumentFor(cmd, cmdutil.PlanFlag, "PLAN")
	f.Bool("additional", false, "start even if other reassignments are in progress")
	cmdutil.RateFlag(f, "throttle", clusteradmin.NoThrottle, "estimate the time if each broker copies this `SIZE` a second, such as 10MB; needs --sizes or --bootstrap-server")
	f.Lookup("throttle").DefValue = "0" // keeps the -1 out of the help
	cmdutil.SizesFlags(cmd)
	byZnodeFlag(cmd)
	return cmd
}

func rehearseCancel() *cobra.Command {
	cmd := rehearseAction("cancel [PLAN]", "Rehearse canceling the reassignments of a plan, or all", "cancel", readCancel)
	cmd.Flags().String(cmdutil.PlanFlag, "", "the plan")
	cmdutil.ArgumentFor(cmd, cmdutil.PlanFlag, "PLAN")
	byZnodeFlag(cmd)
	return cmd
}

func rehearseElect(name, short string) *cobra.Command {
	cmd := rehearseAction(name+" TOPIC|PARTITION... | --all", short, "elect "+name+" orders", readElect)
	cmdutil.ElectionFlags(cmd)
	return cmd
}

func rehearseDelete() *cobra.Command {
	cmd := rehearseAction("delete TOPIC...", "Rehearse deleting topics", "delete orders", readDelete)
	cmdutil.TopicArguments(cmd)
	byZnodeFlag(cmd)
	return cmd
}

func rehearseGrow() *cobra.Command {
	cmd := rehearseAction("grow TOPIC... --partitions N", "Rehearse adding partitions", "grow orders --partitions 12", readAlter)
	cmdutil.TopicArguments(cmd)
	f := cmd.Flags()
	cmdutil.NumberFlag[int32](f, "partitions", 0, "new number of partitions")
	f.String("replica-assignment", "", "broker ids of all partitions, old and new, such as 1:2,2:1")
	byZnodeFlag(cmd)
	return cmd
}
