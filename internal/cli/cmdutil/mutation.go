package cmdutil

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tools/clusteradmin"
)

// Mutation holds the flags of a command that changes the cluster. All such commands follow the
// same steps: prepare, confirm, apply, report.
type Mutation struct {
	DryRun, yes bool
	harmless    bool
	Format      *string
	Target      *Target
}

// MutationFlags adds the flags of TargetFlags and FormatFlag, --dry-run and --yes.
func MutationFlags(cmd *cobra.Command) *Mutation {
	m := &Mutation{Format: FormatFlag(cmd), Target: TargetFlags(cmd)}
	cmd.Flags().BoolVar(&m.DryRun, "dry-run", false, "check and print the plan; change nothing")
	cmd.Flags().BoolVarP(&m.yes, "yes", "y", false, "skip the confirmation prompt")
	return m
}

// NeverAsk is for a change that loses nothing and copies nothing. It still accepts --yes.
func (m *Mutation) NeverAsk(cmd *cobra.Command) {
	m.harmless = true
	HideFlags(cmd.Flags(), "yes")
}

// Run carries out the change that prepare returns. A dry run takes the same path
// with an admin that only validates, so it fails where the real run would.
func (m *Mutation) Run(cmd *cobra.Command, prepare func(context.Context, clusteradmin.Admin) (clusteradmin.Change, error)) error {
	conn, err := m.Target.Open(cmd)
	if err != nil {
		return err
	}
	defer conn.Close()
	var c clusteradmin.Change
	err = conn.Step(cmd.Context(), func(ctx context.Context, admin clusteradmin.Admin) (err error) {
		if err = admin.CheckWritable(ctx); err == nil {
			c, err = prepare(ctx, admin)
		}
		return err
	})
	if err != nil {
		if c.Refusals != nil && *m.Format != "table" {
			_ = PrintResults(cmd.OutOrStdout(), *m.Format, c.Refusals) // the refusal decides the exit code
		}
		return err
	}
	if err := m.Confirm(cmd, conn, c); err != nil {
		return err
	}
	var results []clusteradmin.Result
	err = conn.Step(cmd.Context(), func(ctx context.Context, admin clusteradmin.Admin) (err error) {
		if m.DryRun {
			admin, c.Activity = admin.DryRun(), "checking"
		}
		defer ShowProgress(cmd.ErrOrStderr(), c.Activity)()
		results, err = c.Apply(ctx, admin)
		return err
	})
	err = cmp.Or(err, clusteradmin.UnknownResults(results))
	if err == nil {
		return m.report(cmd.OutOrStdout(), c, results)
	}
	if len(results) > 0 {
		_ = m.report(cmd.OutOrStdout(), c, results) // err decides the exit code
	}
	if !m.DryRun && clusteradmin.OutcomeUnknown(cmd.Context(), err) {
		return fmt.Errorf("%w; %s", err, c.InDoubt)
	}
	return err
}

// Confirm prints the notes and, on a terminal, asks whether to go on.
func (m *Mutation) Confirm(cmd *cobra.Command, conn *Connection, c clusteradmin.Change) error {
	w := cmd.ErrOrStderr()
	if m.DryRun && *m.Format == "table" {
		w = cmd.OutOrStdout()
	}
	var text strings.Builder
	for _, note := range c.Notes {
		report.PrintLine(&text, note)
	}
	if m.DryRun || m.yes || m.harmless || len(c.Steps)+len(c.Notes) == 0 || !OnTerminal(cmd.InOrStdin()) {
		fmt.Fprint(w, &text)
		return nil
	}
	for _, step := range c.Steps {
		report.PrintLine(&text, step.Plan)
	}
	var cluster clusteradmin.Identity
	_ = conn.Step(cmd.Context(), func(ctx context.Context, admin clusteradmin.Admin) error {
		cluster, _ = admin.Identity(ctx) // the address will do
		return nil
	})
	PrintChangeOn(w, conn.Describe(cluster), text.String())
	return PromptToContinue(cmd.Context(), cmd.InOrStdin(), w)
}

// report prints the results. The exit code is 1 if all failed, 5 if some did.
func (m *Mutation) report(w io.Writer, c clusteradmin.Change, results []clusteradmin.Result) error {
	if m.DryRun {
		plans := map[string]string{}
		for _, step := range c.Steps {
			plans[step.Item] = step.Plan
		}
		for i, r := range results {
			if plan, ok := plans[r.Item]; ok && r.Error == "" && r.Result != clusteradmin.ResultUnchanged {
				results[i].Result, results[i].Plan = "planned", plan
			}
		}
	}
	if err := PrintResults(w, *m.Format, results); err != nil {
		return err
	}
	switch clusteradmin.Failures(results) {
	case 0:
		return nil
	case len(results):
		return WithCode(1, ErrSilent)
	}
	return WithCode(5, ErrSilent)
}

// plainResults rewords results for people. JSON and YAML keep the words that scripts compare.
var plainResults = map[string]string{"asked for": "election requested", "cancel asked for": "cancellation requested"}

// PrintResults prints a line or an entry for each result.
func PrintResults(w io.Writer, format string, results []clusteradmin.Result) error {
	var rows [][]string
	for _, r := range results {
		if r.Plan != "" {
			rows = append(rows, []string{r.Plan})
		} else {
			rows = append(rows, []string{r.Item, cmp.Or(plainResults[r.Result], r.Result), r.Error})
		}
	}
	if rows == nil {
		rows = [][]string{{"nothing to do"}}
	}
	return PrintData(w, format, EmptyNotNull(results), nil, rows)
}
