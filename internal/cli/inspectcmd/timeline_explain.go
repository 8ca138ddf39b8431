package inspectcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/inspect/timeline"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/kafka"
)

func timelineExplainCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use: "explain PARTITION [FILE...]", Short: "Say why a partition has its leader", Args: cobra.MinimumNArgs(1),
		Long: `Says since when a partition has its leader, what caused the election, which rule
decided it, which brokers were notified, and which broker led before. The
sources are, from most to least detailed:

  FILE...       event logs that a process wrote with --event-log
  --admin       the recent events of a running process
  FILE          an event log from timeline import; its causes are inferred
  --zookeeper   the znodes alone, which have no causes; also --snapshot

If you name no source, it uses ZKC_ADMIN, or else the configured ZooKeeper.
The exit code is 1 if the source does not have the partition.`,
		Example: `  zkcontroller timeline explain orders-2 controller.jsonl brokers.jsonl
  zkcontroller timeline explain orders-2 --admin 127.0.0.1:9097
  zkcontroller timeline explain orders-2 --zookeeper 127.0.0.1:2181 -o json`,
	}
	tree, format := cmdutil.SourceFlags(cmd), cmdutil.FormatFlag(cmd)
	eventsAdminFlag(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		tp, err := partitionArgument(args[0])
		if err != nil {
			return err
		}
		var x *timeline.Explanation
		given := cmd.Flags().Changed
		switch byEvents, byTree := len(args) > 1 || given("admin"), given("zookeeper") || given("snapshot"); {
		case byEvents && byTree:
			return cmdutil.UsageError("give one source: event logs, --admin, --zookeeper or --snapshot")
		case byEvents, !byTree && !given("config") && os.Getenv(cmdutil.AdminVariable) != "":
			x, err = explainFromEvents(cmd, tp, args[1:], tree.Timeout)
		default:
			x, err = explainFromTree(cmd, tp, tree)
		}
		if err != nil {
			return err
		}
		return cmdutil.PrintReport(cmd, *format, x, report.OK, func(w io.Writer, _ report.Style) error { return x.Print(w, time.Now()) })
	}
	return cmd
}

func explainFromEvents(cmd *cobra.Command, tp kafka.TopicPartition, files []string, timeout time.Duration) (*timeline.Explanation, error) {
	scope, history := timeline.ScopeOf(tp), timeline.NewHistory(tp)
	src, err := openEvents(cmd, files, scope, timeout, false)
	if err != nil {
		return nil, err
	}
	defer src.close()
	if err := src.read(cmd, history); err != nil {
		return nil, err
	}
	printEventWarnings(cmd, history.Warnings)
	x, ok := history.Explain(src.name)
	if !ok {
		return nil, fmt.Errorf("%s has no change of %s; %s; if the partition exists, --zookeeper or --snapshot shows its last write",
			src.name, tp, src.contents(cmd, &history.Inventory, timeline.Filter{Scope: scope}))
	}
	return x, nil
}

func explainFromTree(cmd *cobra.Command, tp kafka.TopicPartition, tree *cmdutil.Source) (x *timeline.Explanation, err error) {
	err = tree.Read(cmd, func(ctx context.Context, r *cmdutil.OpenSource) (err error) {
		switch x, err = timeline.ExplainTree(ctx, r.Tree, r.Info, tp); {
		case err == nil, errors.As(err, new(timeline.NotFoundError)):
			return err
		case errors.Is(err, timeline.ErrUnreadable):
			return errkind.Partial.Wrap(err)
		}
		return cmdutil.WithCode(cmdutil.ExitStatus(cmd, err).Code(), err)
	})
	return x, err
}
