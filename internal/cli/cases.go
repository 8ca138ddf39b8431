package cli

import (
	"cmp"
	"context"
	"errors"
	"os"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/tools/cases"
	"github.com/zkcontroller/zkcontroller/internal/tools/planfile"
	"github.com/zkcontroller/zkcontroller/zkpaths"
)

func casesCommand() *cobra.Command {
	group := &cobra.Command{Use: "cases", Short: "Replay incidents described in case files", Args: cobra.NoArgs, RunE: requireSubcommand}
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
					return usageError("%w", err)
				}
			}
			passed, failed, skipped, err := cases.RunWith(cmd.Context(), caseTools, paths, cmd.OutOrStdout())
			if err != nil {
				return err
			}
			if failed > 0 || passed+skipped == 0 {
				return withCode(1, errSilent)
			}
			return nil
		},
	})
	return group
}

// caseTools are the znode commands that cases may run, without prompts and output.
var caseTools = map[string]cases.Tool{
	"execute-via-znode": func(ctx context.Context, zk controller.Store, call cases.ToolCall) cases.ToolAnswer {
		err := executeCasePlan(ctx, byZnode{z: zk}, call)
		answer := map[string]any{"accepted": err == nil}
		if large, ok := errors.AsType[*planTooLargeError](err); ok {
			answer["suggested_pieces"] = large.pieces
		}
		return cases.ToolAnswer{Result: answer, Err: err}
	},
	"throttle": func(ctx context.Context, zk controller.Store, call cases.ToolCall) cases.ToolAnswer {
		return cases.ToolAnswer{Err: executeCasePlan(ctx, throttleOnly{byZnode{z: zk}}, call)}
	},
	"verify": func(ctx context.Context, zk controller.Store, call cases.ToolCall) cases.ToolAnswer {
		moves, err := planfile.Parse("plan", []byte(call.Plan))
		if err != nil {
			return cases.ToolAnswer{Err: err}
		}
		v, err := verifyMoves(ctx, byZnode{z: zk}, moves, false)
		found := map[string]string{}
		for _, r := range v.results {
			found[r.Item] = r.Result
		}
		return cases.ToolAnswer{Result: found, Findings: v.removed, Err: err}
	},
}

func executeCasePlan(ctx context.Context, admin clusterAdmin, call cases.ToolCall) error {
	moves, err := planfile.Parse("plan", []byte(call.Plan))
	if err != nil {
		return err
	}
	c, err := prepareMoves(ctx, admin, moves, false, cmp.Or(call.Throttle, noThrottle))
	if err == nil {
		_, err = c.apply(ctx, admin)
	}
	return err
}

// throttleOnly sets the throttles of a plan whose request the case runner sends itself.
type throttleOnly struct{ byZnode }

func (throttleOnly) checkMoves(context.Context, []zkpaths.Reassignment, topicIndex, bool) error {
	return nil
}

// startMoves predicts the controller's answers, so that a refused plan leaves no throttles.
func (a throttleOnly) startMoves(ctx context.Context, moves []zkpaths.Reassignment) ([]result, error) {
	topics, err := a.describe(ctx, topicsOf(partitionsOf(moves)), false)
	if err != nil {
		return nil, err
	}
	live, err := liveBrokers(ctx, a)
	return checkEachMove(moves, indexTopics(topics), live, nil), err
}
