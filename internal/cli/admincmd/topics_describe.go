package admincmd

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func topicsList() *cobra.Command {
	cmd := &cobra.Command{
		Use: "list", Short: "Print the names of topics", Args: cobra.NoArgs,
		Example: `  zkcontroller topics list --zookeeper localhost:2181 --exclude-internal
  zkcontroller topics list --bootstrap-server localhost:9092 --topic 'orders.*'`,
	}
	selection := selectionFlags(cmd.Flags())
	selection.ifExists = true
	format, at := cmdutil.FormatFlag(cmd), cmdutil.TargetFlags(cmd).ForReading(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return at.Act(cmd, func(ctx context.Context, admin clusteradmin.Admin) error {
			topics, err := selection.list(ctx, admin)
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
		Use: "describe [--topic T]", Short: "Print topics with their configuration, leaders and replicas", Args: cobra.NoArgs,
		Example: `  zkcontroller topics describe --zookeeper localhost:2181 --topic 'orders.*'
  zkcontroller topics describe --zookeeper localhost:2181 --summary
  zkcontroller topics describe --bootstrap-server localhost:9092 \
    --under-min-isr-partitions -o json`,
	}
	f := cmd.Flags()
	selection := selectionFlags(f)
	f.BoolVar(&selection.ifExists, "if-exists", false, "do not fail if a topic does not exist")
	var only partitionFilter
	f.BoolVar(&only.underReplicated, "under-replicated-partitions", false, "only partitions whose ISR lacks a replica")
	f.BoolVar(&only.underMinISR, "under-min-isr-partitions", false, "only partitions without a leader or with an ISR below min.insync.replicas")
	f.BoolVar(&only.unavailable, "unavailable-partitions", false, "only partitions without a leader")
	summary := f.Bool("summary", false, "one line per topic")
	format, at := cmdutil.FormatFlag(cmd), cmdutil.TargetFlags(cmd).ForReading(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		filtered := only != partitionFilter{}
		if filtered && *summary {
			return cmdutil.UsageError("--summary counts all partitions of a topic; leave it out to select partitions")
		}
		return at.Act(cmd, func(ctx context.Context, admin clusteradmin.Admin) error {
			topics, err := selection.describe(ctx, admin, cmd.ErrOrStderr())
			if err != nil {
				return err
			}
			explainNoTopics(ctx, admin, topics, cmd.ErrOrStderr())
			if err := admin.AddDetails(ctx, topics); err != nil { // leaders matter most when the cluster is in trouble
				report.PrintLine(cmd.ErrOrStderr(), "configurations or moves may be missing:", err)
			}
			if filtered {
				if topics, err = only.apply(ctx, admin, topics, cmd.ErrOrStderr()); err != nil {
					return err
				}
			}
			switch w := cmd.OutOrStdout(); {
			case *summary:
				return printSummaries(w, *format, internalLast(topics))
			case *format != "table":
				return cmdutil.PrintData(w, *format, cmdutil.EmptyNotNull(topics), nil, nil)
			case cmdutil.OnTerminal(w) && len(topics) > 0:
				return printTopicBlocks(w, internalLast(topics), !filtered)
			default:
				return printTopicTable(w, internalLast(topics), !filtered)
			}
		})
	}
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

// topicSelection says which topics a command shows.
type topicSelection struct {
	words           []string
	excludeInternal bool
	ifExists        bool
}

func selectionFlags(f *pflag.FlagSet) *topicSelection {
	s := &topicSelection{}
	f.StringArrayVar(&s.words, "topic", nil, "name or regular expression; may be repeated (default: all)")
	f.BoolVar(&s.excludeInternal, "exclude-internal", false, "leave out Kafka's own topics")
	return s
}

// isPattern reports whether word is a regular expression. A valid topic name is taken
// literally, so that a.b does not also select a-b.
func isPattern(word string) bool { return kafka.ValidTopicName(word) != "" }

func (s *topicSelection) list(ctx context.Context, admin clusteradmin.Reader) ([]clusteradmin.Topic, error) {
	topics, err := admin.ListTopics(ctx)
	if err != nil {
		return nil, err
	}
	return s.filter(topics)
}

func (s *topicSelection) describe(ctx context.Context, admin clusteradmin.Reader, notes io.Writer) ([]clusteradmin.Topic, error) {
	all := len(s.words) == 0 || slices.ContainsFunc(s.words, isPattern)
	topics, err := admin.DescribeTopics(ctx, clusteradmin.Distinct(slices.Clone(s.words)), all)
	if clusteradmin.NotAuthorized(err) {
		report.PrintLine(notes, "warning:", err)
	} else if err != nil {
		return nil, err
	}
	return s.filter(topics)
}

func (s *topicSelection) filter(topics []clusteradmin.Topic) ([]clusteradmin.Topic, error) {
	selected := map[string]bool{}
	for _, word := range s.words {
		matches := func(name string) bool { return name == word }
		if isPattern(word) {
			pattern, err := regexp.Compile(word)
			if err != nil {
				return nil, cmdutil.UsageError("--topic %q is neither a name nor a regular expression such as 'orders.*': %w", word, err)
			}
			pattern.Longest()
			matches = func(name string) bool { return pattern.FindString(name) == name }
		}
		found := false
		for _, t := range topics {
			if matches(t.Name) {
				selected[t.Name], found = true, true
			}
		}
		if !found && !s.ifExists {
			return nil, fmt.Errorf("topic %s: %w", word, clusteradmin.ErrTopicMissing)
		}
	}
	return slices.DeleteFunc(topics, func(t clusteradmin.Topic) bool {
		return len(s.words) > 0 && !selected[t.Name] || s.excludeInternal && t.Internal()
	}), nil
}

func namesOf(topics []clusteradmin.Topic) []string {
	names := make([]string, len(topics))
	for i, t := range topics {
		names[i] = t.Name
	}
	return names
}

// partitionFilter selects the partitions that meet any of its conditions.
type partitionFilter struct{ underReplicated, underMinISR, unavailable bool }

func (f partitionFilter) apply(ctx context.Context, admin clusteradmin.Reader, topics []clusteradmin.Topic, notes io.Writer) (_ []clusteradmin.Topic, err error) {
	var least map[string]int
	if f.underMinISR {
		if least, err = admin.MinISR(ctx, topics); err != nil {
			return nil, err
		}
	}
	var unknown []string
	for i, t := range topics {
		if f.underMinISR && least[t.Name] == 0 && t.AnyLeader() >= 0 {
			unknown = append(unknown, t.Name)
		}
		topics[i].Partitions = slices.DeleteFunc(t.Partitions, func(p clusteradmin.Partition) bool {
			return !(f.underReplicated && p.UnderReplicated() || f.unavailable && p.Leader < 0 ||
				f.underMinISR && (p.Leader < 0 || len(p.ISR) < least[t.Name]))
		})
	}
	if unknown != nil {
		fmt.Fprintf(notes, "assuming %s=1 for %s: only --bootstrap-server sees what server.properties sets\n", clusteradmin.MinISRKey, report.Printable(humanize.List(unknown)))
	}
	return slices.DeleteFunc(topics, func(t clusteradmin.Topic) bool { return len(t.Partitions) == 0 }), nil
}
