package cmdutil

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/node/errkind"
)

// PrintChangeOn begins a prompt: the cluster, what will happen to it, and the cluster again
// if the first line may have scrolled away.
func PrintChangeOn(w io.Writer, cluster, change string) {
	report.PrintLine(w, "on", cluster+":")
	fmt.Fprint(w, change)
	if strings.Count(change, "\n")+len(change)/80 > 10 {
		report.PrintLine(w, "all this on", cluster)
	}
}

// PromptToContinue returns nil if the user answers yes.
func PromptToContinue(ctx context.Context, in io.Reader, w io.Writer) error {
	fmt.Fprint(w, "Go on? [y/N] ")
	line, err := ReadUntilDone(ctx, func() ([]byte, error) { return bufio.NewReader(in).ReadBytes('\n') })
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
