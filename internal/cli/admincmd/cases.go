package admincmd

import (
	"cmp"
	"context"
	"errors"
	"os"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/tools/cases"
	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func CasesCommand() *cobra.Command {
	group := &cobra.Command{Use: "cases", Short: "Replay incidents described in case files", Args: cobra.NoArgs, RunE: cmdutil.RequireSubcommand}
	group.Example = "  zkcontroller cases run testdata/cases"
	group.AddCommand(&cobra.Command{
		Use: "run DIR...", Short: "Replay the cases in folders or files; exit code 1 if one fails", Args: cobra.MinimumNArgs(1),
		Long: `A case is a JSON file that describes an incident: the state of a cluster, what
happens to it, and what must hold afterwards. Cases run inside this
process and need no running cluster. The repository has many in testdata/cases.`,
		Example: group.Example,
		RunE: func(cmd *cobra.Command, paths []string) error {
			for _, p := range paths {
				if _, err := os.Stat(p); err != nil {
					return cmdutil.UsageError("%w", err)
				}
			}
			passed, failed, skipped, err := cases.RunWith(cmd.Context(), caseTools, paths, cmd.OutOrStdout())
			if err != nil {
				return err
			}
			if failed > 0 || passed+skipped == 0 {
				return cmdutil.WithCode(1, cmdutil.ErrSilent)
			}
			return nil
		},
	})
	return group
}

// caseTools are the znode commands that cases may run, without prompts and output.
var caseTools = map[string]cases.Tool{
	"execute-via-znode": func(ctx context.Context, zk controller.Store, call cases.ToolCall) cases.ToolAnswer {
		err := executeCasePlan(ctx, clusteradmin.ByZnode{Store: zk}, call)
		answer := map[string]any{"accepted": err == nil}
		if large, ok := errors.AsType[*clusteradmin.PlanTooLargeError](err); ok {
			answer["suggested_pieces"] = large.Pieces
		}
		return cases.ToolAnswer{Result: answer, Err: err}
	},
	"throttle": func(ctx context.Context, zk controller.Store, call cases.ToolCall) cases.ToolAnswer {
		return cases.ToolAnswer{Err: executeCasePlan(ctx, throttleOnly{clusteradmin.ByZnode{Store: zk}}, call)}
	},
	"verify": func(ctx context.Context, zk controller.Store, call cases.ToolCall) cases.ToolAnswer {
		moves, err := planfile.Parse("plan", []byte(call.Plan))
		if err != nil {
			return cases.ToolAnswer{Err: err}
		}
		v, err := clusteradmin.VerifyMoves(ctx, clusteradmin.ByZnode{Store: zk}, moves, false)
		found := map[string]string{}
		for _, r := range v.Results {
			found[r.Item] = r.Result
		}
		return cases.ToolAnswer{Result: found, Findings: v.Removed, Err: err}
	},
}

func executeCasePlan(ctx context.Context, admin clusteradmin.Admin, call cases.ToolCall) error {
	moves, err := planfile.Parse("plan", []byte(call.Plan))
	if err != nil {
		return err
	}
	c, err := clusteradmin.PrepareMoves(ctx, admin, moves, false, cmp.Or(call.Throttle, clusteradmin.NoThrottle))
	if err == nil {
		_, err = c.Apply(ctx, admin)
	}
	return err
}

// throttleOnly sets the throttles of a plan whose request the case runner sends itself.
type throttleOnly struct{ clusteradmin.ByZnode }

func (throttleOnly) CheckMoves(context.Context, []zkpaths.Reassignment, clusteradmin.TopicIndex, bool) error {
	return nil
}

// StartMoves predicts the controller's answers, so that a refused plan leaves no throttles.
func (a throttleOnly) StartMoves(ctx context.Context, moves []zkpaths.Reassignment) ([]clusteradmin.Result, error) {
	topics, err := a.DescribeTopics(ctx, clusteradmin.TopicsOf(clusteradmin.PartitionsOf(moves)), false)
	if err != nil {
		return nil, err
	}
	live, err := clusteradmin.LiveBrokers(ctx, a)
	return clusteradmin.CheckEachMove(moves, clusteradmin.IndexTopics(topics), live, nil), err
}
