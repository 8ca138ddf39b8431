package admincmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/zkmeta"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
	"github.com/zkcontroller/zkcontroller/internal/tools/reassignplan"
	"github.com/zkcontroller/zkcontroller/kafka"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func reassignGenerate() *cobra.Command {
	cmd := &cobra.Command{
		Use: "generate [TOPIC|PATTERN...]", Short: "Propose a plan that copies as little as possible",
		Long: `The command prints a plan and its cost, and writes nothing to the cluster.
It reassigns only what the goal requires, unless --balance asks for more.
--broker-list without another goal spreads the named topics evenly over those
brokers and their racks. Other goals apply to all topics unless some are named.

If replicas would remain on a broker of --decommission, the command writes the
plan and exits with 5, unless topics, --max-moves or --max-bytes limit the plan.

--demote takes the leaderships off brokers without copying. The leaders move
with a preferred election after the plan; the command prints both steps.`,
		Example: `  export ZKC_BOOTSTRAP_SERVERS=localhost:9092
  zkcontroller reassign generate --decommission 4 --batch 50 --out-dir plan
  zkcontroller reassign generate --demote 3 --out-dir plan
  zkcontroller reassign generate orders 'log*' --balance bytes >plan.json`,
		Args: cobra.ArbitraryArgs, ValidArgsFunction: cmdutil.CompleteTopics,
	}
	goalFlags(cmd)
	out := cmd.Flags().String("out-dir", "", "write the plan, its rollback and its batches to this new `DIR`")
	cmd.Flags().StringVar(out, "out", "", "like --out-dir, but may be empty")
	cmdutil.HideFlags(cmd.Flags(), "out")
	format, at := cmdutil.FormatFlag(cmd), cmdutil.TargetFlags(cmd).ForReading(cmd)
	cmdutil.SizesFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if *out == "" && cmd.Flags().Changed("out-dir") {
			return cmdutil.UsageError("--out-dir is empty: give a new directory, or leave the flag out to print the plan")
		}
		goals, err := readGoals(cmd)
		if err != nil {
			return err
		}
		if *out != "" {
			if err := planfile.CheckEmpty(*out); err != nil {
				return cmdutil.UsageError("--out-dir: %w", err)
			}
		}
		c, from, err := readForPlan(cmd, at, &goals)
		if err != nil {
			return err
		}
		if len(goals.Sizes) == 0 && (goals.Balance.Bytes || goals.Max.Bytes > 0 || goals.Batch.Bytes > 0) {
			return cmdutil.UsageError("--balance bytes, --max-bytes and --batch-bytes need partition sizes: give --sizes or --bootstrap-server")
		}
		explainPatterns(cmd.ErrOrStderr(), goals.Topics, c)
		stop := cmdutil.ShowProgress(cmd.ErrOrStderr(), "planning")
		r, err := reassignplan.Generate(cmd.Context(), c, goals)
		if stop(); err != nil {
			return err
		}
		r.Source = from.At(c.Zxid)
		if *out != "" && *r.Accepted {
			if err := r.Folder.Write(*out); err != nil {
				return fmt.Errorf("--out-dir: %w", err)
			}
		}
		defer func() {
			explainProposal(cmd.ErrOrStderr(), r)
			if goals.Demote != nil {
				printDemotionSteps(cmd, goals, r, *out)
			}
		}()
		return cmdutil.PrintReport(cmd, *format, r, r.Exit, func(w io.Writer, _ report.Style) error { return printProposal(w, r, *out) })
	}
	return cmd
}

// explainPatterns prints a hint for each pattern that seems to be a regular expression.
func explainPatterns(w io.Writer, patterns []string, c *zkmeta.Cluster) {
	var names []string
	for i := range c.Topics {
		names = append(names, c.Topics[i].Name)
	}
	for _, word := range patterns {
		if p, err := globPattern(word); err == nil && regexSyntax.MatchString(word) && p.hint(names) != "" {
			report.PrintLine(w, "note:", word+":", p.hint(names))
		}
	}
}

// readForPlan reads the cluster and fills in the conditions of goals. Beside
// --zookeeper or --snapshot, --bootstrap-server only provides sizes.
func readForPlan(cmd *cobra.Command, at *cmdutil.Target, goals *reassignplan.Goals) (c *zkmeta.Cluster, from report.Source, err error) {
	if f := cmd.Flags(); !f.Changed("zookeeper") && !f.Changed("snapshot") {
		conn, err := at.Open(cmd)
		if err != nil {
			return nil, from, err
		}
		defer conn.Close()
		if !conn.ZooKeeper {
			c, err = readThroughBrokers(cmd, conn, &goals.Conditions)
			return c, report.Source{Kind: "brokers", Address: conn.Servers, Taken: time.Now().UTC().Truncate(time.Second)}, err
		}
	}
	if goals.Sizes, err = cmdutil.ReadSizes(cmd); err != nil {
		return nil, from, err
	}
	err = (&cmdutil.Source{Timeout: at.Timeout}).Read(cmd, func(ctx context.Context, r *cmdutil.OpenSource) (err error) {
		from, goals.ByZnode = r.Info, true
		if goals.Settings, err = cmdutil.RehearsalSettings(r.Config); err != nil {
			return err
		}
		if c, err = zkmeta.Read(ctx, r.Tree); err != nil {
			return errkind.Unreachable.Errorf("read the cluster: %w", err)
		}
		if _, ok := c.Children[zkpaths.BrokerIDs]; !ok && len(c.Problems) == 0 && !goals.OnlyBrokers() {
			return errkind.Unreachable.Errorf("%s%s has no Kafka cluster; check the chroot, or run doctor to find it", from.Address, from.Chroot)
		}
		return nil
	})
	return c, from, err
}

func readThroughBrokers(cmd *cobra.Command, conn *cmdutil.Connection, on *reassignplan.Conditions) (c *zkmeta.Cluster, err error) {
	if on.Sizes, err = cmdutil.ReadSizesFile(cmd); err != nil {
		return nil, err
	}
	if on.Settings, err = cmdutil.RehearsalSettings(conn.Config); err != nil {
		return nil, err
	}
	stop := cmdutil.ShowProgress(cmd.ErrOrStderr(), "reading the cluster")
	var hidden error
	err = conn.Step(cmd.Context(), func(ctx context.Context, admin clusteradmin.Admin) (err error) {
		if c, err = clusteradmin.ReadCluster(ctx, admin, nil); err == nil {
			hidden = clusteradmin.HiddenTopics(ctx, admin)
		}
		return err
	})
	if stop(); err != nil {
		return nil, err
	}
	if hidden != nil {
		if f := cmd.Flags(); f.NArg() == 0 && !f.Changed("topics") && !f.Changed("assign") && !f.Changed(cmdutil.TopicsFileFlag) { // a broker would only seem to be emptied
			return nil, fmt.Errorf("cannot plan for all topics: %w; name topics to plan for some", hidden)
		}
		report.PrintLine(cmd.ErrOrStderr(), "warning:", hidden)
		if errors.Is(hidden, kafka.ClusterAuthorizationFailed) {
			fmt.Fprintln(cmd.ErrOrStderr(), "warning: without that right, the plan assumes that no reassignment is in progress")
		}
	}
	clusteradmin.AskSizes(cmd.Context(), conn.Admin, on, cmd.ErrOrStderr())
	return c, nil
}

// printProposal prints both plans as Kafka's tool does or, if they are in a
// folder, what they mean for each broker.
func printProposal(w io.Writer, r *reassignplan.Report, dir string) error {
	if !*r.Accepted {
		return nil
	}
	if dir == "" {
		_, err := fmt.Fprintf(w, "%s\n%s\n\n%s\n%s\n", planfile.CurrentHeading, r.Current, planfile.ProposedHeading, r.Proposed)
		return err
	}
	if err := r.Spread.Print(w, r.Cost.Bytes != nil); err != nil {
		return err
	}
	moves := humanize.Counted(len(r.Folder.All.Moves), "reassignment")
	if n := len(r.Folder.Batches); n > 1 {
		moves += fmt.Sprintf(" in %d batches", n)
	}
	_, err := fmt.Fprintf(w, "\nwrote %s to %s\n", moves, dir)
	return err
}

// explainProposal prints the findings and the cost.
func explainProposal(w io.Writer, r *reassignplan.Report) {
	_ = report.PrintFindings(w, r.Findings, report.Style{All: true, Color: cmdutil.WantsColor(cmdutil.OnTerminal(w))}) // w is standard error
	if len(r.Folder.All.Moves) > 0 {
		clusteradmin.WriteCost(w, r.Cost)
	}
}
