package cli

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/zkcontroller/zkcontroller/internal/base/humanize"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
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
	format, at := formatFlag(cmd), targetFlags(cmd).forReading(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		return at.act(cmd, func(ctx context.Context, admin clusterAdmin) error {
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
			return printData(cmd.OutOrStdout(), *format, names, nil, rows)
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
	format, at := formatFlag(cmd), targetFlags(cmd).forReading(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		filtered := only != partitionFilter{}
		if filtered && *summary {
			return usageError("--summary counts all partitions of a topic; leave it out to select partitions")
		}
		return at.act(cmd, func(ctx context.Context, admin clusterAdmin) error {
			topics, err := selection.describe(ctx, admin, cmd.ErrOrStderr())
			if err != nil {
				return err
			}
			explainNoTopics(ctx, admin, topics, cmd.ErrOrStderr())
			if err := admin.addDetails(ctx, topics); err != nil { // leaders matter most when the cluster is in trouble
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
				return printData(w, *format, emptyNotNull(topics), nil, nil)
			case onTerminal(w) && len(topics) > 0:
				return printTopicBlocks(w, internalLast(topics), !filtered)
			default:
				return printTopicTable(w, internalLast(topics), !filtered)
			}
		})
	}
	return cmd
}

// explainNoTopics keeps a cluster whose ACLs hide its topics from looking empty.
func explainNoTopics(ctx context.Context, admin clusterReader, topics []topicView, notes io.Writer) {
	if len(topics) > 0 {
		return
	}
	if err := hiddenTopicsOf(ctx, admin); notAuthorized(err) {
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

func (s *topicSelection) list(ctx context.Context, admin clusterReader) ([]topicView, error) {
	topics, err := admin.list(ctx)
	if err != nil {
		return nil, err
	}
	return s.filter(topics)
}

func (s *topicSelection) describe(ctx context.Context, admin clusterReader, notes io.Writer) ([]topicView, error) {
	all := len(s.words) == 0 || slices.ContainsFunc(s.words, isPattern)
	topics, err := admin.describe(ctx, distinct(slices.Clone(s.words)), all)
	if notAuthorized(err) {
		report.PrintLine(notes, "warning:", err)
	} else if err != nil {
		return nil, err
	}
	return s.filter(topics)
}

func (s *topicSelection) filter(topics []topicView) ([]topicView, error) {
	selected := map[string]bool{}
	for _, word := range s.words {
		matches := func(name string) bool { return name == word }
		if isPattern(word) {
			pattern, err := regexp.Compile(word)
			if err != nil {
				return nil, usageError("--topic %q is neither a name nor a regular expression such as 'orders.*': %w", word, err)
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
			return nil, fmt.Errorf("topic %s: %w", word, errTopicMissing)
		}
	}
	return slices.DeleteFunc(topics, func(t topicView) bool {
		return len(s.words) > 0 && !selected[t.Name] || s.excludeInternal && t.internal()
	}), nil
}

func namesOf(topics []topicView) []string {
	names := make([]string, len(topics))
	for i, t := range topics {
		names[i] = t.Name
	}
	return names
}

// partitionFilter selects the partitions that meet any of its conditions.
type partitionFilter struct{ underReplicated, underMinISR, unavailable bool }

const minISRKey = "min.insync.replicas"

func (f partitionFilter) apply(ctx context.Context, admin clusterReader, topics []topicView, notes io.Writer) (_ []topicView, err error) {
	var least map[string]int
	if f.underMinISR {
		if least, err = admin.minISR(ctx, topics); err != nil {
			return nil, err
		}
	}
	var unknown []string
	for i, t := range topics {
		if f.underMinISR && least[t.Name] == 0 && t.anyLeader() >= 0 {
			unknown = append(unknown, t.Name)
		}
		topics[i].Partitions = slices.DeleteFunc(t.Partitions, func(p partitionView) bool {
			return !(f.underReplicated && p.underReplicated() || f.unavailable && p.Leader < 0 ||
				f.underMinISR && (p.Leader < 0 || len(p.ISR) < least[t.Name]))
		})
	}
	if unknown != nil {
		fmt.Fprintf(notes, "assuming %s=1 for %s: only --bootstrap-server sees what server.properties sets\n", minISRKey, report.Printable(humanize.List(unknown)))
	}
	return slices.DeleteFunc(topics, func(t topicView) bool { return len(t.Partitions) == 0 }), nil
}
