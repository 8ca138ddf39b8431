package cmdutil

import (
	"errors"
	"io"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/zkstore"
)

// PrintReport writes data as JSON or YAML, or calls table. It returns the error
// that ends the process with the code of exit.
func PrintReport(cmd *cobra.Command, format string, data any, exit report.Exit, table func(io.Writer, report.Style) error) error {
	var err error
	if w := cmd.OutOrStdout(); format == "table" {
		err = table(w, report.Style{Color: WantsColor(OnTerminal(w))})
	} else {
		err = PrintData(w, format, data, nil, nil)
	}
	if err != nil || exit == report.OK {
		return err
	}
	return WithCode(exit.Code(), ErrSilent)
}

// ExitStatus returns the "exit" field of a report for an error of opening or reading its source.
func ExitStatus(cmd *cobra.Command, err error) report.Exit {
	switch {
	case err == nil:
		return report.OK
	case cmd.Context().Err() != nil:
		return report.Interrupted
	case errors.As(err, new(noChrootError)):
		return report.NotACluster
	case ExitCode(err) == 2:
		return report.Usage
	case errors.Is(err, zkstore.ErrRefused):
		return report.Refused
	}
	return report.Unreachable
}
