package admincmd

import (
	"cmp"
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
	"github.com/zkcontroller/zkcontroller/internal/tools/reassignplan"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func reassignCommand() *cobra.Command {
	group := &cobra.Command{
		Use: "reassign", Short: "Move replicas between brokers, with Kafka's JSON files",
		Args: cobra.NoArgs, RunE: cmdutil.RequireSubcommand,
		Example: `  export ZKC_BOOTSTRAP_SERVERS=localhost:9092
  echo '{"topics":[{"topic":"orders"}]}' >topics.json
  zkcontroller reassign generate --topics-to-move-json-file topics.json \
    --broker-list 1,2,3 >plan.json
  zkcontroller reassign execute --reassignment-json-file plan.json
  zkcontroller reassign verify --reassignment-json-file plan.json --wait`,
	}
	group.AddCommand(reassignGenerate(), reassignExecute(), reassignVerify(), reassignList(), reassignCancel())
	return group
}

func reassignExecute() *cobra.Command {
	cmd := &cobra.Command{
		Use: "execute --reassignment-json-file F|DIR", Short: "Start the moves of a file or folder", Args: cobra.NoArgs,
		Long: "Start the moves of a file of this form:\n\n  " + planfile.PlanForm + `

With --bootstrap-server, an entry may have "log_dirs": for each replica the
absolute path of one of its broker's log directories, or "any".

With --wait, the batches of a folder from "generate --out" run one after the
other. If a broker is gone or a partition is under its minimum ISR, the next one
does not start and the exit code is 5. The same command continues from there.`,
		Example: `  zkcontroller reassign execute --bootstrap-server localhost:9092 \
    --reassignment-json-file plan.json --throttle 10000000
  zkcontroller reassign execute --zookeeper localhost:2181 \
    --reassignment-json-file plan --throttle 10000000 --wait`,
	}
	f := cmd.Flags()
	f.String(cmdutil.PlanFlag, "", cmdutil.PlanUsage)
	additional := f.Bool("additional", false, "start even if other moves are in progress; with --zookeeper only if those were started through brokers")
	rate := cmdutil.NumberFlag[int64](f, "throttle", clusteradmin.NoThrottle, "limit each broker's copying to `BYTES` a second; -1 is no limit")
	dirRate := cmdutil.NumberFlag[int64](f, dirRateFlag, clusteradmin.NoThrottle, "limit each broker's copying between its log directories to `BYTES` a second; -1 is no limit")
	wait := f.Bool("wait", false, "follow the moves to their end, then remove the throttles")
	m := cmdutil.MutationFlags(cmd)
	cmdutil.SizesFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := cmp.Or(checkRate("throttle", *rate), checkRate(dirRateFlag, *dirRate)); err != nil {
			return err
		}
		m.Target.DirPlan.Rate = *dirRate
		batches, err := m.Target.ReadBatches(cmd)
		if err != nil {
			return err
		}
		conditions, err := readConditions(cmd, *rate)
		moves := slices.Concat(batches...)
		switch {
		case err != nil:
			return err
		case len(moves) == 0:
			return cmdutil.PrintResults(cmd.OutOrStdout(), *m.Format, nil)
		case m.DryRun:
		case *wait:
			return executeAndWait(cmd, m, &clusteradmin.Rollout{Batches: batches, Additional: *additional, Conditions: conditions})
		case len(batches) > 1:
			return cmdutil.UsageError("%s has %d batches: give --wait to run them in turn, or name one file", cmdutil.PlanFolder(cmd), len(batches))
		}
		return m.Run(cmd, func(ctx context.Context, admin clusteradmin.Admin) (clusteradmin.Change, error) {
			c, err := clusteradmin.PrepareBatches(ctx, admin, batches, *additional, *rate)
			if err == nil {
				clusteradmin.PrintCost(ctx, admin, moves, conditions, cmd.ErrOrStderr())
			}
			return c, err
		})
	}
	return cmd
}

func checkRate(flag string, rate int64) error {
	if rate <= 0 && rate != clusteradmin.NoThrottle {
		return cmdutil.UsageError("--%s %d: give at least 1 byte a second, or leave it out", flag, rate)
	}
	return nil
}

func reassignList() *cobra.Command {
	cmd := &cobra.Command{
		Use: "list", Short: "Print moves in progress", Args: cobra.NoArgs,
		Example: "  zkcontroller reassign list --zookeeper localhost:2181",
	}
	format, at := cmdutil.FormatFlag(cmd), cmdutil.TargetFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return at.Act(cmd, func(ctx context.Context, admin clusteradmin.Admin) error {
			moves, err := admin.ListMoves(ctx)
			if err != nil {
				return err
			}
			var rows [][]string
			for _, o := range moves {
				rows = append(rows, []string{o.Partition, humanize.BrokerIDs(o.Replicas), humanize.BrokerIDs(o.Adding), humanize.BrokerIDs(o.Removing), humanize.BrokerIDs(o.Target), o.Source})
			}
			return cmdutil.PrintData(cmd.OutOrStdout(), *format, cmdutil.EmptyNotNull(moves), []string{"PARTITION", "REPLICAS", "ADDING", "REMOVING", "TARGET", "SOURCE"}, rows)
		})
	}
	return cmd
}

func reassignCancel() *cobra.Command {
	cmd := &cobra.Command{
		Use: "cancel [--reassignment-json-file F]", Short: "Cancel the moves of a file, or all moves in progress", Args: cobra.NoArgs,
		Example: "  zkcontroller reassign cancel --bootstrap-server localhost:9092 --dry-run",
	}
	file := cmd.Flags().String(cmdutil.PlanFlag, "", "only the partitions of this `FILE`; - is standard input")
	m := cmdutil.MutationFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		var plan []zkpaths.Reassignment
		if *file != "" {
			var err error
			if plan, err = m.Target.ReadPlan(cmd); err != nil {
				return err
			}
		}
		return m.Run(cmd, func(ctx context.Context, admin clusteradmin.Admin) (clusteradmin.Change, error) {
			return clusteradmin.PrepareCancel(ctx, admin, plan)
		})
	}
	return cmd
}

const dirRateFlag = "replica-alter-log-dirs-throttle"

// readConditions returns what the flags and the configuration say about the cost of a plan.
func readConditions(cmd *cobra.Command, rate int64) (on reassignplan.Conditions, _ error) {
	c, _, err := cmdutil.ReadConfig(cmd)
	if err != nil {
		return on, err
	}
	if on.Settings, err = cmdutil.RehearsalSettings(c); err != nil {
		return on, err
	}
	on.Throttle = rate
	on.Sizes, err = cmdutil.ReadSizesFile(cmd)
	return on, err
}
