package admincmd

import (
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zkcontroller/zkcontroller/internal/cli/cmdutil"
	"github.com/zkcontroller/zkcontroller/internal/inspect/report"
	"github.com/zkcontroller/zkcontroller/internal/tools/recovery"
	"github.com/zkcontroller/zkcontroller/internal/tools/retention"
)

// retentionFlags adds the flags that "recover build" and "recover topic" share, and returns a function that reads them.
func retentionFlags(cmd *cobra.Command, tieredUsage string) func() retention.Options {
	var o retention.Options
	cmd.Flags().BoolVar(&o.RestoreRetention, "restore-retention", false, "install the old retention and cleanup policy at once; if they are outdated, records are deleted")
	cmd.Flags().Func("tiered-storage", tieredUsage, func(value string) error {
		if value != "on" && value != "off" {
			return errors.New("give on or off")
		}
		o.Tiered = new(value == "on")
		return nil
	})
	return func() retention.Options {
		o.Connect = cmdutil.ConnectFlags(cmd)
		return o
	}
}

// printDeferred prints commands that can be pasted along with their comments. A doubtful one is a comment too.
func printDeferred(w io.Writer, all []recovery.Deferred) {
	if len(all) == 0 {
		return
	}
	fmt.Fprintln(w, "Once the brokers run, restore the backup's retention where it is still right")
	for _, d := range all {
		fmt.Fprint(w, report.Wrap("  # ", "  # ", d.Effect))
		if len(d.Doubts) == 0 {
			fmt.Fprintf(w, "  %s\n", d.Command)
			continue
		}
		fmt.Fprint(w, report.Wrap("  # ", "  # ", "CHECK FIRST, since the disks contradict this for "+d.Topics[0]+": "+strings.Join(d.Doubts, "; ")+"."))
		fmt.Fprintf(w, "  # %s\n", d.Command)
	}
	fmt.Fprintln(w)
}
