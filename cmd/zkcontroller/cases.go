package main

import (
	"context"
	"errors"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/controller"
	"github.com/zkcontroller/zkcontroller/internal/planfile"
	"github.com/zkcontroller/zkcontroller/internal/proposal"
	"github.com/zkcontroller/zkcontroller/internal/spec"
	"github.com/zkcontroller/zkcontroller/internal/survey"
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
			passed, failed, skipped, err := spec.RunWith(cmd.Context(), caseTools, paths, cmd.OutOrStdout())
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
var caseTools = map[string]spec.Tool{
	"execute-via-znode": func(ctx context.Context, zk controller.Store, call spec.ToolCall) spec.ToolAnswer {
		moves, err := planfile.Parse("plan", []byte(call.Plan))
		var c change
		if err == nil {
			c, err = prepareMoves(ctx, byZnode{z: zk}, moves, false, noThrottle)
		}
		if err == nil {
			_, err = c.apply(ctx, byZnode{z: zk})
		}
		answer := map[string]any{"accepted": err == nil}
		if large, ok := errors.AsType[*planTooLargeError](err); ok {
			answer["suggested_pieces"] = large.pieces
		}
		return spec.ToolAnswer{Result: answer, Err: err}
	},
	"generate": func(ctx context.Context, zk controller.Store, call spec.ToolCall) spec.ToolAnswer {
		c, err := survey.Read(ctx, zk)
		if err != nil {
			return spec.ToolAnswer{Err: err}
		}
		r, err := proposal.Generate(ctx, c, proposal.Goals{Topics: call.Topics, Brokers: call.Brokers, IgnoreRacks: call.IgnoreRacks})
		if err != nil {
			return spec.ToolAnswer{Err: err}
		}
		answer := spec.ToolAnswer{Result: r}
		for _, f := range r.Findings {
			answer.Findings = append(answer.Findings, strings.Join(f.All, ", ")+": "+f.Says)
		}
		return answer
	},
	"verify": func(ctx context.Context, zk controller.Store, call spec.ToolCall) spec.ToolAnswer {
		moves, err := planfile.Parse("plan", []byte(call.Plan))
		if err != nil {
			return spec.ToolAnswer{Err: err}
		}
		v, err := verifyMoves(ctx, byZnode{z: zk}, moves, false)
		found := map[string]string{}
		for _, r := range v.results {
			found[r.Item] = r.Result
		}
		return spec.ToolAnswer{Result: found, Findings: v.removed, Err: err}
	},
}
