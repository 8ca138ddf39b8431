package admincmd

import (
	"context"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
)

func topicsList() *cobra.Command {
	cmd := &cobra.Command{
		Use: "list [PATTERN...]", Aliases: []string{"ls"}, Short: "Print the names of topics", Long: patternHelp,
		Example: `  zkcontroller topics list --zookeeper localhost:2181 --exclude-internal
  zkcontroller topics ls 'orders*' --bootstrap-server localhost:9092`,
	}
	selection := selectionFlags(cmd)
	format, at := cmdutil.FormatFlag(cmd), cmdutil.TargetFlags(cmd).ForReading(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return at.Act(cmd, func(ctx context.Context, admin clusteradmin.Admin) error {
			warnIfRebuilding(ctx, admin, cmd.ErrOrStderr())
			topics, err := selection.list(ctx, admin, cmd.ErrOrStderr())
			if err != nil {
				return err
			}
			explainNoTopics(ctx, admin, topics, cmd.ErrOrStderr())
			names := namesOf(topics)
			var rows [][]string
			for _, t := range internalLast(topics) {
				row := t.Name
				if t.Deleting {
					row += " - marked for deletion"
				}
				rows = append(rows, []string{row})
			}
			return cmdutil.PrintData(cmd.OutOrStdout(), *format, names, nil, rows)
		})
	}
	return cmd
}

func topicsDescribe() *cobra.Command {
	cmd := &cobra.Command{
		Use: "describe [TOPIC|PATTERN...]", Short: "Print topics with their settings, leaders and replicas", Long: patternHelp,
		Example: `  zkcontroller topics describe orders --zookeeper localhost:2181
  zkcontroller topics describe 'log*' --summary --zookeeper localhost:2181
  zkcontroller topics describe --bootstrap-server localhost:9092 \
    --under-min-isr-partitions -o json`,
	}
	f := cmd.Flags()
	selection := selectionFlags(cmd)
	f.BoolVar(&selection.ifExists, "if-exists", false, "do not fail if a topic does not exist")
	var only partitionFilter
	f.BoolVar(&only.underReplicated, "under-replicated-partitions", false, "only partitions with a replica that is down or out of sync")
	f.BoolVar(&only.underMinISR, "under-min-isr-partitions", false, "only partitions without a live leader or with an ISR below min.insync.replicas")
	f.BoolVar(&only.atMinISR, "at-min-isr-partitions", false, "only partitions whose ISR has exactly min.insync.replicas members")
	f.BoolVar(&only.unavailable, "unavailable-partitions", false, "only partitions without a live leader")
	summary := f.Bool("summary", false, "one line per topic")
	format, at := cmdutil.FormatFlag(cmd), cmdutil.TargetFlags(cmd).ForReading(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		filtered := only.isSet()
		at.Probes = only.underMinISR || only.atMinISR
		if filtered && *summary {
			return cmdutil.UsageError("--summary counts all partitions of a topic; leave it out to select partitions")
		}
		return at.Act(cmd, func(ctx context.Context, admin clusteradmin.Admin) error {
			warnIfRebuilding(ctx, admin, cmd.ErrOrStderr())
			topics, err := selection.describe(ctx, admin, cmd.ErrOrStderr())
			if err != nil {
				return err
			}
			explainNoTopics(ctx, admin, topics, cmd.ErrOrStderr())
			if len(topics) > 0 {
				noteStaleISRs(ctx, admin, cmd.ErrOrStderr())
			}
			if err := admin.AddDetails(ctx, topics); err != nil { // leaders matter most when the cluster is in trouble
				report.PrintLine(cmd.ErrOrStderr(), "configurations or reassignments may be missing:", err)
			}
			if filtered {
				if topics, err = only.apply(ctx, admin, topics); err != nil {
					return err
				}
			}
			switch w := cmd.OutOrStdout(); {
			case *summary:
				return printSummaries(w, *format, internalLast(topics))
			case *format != "table":
				return cmdutil.PrintData(w, *format, cmdutil.EmptyNotNull(topics), nil, nil)
			case len(topics) == 0 && !cmdutil.OnTerminal(w):
				return nil // scripts test for empty output, as they do with Kafka's tool
			case cmdutil.OnTerminal(w) && len(topics) > 0:
				return printTopicBlocks(w, internalLast(topics), !filtered)
			default:
				return printTopicTable(w, internalLast(topics), !filtered)
			}
		})
	}
	// A rolling restart goes on as soon as a filter prints nothing. So a failure must
	// print something too, as with Kafka's tool, or an outage would look like health.
	printingFailure := func(step func(*cobra.Command, []string) error) func(*cobra.Command, []string) error {
		return func(cmd *cobra.Command, args []string) error {
			err := step(cmd, args)
			if w := cmd.OutOrStdout(); err != nil && only.isSet() && *format == "table" && !cmdutil.OnTerminal(w) {
				report.PrintLine(w, "error: the state of the partitions is unknown:", err)
			}
			return err
		}
	}
	cmd.PreRunE, cmd.RunE = printingFailure(cmd.PreRunE), printingFailure(cmd.RunE)
	return cmd
}

// explainNoTopics keeps a cluster whose ACLs hide its topics from looking empty.
func explainNoTopics(ctx context.Context, admin clusteradmin.Reader, topics []clusteradmin.Topic, notes io.Writer) {
	if len(topics) > 0 {
		return
	}
	if err := clusteradmin.HiddenTopics(ctx, admin); clusteradmin.NotAuthorized(err) {
		report.PrintLine(notes, "warning:", err)
	}
}

func warnIfRebuilding(ctx context.Context, admin clusteradmin.Reader, notes io.Writer) {
	if clusteradmin.IsRebuilding(ctx, admin) {
		report.PrintLine(notes, "warning:", clusteradmin.UnfinishedRecovery)
	}
}

func namesOf(topics []clusteradmin.Topic) []string {
	names := make([]string, len(topics))
	for i, t := range topics {
		names[i] = t.Name
	}
	return names
}

// partitionFilter selects the partitions that meet any of its conditions.
type partitionFilter struct{ underReplicated, underMinISR, atMinISR, unavailable bool }

func (f partitionFilter) isSet() bool { return f != partitionFilter{} }

// apply keeps a topic whose partitions could not be read, since they may meet a condition.
// It fails rather than leave out a partition whose minimum ISR is unknown.
func (f partitionFilter) apply(ctx context.Context, admin clusteradmin.Reader, topics []clusteradmin.Topic) ([]clusteradmin.Topic, error) {
	if f.underMinISR || f.atMinISR {
		if err := admin.AddMinISR(ctx, topics); err != nil {
			return nil, err
		}
	}
	if f.atMinISR {
		if err := clusteradmin.AddLeaderlessMinISR(ctx, admin, topics); err != nil {
			return nil, err
		}
	}
	var selected []clusteradmin.Topic
	for _, t := range topics {
		unreadable := t.Error != "" && len(t.Partitions) == 0
		if i := slices.IndexFunc(t.Partitions, func(p clusteradmin.Partition) bool { return f.cannotTell(t, p) }); i >= 0 {
			return nil, t.UnknownMinISR(t.Partitions[i])
		}
		t.Partitions = slices.DeleteFunc(t.Partitions, func(p clusteradmin.Partition) bool { return !f.selects(t, p) })
		if unreadable || len(t.Partitions) > 0 {
			selected = append(selected, t)
		}
	}
	return selected, nil
}

func (f partitionFilter) selects(t clusteradmin.Topic, p clusteradmin.Partition) bool {
	facts := t.Health(p)
	atMin, _ := t.AtMinISR(p)
	underReplicated := f.underReplicated && len(facts.Missing) > 0
	unavailable := f.unavailable && facts.Leaderless
	underMinISR := f.underMinISR && (facts.Leaderless || facts.Shortfall > 0)
	atMinISR := f.atMinISR && (atMin || p.Error != "") // an ISR that could not be read may be at the minimum
	return underReplicated || unavailable || underMinISR || atMinISR
}

// cannotTell reports whether selects depends on a minimum ISR that is not known.
func (f partitionFilter) cannotTell(t clusteradmin.Topic, p clusteradmin.Partition) bool {
	_, known := t.AtMinISR(p)
	needed := f.underMinISR || f.atMinISR
	return needed && !known && !f.selects(t, p)
}
