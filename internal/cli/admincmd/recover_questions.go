package admincmd

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/base/slicesx"
	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
	"github.com/zkcontroller/zkcontroller/internal/tools/recovery"
)

// shownCandidates limits the rows of a question's table.
const shownCandidates = 6

// explainObstacles prints the choices that an Undecided offers, and returns the error to end with.
func explainObstacles(cmd *cobra.Command, format string, err error) error {
	obstacles, ok := errors.AsType[recovery.Undecided](err)
	if !ok {
		return err
	}
	w := cmd.ErrOrStderr()
	for i, o := range obstacles {
		fmt.Fprint(w, report.Wrap(fmt.Sprintf("%d. ", i+1), "   ", o.Cause))
		printEvidence(w, o)
		for _, c := range o.Choices {
			printChoice(w, c)
		}
	}
	if format != "table" {
		if err := cmdutil.PrintData(cmd.OutOrStdout(), format, map[string]any{"questions": obstacles}, nil, nil); err != nil {
			return err
		}
	}
	return errkind.Refused.Errorf("nothing was written; decide each point above, and run the command again")
}

// printEvidence prints the first replicas that an obstacle is about side by side.
func printEvidence(w io.Writer, o recovery.Obstacle) {
	if shown := o.Candidates[:min(len(o.Candidates), shownCandidates)]; len(shown) > 0 {
		var table strings.Builder
		_ = cmdutil.PrintTable(&table, recovery.CandidateColumns, slicesx.Map(shown, recovery.Candidate.Row)) // a Builder takes everything
		for line := range strings.Lines(table.String()) {
			fmt.Fprint(w, "     ", line)
		}
		if more := len(o.Candidates) - len(shown); more > 0 {
			fmt.Fprintf(w, "     and %d more, which -o json lists\n", more)
		}
	}
	for _, sentence := range o.Evidence {
		fmt.Fprint(w, report.Wrap("   ", "   ", sentence))
	}
	priced := slices.ContainsFunc(o.Choices, func(c recovery.Choice) bool { return c.Price != nil })
	if priced && !slices.ContainsFunc(o.Choices, func(c recovery.Choice) bool { return c.Recommended }) {
		fmt.Fprintln(w, "   No answer is recommended.")
	}
}

func printChoice(w io.Writer, c recovery.Choice) {
	text := c.When
	if c.Recommended {
		text = "RECOMMENDED: " + text
	}
	if c.Price != nil {
		text += " (this " + c.Price.String() + ")"
	}
	if len(c.Flags) == 0 {
		fmt.Fprint(w, report.Wrap("   - ", "     ", text))
		return
	}
	fmt.Fprintf(w, "%s       %s\n", report.Wrap("   - ", "     ", text+", add"), strings.Join(slicesx.Map(c.Flags, report.Quote), " "))
}
