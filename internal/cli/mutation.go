package cli

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tools/errkind"
	"github.com/zkcontroller/zkcontroller/kafka"
)

// mutation holds the flags of a command that changes the cluster. All such commands follow the
// same steps: prepare, confirm, apply, report.
type mutation struct {
	dryRun, yes bool
	format      *string
	at          *target
}

func mutationFlags(cmd *cobra.Command) *mutation {
	m := &mutation{format: formatFlag(cmd), at: targetFlags(cmd)}
	cmd.Flags().BoolVar(&m.dryRun, "dry-run", false, "check and print the plan; change nothing")
	cmd.Flags().BoolVar(&m.yes, "yes", false, "skip the confirmation prompt")
	return m
}

// change is what a command is about to do.
type change struct {
	steps    []result // Item and Plan of each
	notes    []string // about the change as a whole
	activity string   // completes "still ..."
	inDoubt  string   // added to the error if the outcome is unknown
	refusals []result // the reason for each item if preparing fails, for scripts

	// apply may return the results it has so far along with an error.
	apply func(context.Context, clusterAdmin) ([]result, error)
}

// result is the outcome for one topic or partition.
type result struct {
	Item   string `json:"item"`
	Result string `json:"result"`
	Plan   string `json:"plan,omitempty"` // in a dry run
	Error  string `json:"error,omitempty"`
}

// The values of a result that callers act on.
const (
	resultUnchanged  = "unchanged"
	resultInProgress = "in progress"
	resultComplete   = "complete"
	resultFailed     = "failed"
)

// resultOf returns done, or a failure if there is an error.
func resultOf(item, done string, err error) result {
	if err != nil {
		return result{Item: item, Result: resultFailed, Error: explainNoAuth(err).Error()}
	}
	return result{Item: item, Result: done}
}

func allResults(tps []kafka.TopicPartition, done string) []result {
	results := make([]result, len(tps))
	for i, tp := range tps {
		results[i] = result{Item: tp.String(), Result: done}
	}
	return results
}

// run carries out the change that prepare returns. A dry run takes the same path
// with an admin that only validates, so it fails where the real run would.
func (m *mutation) run(cmd *cobra.Command, prepare func(context.Context, clusterAdmin) (change, error)) error {
	conn, err := m.at.open(cmd)
	if err != nil {
		return err
	}
	defer conn.close()
	var c change
	err = conn.step(cmd.Context(), func(ctx context.Context, admin clusterAdmin) (err error) {
		if err = admin.checkWritable(ctx); err == nil {
			c, err = prepare(ctx, admin)
		}
		return err
	})
	if err != nil {
		if c.refusals != nil && *m.format != "table" {
			_ = printResults(cmd.OutOrStdout(), *m.format, c.refusals) // the refusal decides the exit code
		}
		return err
	}
	if err := m.confirm(cmd, conn, c); err != nil {
		return err
	}
	var results []result
	err = conn.step(cmd.Context(), func(ctx context.Context, admin clusterAdmin) (err error) {
		if m.dryRun {
			admin, c.activity = admin.validating(), "checking"
		}
		defer showProgress(cmd.ErrOrStderr(), c.activity)()
		results, err = c.apply(ctx, admin)
		return err
	})
	if err == nil {
		return m.report(cmd.OutOrStdout(), c, results)
	}
	if len(results) > 0 {
		_ = m.report(cmd.OutOrStdout(), c, results) // err decides the exit code
	}
	if !m.dryRun && outcomeUnknown(cmd.Context(), err) {
		return fmt.Errorf("%w; %s", err, c.inDoubt)
	}
	return err
}

// outcomeUnknown reports whether a change may have been made despite err.
func outcomeUnknown(ctx context.Context, err error) bool {
	return err != nil && (ctx.Err() != nil || errkind.Of(err) == errkind.Unreachable)
}

// confirm prints the notes and, on a terminal, asks whether to go on.
func (m *mutation) confirm(cmd *cobra.Command, conn *connection, c change) error {
	w := cmd.ErrOrStderr()
	if m.dryRun && *m.format == "table" {
		w = cmd.OutOrStdout()
	}
	var text strings.Builder
	for _, note := range c.notes {
		report.PrintLine(&text, note)
	}
	if m.dryRun || m.yes || len(c.steps)+len(c.notes) == 0 || !onTerminal(cmd.InOrStdin()) {
		fmt.Fprint(w, &text)
		return nil
	}
	for _, step := range c.steps {
		report.PrintLine(&text, step.Plan)
	}
	var cluster clusterIdentity
	_ = conn.step(cmd.Context(), func(ctx context.Context, admin clusterAdmin) error {
		cluster, _ = admin.identity(ctx) // the address will do
		return nil
	})
	printChangeOn(w, conn.describe(cluster), text.String())
	return promptToContinue(cmd.Context(), cmd.InOrStdin(), w)
}

// printChangeOn begins a prompt: the cluster, what will happen to it, and the cluster again
// if the first line may have scrolled away.
func printChangeOn(w io.Writer, cluster, change string) {
	report.PrintLine(w, "on", cluster+":")
	fmt.Fprint(w, change)
	if strings.Count(change, "\n")+len(change)/80 > 10 {
		report.PrintLine(w, "all this on", cluster)
	}
}

// promptToContinue returns nil if the user answers yes.
func promptToContinue(ctx context.Context, in io.Reader, w io.Writer) error {
	fmt.Fprint(w, "Go on? [y/N] ")
	line, err := readUntilDone(ctx, func() ([]byte, error) { return bufio.NewReader(in).ReadBytes('\n') })
	if err != nil && err != io.EOF {
		fmt.Fprintln(w)
		return fmt.Errorf("no answer, so nothing was changed: %w", err)
	}
	switch strings.ToLower(strings.TrimSpace(string(line))) {
	case "y", "yes":
		return nil
	}
	return errkind.Refused.Errorf("not confirmed; nothing was changed")
}

// report prints the results. The exit code is 1 if all failed, 5 if some did.
func (m *mutation) report(w io.Writer, c change, results []result) error {
	if m.dryRun {
		plans := map[string]string{}
		for _, step := range c.steps {
			plans[step.Item] = step.Plan
		}
		for i, r := range results {
			if plan, ok := plans[r.Item]; ok && r.Error == "" && r.Result != resultUnchanged {
				results[i].Result, results[i].Plan = "planned", plan
			}
		}
	}
	if err := printResults(w, *m.format, results); err != nil {
		return err
	}
	switch failures(results) {
	case 0:
		return nil
	case len(results):
		return withCode(1, errSilent)
	}
	return withCode(5, errSilent)
}

func failures(results []result) (n int) {
	for _, r := range results {
		if r.Error != "" {
			n++
		}
	}
	return n
}

func printResults(w io.Writer, format string, results []result) error {
	var rows [][]string
	for _, r := range results {
		if r.Plan != "" {
			rows = append(rows, []string{r.Plan})
		} else {
			rows = append(rows, []string{r.Item, r.Result, r.Error})
		}
	}
	if rows == nil {
		rows = [][]string{{"nothing to do"}}
	}
	return printData(w, format, emptyNotNull(results), nil, rows)
}
